import { pause } from '../../../../actors/core/world.ts';
import type { ActorDescription, ActorOperations } from '../../../durable/operating/types.ts';
import type { ActorReference } from '../../../durable/references/actor-reference.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import type { teller } from '../addressing/addressing-machines.ts';
import { ignoring, NO_TIMEOUT, type OptionalWorkload } from '../optional-workload.ts';
import { callError } from '../recorder/history.ts';
import { END, entryOfBug, SLOW_KINDS, START, type Task, type Ticket, WORK } from './ticket-machine.ts';

export type OperatorClient = Pick<
  Actors<{ readonly ticket: Ticket; readonly teller: typeof teller }>,
  'start' | 'get'
> &
  ActorOperations<'ticket'>;

/**
 * A `sturdy` ticket never fails or ends. A `bulk` ticket is also retried through `system.retry` at any time, so
 * its script cannot know which event a skip would drop, and never skips.
 */
export type TicketKind = 'sturdy' | 'bulk' | 'single';

/** What the scripts of all tickets share. */
export interface Desk extends OptionalWorkload<OperatorClient> {
  /** The log entries whose code has a bug. */
  readonly bugs: Set<string>;
  /** The idempotency key of each run of a promise, by task. */
  readonly runs: Map<string, string[]>;
  readonly repairs: Record<'retriedEvents' | 'skippedEvents' | 'failuresDuringRequests', number>;
}

const TASKS_MAX = 8;
const TASK_MS_MAX = 120;
const POLL_MS = 40;
/** How long a task may take to end once the faults are over. */
const PATIENCE_MS = 10_000;

/** Gives one ticket tasks, repairs it when it fails, and notes what its log must contain as a result. */
export class TicketScript {
  readonly id: string;
  readonly kind: TicketKind;
  /** The entries that the log must have, once each. It must have no others. */
  readonly expected = new Set<string>();
  /** The expected entries whose `send` has resolved behind an event that may fail the ticket. */
  readonly acknowledged = new Set<string>();
  readonly skipped = new Set<string>();
  readonly tasks = new Map<string, Task>();
  /** For each task that has failed after its promise resolved, the number of runs until then. */
  readonly runsUntilStored = new Map<string, number>();
  /** The ticket was active at this time or later. Undefined until the ticket is known to exist. */
  activeMs: number | undefined;
  /** The ticket was missing at this time or earlier, although the script had not stopped it. */
  missingMs: number | undefined;
  ending: 'active' | 'done' | 'error' | 'stopped' = 'active';
  readonly #desk: Desk;
  readonly #actor: ActorReference<Ticket>;

  constructor(desk: Desk, kind: TicketKind, number: number) {
    this.#desk = desk;
    this.kind = kind;
    this.id = `${kind}-${number}`;
    this.#actor = desk.client.get('ticket', this.id);
  }

