import { pause } from '../../../../actors/core/world.ts';
import type { ActorOperations } from '../../../durable/operating/types.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import type { ActorClient } from '../recorder/sender.ts';
import type { Chore, ClerkContext, ClerkEnvironment } from './clerk-types.ts';
import {
  countPauses,
  type Incarnation,
  PAUSE_INVARIANTS,
  pausesAreListed,
  type Run,
  resumedActorsFinish,
  TRANSIT_MS,
} from './invariants.ts';
import type { clerk } from './pause-machines.ts';

type PauseClient = Actors<{ readonly clerk: typeof clerk }> & Pick<ActorOperations, 'list'>;

const NEVER = Number.POSITIVE_INFINITY;
const CLERKS = 4;
const CALLS_MAX = 70;
const JOB_MS_MAX = 250;
/** Longer than an actor waits for its trial after a crash. */
const PATIENCE_MS = 20_000;
/** The back-off of supervised restarts is exponential. */
const THROWS_MAX = 3;
const TYPES = ['note', 'delay', 'promise', 'attempt', 'attempt'] as const;
const CALLS = ['send', 'send', 'send', 'send', 'ask', 'pause', 'pause', 'resume', 'read', 'list'] as const;

/** Pauses and resumes actors that have events, delays and promises. One process makes all calls to an actor. */
export class PauseWorkload extends OptionalWorkload<PauseClient> implements ClerkEnvironment {
  readonly #incarnations: Incarnation[] = [];

  get counts(): Readonly<Record<string, number>> {
    return countPauses(this.#incarnations);
  }

  async run(processes: readonly ActorClient[]): Promise<void> {
    const clientOf = (index: number) => processes[index % processes.length] as unknown as PauseClient;
    await Promise.all(Array.from({ length: CLERKS }, (_, index) => this.#drive(clientOf(index), index)));
  }

  /** The first clerk stays paused until the second check, which follows the restart of all nodes. */
  async check(patienceMs: number): Promise<void> {
    const living = this.#incarnations.filter(({ isDeleted }) => !isDeleted);
    for (const incarnation of living) await this.#checkListing(incarnation);
    if (patienceMs === 0) for (const incarnation of living) await this.#resume(this.client, incarnation);
    const resumed = living.filter(({ pause }) => pause === undefined);
    // A read loads the actor, which would hide a lost wake-up.
    await this.eventually(PATIENCE_MS, async () => assertInvariants([resumedActorsFinish], resumed));
    for (const incarnation of resumed)
      incarnation.log = (await this.client.get('clerk', incarnation.id).getSnapshot(NO_TIMEOUT)).context.log;
    const { history, settings, failovers } = this.world;
    const mayHaveStaleOwner = settings.mode === 'postgres' || settings.partitioned || failovers > 0;
    for (const incarnation of this.#incarnations)
      assertInvariants(PAUSE_INVARIANTS, { incarnation, history, mayHaveStaleOwner });
  }

  noteStep({ incarnation: index, log, jobs }: ClerkContext): void {
    const incarnation = this.#incarnations[index]!;
    const { id, isEnd } = log.at(-1)!;
    const sent = incarnation.sent[id]!;
    incarnation.stepsMs.push(this.clock.now());
    if (sent.type === 'throw' || (isEnd && sent.endThrows && sent.failures++ === 0))
      throw new Error(`planned failure of ${id}`);
    if (Object.values(jobs).every((job) => job === undefined))
      incarnation.idleAfter = Math.max(incarnation.idleAfter, log.findLast(({ isEnd }) => !isEnd)!.id);
  }

  async work(
    incarnation: number,
    { type, id, ms }: Chore,
    attempt: number,
    signal: AbortSignal,
  ): Promise<number> {
    const run: Run = { id, attempt, startMs: this.clock.now(), endMs: NEVER, faults: this.#faults };
    const index = this.#incarnations[incarnation]!.runs.push(run) - 1;
    await pause(this.clock, type === 'attempt' ? ms / 3 : ms);
    if (!signal.aborted) run.endMs = this.clock.now();
    if (type === 'attempt' && attempt <= ms % 3) throw new Error('unavailable');
    return index;
  }

  get #faults(): number {
    return this.world.crashes + this.world.executorCrashes;
  }

  async #drive(client: PauseClient, index: number): Promise<void> {
    const { random, clock, world } = this;
    const actor = client.get('clerk', `clerk-${index}`);
    const calls: Promise<unknown>[] = [];
    const track = <Result>(call: Promise<Result>): Promise<Result> => {
      calls.push(world.violations.watch(call.then(() => {})));
      return call;
    };
    let incarnation = await this.#start(client, actor.id);
    for (let left = CALLS_MAX; left > 0 && !this.isStopped; left--) {
      const kind = random.next() < 0.03 ? 'delete' : pick(random, CALLS);
      if (kind === 'delete') {
        incarnation.isDeleted = true;
        const deleted = track(actor.delete(NO_TIMEOUT));
        if (random.next() < 0.5) await deleted;
        incarnation = await this.#start(client, actor.id);
      } else if (kind === 'ask') {
        const asked = this.#send(client, incarnation, 'ask').catch(
          ignoring('SYNOD_ACTOR_ENDED', 'SYNOD_CLOSED'),
        );
        void world.violations.watch(asked);
      } else if (kind === 'list') {
        await Promise.all(calls);
        await this.#actAsOperator(client, incarnation);
      } else {
        track(this.#call(client, incarnation, kind));
      }
      if (random.next() < 0.5) continue;
      if (random.next() < 0.5) await Promise.all(calls);
      await pause(clock, random.integer(0, world.settings.partitioned ? 500 : 150));
    }
    await Promise.all([
      ...calls,
      this.#pause(client, incarnation),
      this.#send(client, incarnation, 'send', 'delay'),
    ]);
    if (index > 0) await this.#resume(client, incarnation);
  }

  /** Checks how the clerk is listed, or else pauses or resumes it with a bulk action. */
  #actAsOperator(client: PauseClient, incarnation: Incarnation): Promise<void> {
    if (this.random.next() < 0.5) return this.#checkListing(incarnation);
    return incarnation.pause
      ? this.#resume(client, incarnation, true)
      : this.#pause(client, incarnation, true);
  }

  /** Makes one of the calls that complete even while the clerk is paused. */
  #call(
    client: PauseClient,
    incarnation: Incarnation,
    kind: 'send' | 'read' | 'pause' | 'resume',
  ): Promise<void> {
    switch (kind) {
      case 'send':
        return this.#send(client, incarnation, kind);
      case 'read':
        return this.#read(client, incarnation);
      case 'pause':
        return this.#pause(client, incarnation);
      case 'resume':
        return this.#resume(client, incarnation);
    }
  }

  async #start(client: PauseClient, id: string): Promise<Incarnation> {
    const mayThrow = this.random.next() < 0.4;
    const incarnation: Incarnation = {
      id,
      mayThrow,
      sent: [],
      pauses: [],
      reads: [],
      runs: [],
      stepsMs: [],
      idleAfter: -1,
    };
    const input = { run: this.runName, incarnation: this.#incarnations.push(incarnation) - 1 };
    await client.start('clerk', { id, input, ...NO_TIMEOUT });
    return incarnation;
  }

  async #send(
    client: PauseClient,
    incarnation: Incarnation,
    kind: 'send' | 'ask',
    given?: Chore['type'],
  ): Promise<void> {
    const { random, clock } = this;
    const throws = incarnation.sent.filter(({ type, endThrows }) => type === 'throw' || endThrows).length;
    const isFaulty = incarnation.mayThrow && throws < THROWS_MAX && random.next() < 0.2;
    const type =
      given ?? (isFaulty && kind === 'send' && random.next() < 0.5 ? 'throw' : pick(random, TYPES));
    const chore = { type, id: incarnation.sent.length, ms: random.integer(0, JOB_MS_MAX) } as const;
    const sent = { ...chore, endThrows: isFaulty, failures: 0, calledMs: clock.now(), acceptedMs: NEVER };
    incarnation.sent.push(sent);
    await client.get('clerk', incarnation.id)[kind](chore, NO_TIMEOUT);
    sent.acceptedMs = clock.now();
    // The event is durable, and so are the results that reached the only copy of the shard before it.
    if (
      this.world.settings.mode === 'durable' &&
      incarnation.pause &&
      incarnation.pause.fromMs < sent.calledMs
    )
      for (const run of incarnation.runs)
        run.isStored ||= run.faults === this.#faults && run.endMs + TRANSIT_MS < sent.calledMs;
  }

