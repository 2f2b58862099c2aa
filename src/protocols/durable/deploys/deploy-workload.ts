import type { AnyStateMachine } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import type { System } from '../../../tools/simulation/system.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { callError } from '../recorder/history.ts';
import { DEPLOY_INVARIANTS, type DeployEvidence, dueByMs, type SentNote } from './invariants.ts';
import type { MemberContext, MemberKind, Note } from './member-machine.ts';
import type { Rollout } from './rollout.ts';

type DeployClient = Pick<Actors<Record<'member' | 'courier', AnyStateMachine>>, 'start' | 'get'>;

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
const REJECTIONS: readonly unknown[] = ['SYNOD_ACTOR_UNREADABLE', 'SYNOD_MAILBOX_FULL'];

/** Sends notes to actors while their machine is replaced twice, and checks what became of them. */
export class DeployWorkload extends OptionalWorkload<DeployClient> {
  readonly #notes: SentNote[] = [];
  #evidence: DeployEvidence | undefined;
  #sending: Promise<void> = Promise.resolve();
  #enteredByMs = 0;
  #deployedMs = 0;

  get counts(): Record<string, number> {
    const members = [...(this.#evidence?.members.values() ?? [])];
    return {
      migrations: members.reduce((sum, { migrations }) => sum + migrations, 0),
      changedDelays: members.filter(({ firedMs }) => firedMs.length > 0).length,
      rejectedAsStranded: this.#notes.filter(({ rejection }) => rejection === REJECTIONS[0]).length,
    };
  }

  /** Starts the actors under the first release, and then sends notes in the background. */
  async start(): Promise<void> {
    const members = Object.entries(MEMBERS).map(async ([id, kind]) => {
      const member = await this.client.start('member', {
        id,
        input: { run: this.runName, kind },
        ...NO_TIMEOUT,
      });
      await member.getSnapshot(NO_TIMEOUT);
    });
    await Promise.all([...members, this.client.start('courier', { id: COURIER, ...NO_TIMEOUT })]);
    this.#enteredByMs = this.clock.now();
    this.#sending = this.world.violations.watch(this.#sendNotes());
  }

  /** Performs the deploys that the faults have left over, and stops sending. */
  async finish(rollout: Rollout, control: Pick<System, 'crash' | 'restart'>): Promise<void> {
    const { clock } = this;
    while (!rollout.isComplete) {
      await rollout.advance(control);
      await pause(clock, this.random.next() * DEPLOY_PAUSE_MS_MAX);
    }
    await this.world.recovered();
    this.#deployedMs = clock.now();
    this.stop();
    await this.#sending;
  }

  /**
   * Reads the actors until all invariants hold.
   * @throws Violation if an invariant still does not hold after `patienceMs`.
   */
  async check(patienceMs: number): Promise<void> {
    const { clock } = this;
    // An earlier read would load the waiting members, and so hide a deploy that has not.
    await pause(clock, Math.max(0, dueByMs(this.#enteredByMs, this.#deployedMs) - clock.now()));
    await this.eventually(patienceMs, () => this.#checkOnce());
  }

  async #sendNotes(): Promise<void> {
    const calls: Promise<void>[] = [];
    while (!this.isStopped && calls.length < NOTES_MAX) {
      calls.push(this.world.violations.watch(this.#sendNote()));
      await pause(this.clock, this.random.next() * NOTE_PAUSE_MS_MAX);
    }
    await Promise.all(calls);
  }

  async #sendNote(): Promise<void> {
    const member = pick(this.random, RECIPIENTS);
    const event: Note = { type: 'note', id: `note-${this.#notes.length}`, member };
    const note: SentNote = { id: event.id, member, isForwarded: this.random.next() < 0.6 };
    this.#notes.push(note);
    const receiver = note.isForwarded
      ? this.client.get('courier', COURIER)
      : this.client.get('member', member);
    try {
      await receiver.send(event, NO_TIMEOUT);
    } catch (error) {
      note.rejection = callError(error).code;
      if (!REJECTIONS.includes(note.rejection)) throw error;
    }
  }

  async #checkOnce(): Promise<void> {
    const members = await Promise.all(
      Object.keys(MEMBERS).map(async (id) => {
        const { context } = await this.client.get('member', id).getSnapshot(NO_TIMEOUT);
        return [id, context as MemberContext] as const;
      }),
    );
    const { overflows } = this.world.history;
    this.#evidence = {
      members: new Map(members),
      notes: this.#notes,
      overflows,
      deployedMs: Math.max(this.#deployedMs, this.world.trialsEndMs),
    };
    assertInvariants(DEPLOY_INVARIANTS, this.#evidence);
  }
}
