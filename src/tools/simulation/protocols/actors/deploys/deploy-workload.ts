import type { AnyStateMachine } from 'xstate';
import { pause, type Random } from '../../../../../../actors/core/world.ts';
import type { Actors } from '../../../../../actor-system/references/actors.ts';
import {
  DEPLOY_INVARIANTS,
  type DeployEvidence,
  dueByMs,
  type SentNote,
} from '../../../invariants/actors/deploys.ts';
import type { System } from '../../../system.ts';
import { Violation } from '../../../violation.ts';
import type { ActorWorld } from '../actor-world.ts';
import { callError } from '../history.ts';
import type { MemberContext, MemberKind, Note } from './member-machine.ts';
import type { Rollout } from './rollout.ts';

export type DeployClient = Pick<Actors<Record<'member' | 'courier', AnyStateMachine>>, 'start' | 'get'>;

const MEMBERS: Readonly<Record<string, MemberKind>> = {
  'plain-0': 'plain',
  'legacy-0': 'legacy',
  'legacy-1': 'legacy',
  'waiting-0': 'waiting',
  'waiting-1': 'waiting',
};
/** Waiting members get no notes, so that only the deploy itself can load them. */
const RECIPIENTS: readonly string[] = Object.keys(MEMBERS).filter((id) => MEMBERS[id] !== 'waiting');
const COURIER = 'courier';
const NOTES_MAX = 100;
const NOTE_PAUSE_MS_MAX = 100;
const DEPLOY_PAUSE_MS_MAX = 400;
const RECHECK_MS = 250;
const REJECTIONS: readonly unknown[] = ['SYNOD_ACTOR_UNREADABLE', 'SYNOD_MAILBOX_FULL'];
const NO_TIMEOUT = { timeoutMs: Number.POSITIVE_INFINITY };

/** Sends notes to actors while their machine is replaced twice, and checks what became of them. */
export class DeployWorkload {
  readonly #client: DeployClient;
  readonly #world: ActorWorld;
  readonly #rollout: Rollout;
  readonly #random: Random;
  readonly #notes: SentNote[] = [];
  #evidence: DeployEvidence | undefined;
  #sending: Promise<void> = Promise.resolve();
  #enteredByMs = 0;
  #deployedMs = 0;
  #isStopped = false;

  constructor(client: DeployClient, world: ActorWorld, rollout: Rollout, random: Random) {
    this.#client = client;
    this.#world = world;
    this.#rollout = rollout;
    this.#random = random;
  }

  get counts(): Record<string, number> {
    const members = [...(this.#evidence?.members.values() ?? [])];
    return {
      migrations: members.reduce((sum, { migrations }) => sum + migrations, 0),
      changedDelays: members.filter(({ firedMs }) => firedMs.length > 0).length,
      rejectedAsStranded: this.#notes.filter(({ rejection }) => rejection === REJECTIONS[0]).length,
    };
  }

  /** Starts the actors under the first release, and then sends notes in the background. */
  async start(run: string): Promise<void> {
    const members = Object.entries(MEMBERS).map(async ([id, kind]) => {
      const member = await this.#client.start('member', { id, input: { run, kind }, ...NO_TIMEOUT });
      await member.getSnapshot(NO_TIMEOUT);
    });
    await Promise.all([...members, this.#client.start('courier', { id: COURIER, ...NO_TIMEOUT })]);
    this.#enteredByMs = this.#world.host.clock.now();
    this.#sending = this.#world.violations.watch(this.#sendNotes());
  }

  /** Performs the deploys that the faults have left over, and stops sending. */
  async finish(control: Pick<System, 'crash' | 'restart'>): Promise<void> {
    const { clock } = this.#world.host;
    while (!this.#rollout.isComplete) {
      await this.#rollout.advance(control);
      await pause(clock, this.#random.next() * DEPLOY_PAUSE_MS_MAX);
    }
    await this.#world.recovered();
    this.#deployedMs = clock.now();
    this.#isStopped = true;
    await this.#sending;
  }

  /**
   * Reads the actors until all invariants hold.
   * @throws Violation if an invariant still does not hold after `patienceMs`.
   */
  async check(patienceMs: number): Promise<void> {
    const { clock } = this.#world.host;
    // An earlier read would load the waiting members, and so hide a deploy that has not.
    await pause(clock, Math.max(0, dueByMs(this.#enteredByMs, this.#deployedMs) - clock.now()));
    const deadlineMs = clock.now() + patienceMs;
    for (let violation = await this.#findViolation(); violation; violation = await this.#findViolation()) {
      if (clock.now() > deadlineMs) throw violation;
      await pause(clock, RECHECK_MS);
    }
  }

  async #sendNotes(): Promise<void> {
    const calls: Promise<void>[] = [];
    while (!this.#isStopped && calls.length < NOTES_MAX) {
      calls.push(this.#world.violations.watch(this.#sendNote()));
      await pause(this.#world.host.clock, this.#random.next() * NOTE_PAUSE_MS_MAX);
    }
    await Promise.all(calls);
  }

  async #sendNote(): Promise<void> {
    const member = RECIPIENTS[this.#random.integer(0, RECIPIENTS.length - 1)]!;
    const event: Note = { type: 'note', id: `note-${this.#notes.length}`, member };
    const note: SentNote = { id: event.id, member, isForwarded: this.#random.next() < 0.6 };
    this.#notes.push(note);
    const receiver = note.isForwarded
      ? this.#client.get('courier', COURIER)
      : this.#client.get('member', member);
    try {
      await receiver.send(event, NO_TIMEOUT);
    } catch (error) {
      note.rejection = callError(error).code;
      if (!REJECTIONS.includes(note.rejection)) throw error;
    }
  }

  async #findViolation(): Promise<Violation | undefined> {
    const members = await Promise.all(
      Object.keys(MEMBERS).map(async (id) => {
        const { context } = await this.#client.get('member', id).getSnapshot(NO_TIMEOUT);
        return [id, context as MemberContext] as const;
      }),
    );
    const { overflows } = this.#world.history;
    this.#evidence = {
      members: new Map(members),
      notes: this.#notes,
      overflows,
      deployedMs: this.#deployedMs,
    };
    for (const invariant of DEPLOY_INVARIANTS)
      for (const description of invariant.violations(this.#evidence))
        return new Violation(invariant.name, description);
    return undefined;
  }
}