  async #pause(client: PauseClient, incarnation: Incarnation, isBulk = false): Promise<void> {
    if (incarnation.pause === undefined) {
      incarnation.pause = { firstHeld: incarnation.sent.length, fromMs: NEVER, untilMs: NEVER, isBulk };
      incarnation.pauses.push(incarnation.pause);
    }
    const period = incarnation.pause;
    if (isBulk) await this.client.pause({ machine: 'clerk', idPrefix: incarnation.id }, NO_TIMEOUT);
    else await client.get('clerk', incarnation.id).pause(NO_TIMEOUT);
    period.fromMs = Math.min(period.fromMs, this.clock.now());
  }

  async #resume(client: PauseClient, incarnation: Incarnation, isBulk = false): Promise<void> {
    if (incarnation.pause !== undefined) incarnation.pause.untilMs = this.clock.now();
    incarnation.pause = undefined;
    if (isBulk) await this.client.resume({ machine: 'clerk', idPrefix: incarnation.id }, NO_TIMEOUT);
    else await client.get('clerk', incarnation.id).resume(NO_TIMEOUT);
  }

  async #read(client: PauseClient, incarnation: Incarnation): Promise<void> {
    const { pause } = incarnation;
    const actor = client.get('clerk', incarnation.id);
    const snapshot = await actor.getSnapshot(NO_TIMEOUT).catch(ignoring('SYNOD_NO_SUCH_ACTOR'));
    if (pause !== undefined && !incarnation.isDeleted)
      incarnation.reads.push({ pause, atMs: this.clock.now(), log: snapshot!.context.log });
  }

  async #checkListing({ id, pause }: Incarnation): Promise<void> {
    const { client } = this;
    const described = await client.get('clerk', id).describe(NO_TIMEOUT);
    const listed = await Array.fromAsync(
      client.list({ machine: 'clerk', idPrefix: id, isPaused: true }, NO_TIMEOUT),
    );
    const found = { describe: described.isPaused, list: listed.length > 0 };
    assertInvariants([pausesAreListed], { id, isPaused: pause !== undefined, found });
  }
}