  async run(): Promise<void> {
    const { client, clock, runName: run } = this.#desk;
    const { id } = this;
    const startMs = clock.now();
    this.#mayBreak(id + START, 0.2);
    this.expected.add(id + START);
    await client.start('ticket', { id, input: { run, id }, ...NO_TIMEOUT });
    this.activeMs = startMs;
    try {
      let isIdle = await this.#settle();
      for (let left = TASKS_MAX; isIdle && left > 0 && clock.now() < this.#desk.stoppedMs; left--)
        isIdle = await this.#work();
      if (isIdle && this.kind !== 'sturdy') await this.#end();
    } catch (error) {
      if (callError(error).code !== 'SYNOD_NO_SUCH_ACTOR') throw error;
      if (this.ending !== 'stopped') this.missingMs = clock.now();
    }
  }

  async #work(): Promise<boolean> {
    const { random } = this.#desk;
    const task = this.#newTask(pick(random, SLOW_KINDS));
    this.#mayBreak(task.id, task.kind === 'racing' ? 0.6 : 0.15);
    this.#mayBreak(task.id + END, 0.5);
    if ((await this.#ask(task)) && this.#chance(0.5)) {
      const note = this.#newTask('note');
      this.#mayBreak(note.id, 0.8);
      await Promise.all([this.#ask(note), this.#send(this.#newTask('note'))]);
    }
    return this.#settle();
  }

  /** Repairs the ticket until it is idle. Returns false if it is left in another state. */
  async #settle(): Promise<boolean> {
    const { clock } = this.#desk;
    for (; clock.now() < this.#desk.stoppedMs + PATIENCE_MS; await pause(clock, POLL_MS)) {
      const description = await this.#describe();
      const { status, value, mailboxDepth } = description;
      if (status === 'active' && value === 'idle' && mailboxDepth === 0) return true;
      if (status === 'error' && !(await this.#repair(description))) return false;
    }
    return false;
  }

  /** Returns false if the ticket is left failed or is stopped instead. */
  async #repair({ error, value }: ActorDescription): Promise<boolean> {
    const { clock, random, bugs, runs, repairs } = this.#desk;
    const entry = entryOfBug(error);
    if (entry === undefined) throw new Error(`${this.id} has failed without a planned bug`, { cause: error });
    const task = entry.endsWith(END) ? this.tasks.get(entry.slice(0, -END.length)) : undefined;
    if (task?.rejects === false && !this.runsUntilStored.has(task.id))
      this.runsUntilStored.set(task.id, runs.get(task.id)?.length ?? 0);
    if (value === 'request' && task === undefined) repairs.failuresDuringRequests += 1;
    await pause(clock, random.integer(0, 2 * TASK_MS_MAX));
    if (this.kind === 'single' && this.#chance(0.1)) return this.#giveUp();

    if (this.kind === 'single' && !entry.endsWith(START) && this.#chance(0.35)) {
      await this.#retry(true);
      repairs.skippedEvents += 1;
      this.skipped.add(entry);
      this.expected.delete(entry);
      // Without its bug, a skipped event that comes back shows up in the log.
      bugs.delete(entry);
      if (task === undefined) return true;
      await pause(clock, 2 * TASK_MS_MAX);
      await this.#ask(this.#newTask('reset'));
      return true;
    }
    if (this.#chance(0.3)) await this.#retry(false);
    bugs.delete(entry);
    repairs.retriedEvents += 1;
    this.#expect(entry);
    await Promise.all([
      this.#retry(false),
      this.#chance(0.3) && this.#retry(false),
      this.#chance(0.3) && this.#ask(this.#newTask('note')),
    ]);
    return true;
  }

  async #giveUp(): Promise<false> {
    this.ending = this.#chance(0.5) ? 'error' : 'stopped';
    if (this.ending === 'stopped') await Promise.all([this.#retry(false), this.#actor.delete(NO_TIMEOUT)]);
    return false;
  }

  async #end(): Promise<void> {
    if (this.#chance(0.3)) return;
    this.ending = this.#chance(0.7) ? 'done' : 'stopped';
    if (this.ending === 'stopped') await this.#actor.delete(NO_TIMEOUT);
    else if (!(await this.#ask(this.#newTask('finish')))) this.ending = 'active';
  }

  /** Returns whether the event was processed. Otherwise, only a retry can make it take effect. */
  async #ask(task: Task): Promise<boolean> {
    const { clock } = this.#desk;
    const calledMs = clock.now();
    try {
      await this.#actor.ask({ type: `${WORK}${task.id}`, task }, NO_TIMEOUT);
    } catch (error) {
      const { code } = callError(error);
      if (code === 'SYNOD_ACTOR_FAILED') return false;
      if (code !== 'SYNOD_MAILBOX_FULL') throw error;
      await pause(clock, POLL_MS);
      return this.#ask(task);
    }
    this.activeMs = calledMs;
    this.#expect(task.id);
    return true;
  }

  async #send(task: Task): Promise<void> {
    try {
      await this.#actor.send({ type: `${WORK}${task.id}`, task }, NO_TIMEOUT);
    } catch (error) {
      ignoring('SYNOD_ACTOR_FAILED', 'SYNOD_MAILBOX_FULL')(error);
      return;
    }
    this.acknowledged.add(task.id);
    this.#expect(task.id);
  }

  async #retry(skip: boolean): Promise<void> {
    const calledMs = this.#desk.clock.now();
    try {
      await this.#actor.retry({ skip, ...NO_TIMEOUT });
      this.activeMs = calledMs;
    } catch (error) {
      const { code } = callError(error);
      if (skip || (code !== 'SYNOD_ACTOR_FAILED' && code !== 'SYNOD_CANNOT_RETRY')) throw error;
    }
  }

  async #describe(): Promise<ActorDescription> {
    const calledMs = this.#desk.clock.now();
    const description = await this.#actor.describe(NO_TIMEOUT);
    if (description.status === 'active') this.activeMs = calledMs;
    return description;
  }

  #expect(entry: string): void {
    this.expected.add(entry);
    if (SLOW_KINDS.some((kind) => kind === this.tasks.get(entry)?.kind)) this.expected.add(entry + END);
  }

  #newTask(kind: Task['kind']): Task {
    const ms = this.#desk.random.integer(0, TASK_MS_MAX);
    const task = { id: `${this.id}-${this.tasks.size}`, kind, ms, rejects: this.#chance(0.3) };
    this.tasks.set(task.id, task);
    return task;
  }

  #mayBreak(entry: string, probability: number): void {
    if (this.kind !== 'sturdy' && this.#chance(probability)) this.#desk.bugs.add(entry);
  }

  #chance(probability: number): boolean {
    return this.#desk.random.next() < probability;
  }
}
