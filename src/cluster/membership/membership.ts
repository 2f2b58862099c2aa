import { type Clock, pause } from '../../../actors/core/world.ts';
import { abortSignal, milliseconds, optionsOf } from '../../../actors/support/options.ts';
import { areSame } from '../../../machines/raft/configuration.ts';
import type { RequestId, SetMembers } from '../../../machines/raft/messages.ts';
import type { LeaderStatus, Members } from '../../../machines/replication/sessions/client-messages.ts';
import { GivenUpError, TransferFailedError, type Unanswered } from '../../errors.ts';

/** The current leader and membership, as reported by the nodes. */
export interface Leadership extends Pick<LeaderStatus, 'term' | 'request' | 'transfer'> {
  readonly leader: string;
  readonly members: Members;
}

/**
 * Options that limit how long a membership change or leadership transfer may take. A change waits for one that is in progress,
 * even from another connection. If the new node of that change is down, it is removed, and that change fails with `SYNOD_GIVEN_UP`.
 */
export interface ChangeOptions {
  /** How long to wait for the change, in milliseconds. Defaults to 60,000. */
  readonly timeoutMs?: number;
  /** Aborts the call with `SYNOD_GIVEN_UP`. As after a timeout, the change may still take effect. */
  readonly signal?: AbortSignal;
}

/** A requested membership change or leadership transfer. */
export interface Change {
  /** Describes the change in error messages, such as `adding node 3`. */
  readonly what: string;
  /** The node that should become a voter or the leader. */
  readonly node: string | undefined;
  /** Whether the node is new and must receive the full state first. */
  readonly isNew?: boolean;
  /** What the change must wait for before the leader may begin it. */
  readonly obstacle?: string | undefined;
}

/** A change of the voters. */
export interface VoterChange extends Change {
  /**
   * Returns the voters that the change should lead to from these members, and updates `obstacle`. Called at every step,
   * because another change may have altered the members meanwhile. The change is complete when this returns the voters.
   */
  goalFor(members: Members): readonly string[];
  /** Returns whether a learner that is not in the goal should remain a learner. By default, the change removes it. */
  keeps?(learner: string): boolean;
}

export interface MembershipDependencies {
  readonly clock: Clock;
  /** Returns the current leadership, or undefined if there is no leader. Its term never decreases. */
  leadership(): Promise<Leadership | undefined>;
  isUp(node: string): boolean;
  /** Returns the error message of a node that must not lead, because its data differs from the majority's. */
  whyOutvoted?(node: string): string | undefined;
  /** Whether the nodes run in other processes. A learner then stops permanently when another change displaces it. */
  readonly areRemote?: boolean;
  setMembers(leader: string, message: SetMembers): void;
  transferLeadership(leader: string, to: string | undefined, request: RequestId): void;
  readonly unanswered: (change: Change, timeoutMs: number) => ReturnType<Unanswered>;
}

export const CHANGE_OPTIONS = optionsOf<ChangeOptions>({
  timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY),
  signal: abortSignal,
});

interface PendingChange {
  readonly change: Change;
  /** When the change became active. */
  beganMs: number | undefined;
  readonly giveUp: (why: string) => void;
}

/** One step of a change, which may send a request to the leader. Returns true when the change is complete. */
type Step = (leadership: Leadership) => boolean;

/** The default timeout of a change. It is long because a new node may have a lot of state to receive. */
export const CHANGE_MS_MAX = 60_000;
/** The reason reported when a change is aborted through its signal. */
export const ABORTED = 'its signal was aborted';
/** The reason reported when a change is abandoned because its new node is being removed. */
export const BEING_REMOVED = 'the node is being removed';
/** How often to check progress and resend the request, since the request may be lost or the leader may change. */
const STEP_MS = 25;
/** Transfer attempts are limited because commands are delayed during each one. */
const TRANSFERS_MAX = 3;
/** How long to wait for the leader to make contact with the target, which may have just started. */
const NO_CONTACT_MS_MAX = 1000;
/** If a new node has not caught up within this time, other changes may overtake its change. */
const EXCLUSIVE_MS = 1000;

/**
 * Performs membership changes and leadership transfers by sending numbered requests to the current
 * leader until they take effect. Changes run one at a time in call order, except that a change waiting for a
 * slow new node can be overtaken.
 */
export class Membership {
  readonly #dependencies: MembershipDependencies;
  readonly #changes: PendingChange[] = [];
  /** The last request issued, and its voters unless it was for a transfer. */
  #last: { readonly request: RequestId; readonly goal: readonly string[] | undefined } | undefined;
  /** Callbacks that wake the inactive changes. */
  #waiting: (() => void)[] = [];

  constructor(dependencies: MembershipDependencies) {
    this.#dependencies = dependencies;
  }

  /** The changes in progress, in call order. */
  get changes(): readonly Change[] {
    return this.#changes.map(({ change }) => change);
  }

  /** Returns whether this change is the one currently allowed to send requests. */
  isActive(change: Change): boolean {
    return this.#active?.change === change;
  }

  /**
   * Fails the changes that are waiting for a new node to become a voter, because that node is being removed.
   */
  giveUpOn(node: string): void {
    for (const { change, giveUp } of [...this.#changes])
      if (change.isNew === true && change.node === node) giveUp(BEING_REMOVED);
  }

  /**
   * Changes the set of voters, and resolves when the change is committed.
   * @throws TimeoutError, NoQuorumError or GivenUpError if the change does not complete. It may have taken
   * effect, or may still take effect.
   * @throws any error of `change.goalFor`.
   */
  set(change: VoterChange, options?: ChangeOptions): Promise<void> {
    let firstRequest: RequestId | undefined;
    return this.#run(change, options, (leadership) => {
      const { leader, term, members, request: accepted } = leadership;
      const { voters, learners, target = voters } = members;
      // The leader completes a joint configuration by itself, whichever change began it.
      if (members.changing) return false;
      const goal = change.goalFor(members);
      if (change.obstacle !== undefined) return false;
      // A voter that is being repaired is also a learner.
      const others = learners.filter((node) => !goal.includes(node));
      const kept = others.filter((node) => change.keeps?.(node));
      // Once the leader has accepted a request of this change, it ignores earlier ones that may still be in flight.
      const isAccepted =
        firstRequest?.term === term && (accepted ?? firstRequest.number) >= firstRequest.number;
      if (isAccepted && areSame(target, goal)) {
        const hasVoters = areSame(voters, goal);
        if (hasVoters && areSame(others, kept)) return true;
        if (!hasVoters && members.target !== undefined) return false;
      }
      const request = this.#requestFor(goal, leadership);
      if (firstRequest?.term !== term) firstRequest = request;
      const basis = { request: accepted ?? 0, voters };
      this.#dependencies.setMembers(leader, {
        type: 'setMembers',
        voters: goal,
        learners: kept,
        request,
        basis,
      });
      return false;
    });
  }

  /**
   * Transfers leadership to `change.node`, or to the node with the longest log.
   * @throws TransferFailedError if the target cannot take over.
   * @throws TimeoutError, NoQuorumError or GivenUpError if the transfer does not complete. The target may
   * still become the leader.
   */
  transfer(change: Change, options?: ChangeOptions): Promise<void> {
    const { clock, transferLeadership } = this.#dependencies;
    const { node: to } = change;
    let contactUntilMs: number | undefined;
    let initialLeader: string | undefined;
    let request: RequestId | undefined;
    let failures = 0;
    return this.#run(change, options, (leadership) => {
      const { leader, term, members, request: accepted = 0 } = leadership;
      contactUntilMs ??= clock.now() + NO_CONTACT_MS_MAX;
      initialLeader ??= leader;
      if (to === undefined ? leader !== initialLeader : leader === to) return true;
      const whyOutvoted = to === undefined ? undefined : this.#dependencies.whyOutvoted?.(to);
      if (whyOutvoted !== undefined) throw new TransferFailedError(to, whyOutvoted);
      const outcome = request === undefined ? undefined : outcomeOf(request, leadership);
      if (outcome === 'underWay') return false;
      if (outcome === 'failed' && ++failures === TRANSFERS_MAX)
        throw new TransferFailedError(to, 'it was not elected in time. Try again when it is less busy');
      if (outcome === 'unheard' && clock.now() >= contactUntilMs)
        throw new TransferFailedError(to, whyNoContact(to, leader, members));
      // Each attempt gets a new request number. A request that did not arrive is resent with the same number.
      if (request === undefined || outcome !== undefined) request = this.#nextRequest(term, accepted + 1);
      transferLeadership(leader, to, request);
      return false;
    });
  }

  /** Returns the request for a change of the voters. That is the last request, if it had this goal and is still valid. */
  #requestFor(goal: readonly string[], { term, request: accepted = 0 }: Leadership): RequestId {
    // A higher number invalidates the basis of competing requests.
    const numberMin = accepted + 1;
    const last = this.#last;
    const isValid = last?.request.term === term && last.request.number >= numberMin;
    return isValid && last.goal && areSame(last.goal, goal)
      ? last.request
      : this.#nextRequest(term, numberMin, goal);
  }

  /** Numbers a request after the earlier ones of this connection in the same term, which may still be in flight. */
  #nextRequest(term: number, numberMin: number, goal?: readonly string[]): RequestId {
    const lastNumber = this.#last?.request.term === term ? this.#last.request.number : 0;
    const request: RequestId = { term, number: Math.max(lastNumber + 1, numberMin) };
    this.#last = { request, goal };
    return request;
  }

  /** The change that may send requests. */
  get #active(): PendingChange | undefined {
    const { clock, isUp, areRemote = false } = this.#dependencies;
    const mayRun = ({ change, beganMs = Number.POSITIVE_INFINITY }: PendingChange, index: number) => {
      const { isNew = false, node } = change;
      const isSlow = isNew && clock.now() - beganMs >= EXCLUSIVE_MS && !(areRemote && isUp(node!));
      const awaitsEarlierAdd = this.#changes
        .slice(0, index)
        .some((other) => other.change.isNew === true && other.change.node === node);
      return !isSlow && !awaitsEarlierAdd;
    };
    return (
      this.#changes.find(mayRun) ??
      this.#changes.find(({ change: { node } }) => node !== undefined && isUp(node)) ??
      this.#changes[0]
    );
  }

  async #run(change: Change, options: ChangeOptions | undefined, step: Step): Promise<void> {
    const { timeoutMs = CHANGE_MS_MAX, signal } = options ?? {};
    let giveUp = (_why: string) => {};
    const givenUp = new Promise<never>((_, reject) => {
      giveUp = (why) => {
        this.#end(pending);
        reject(new GivenUpError(change.what, why));
      };
    });
    const pending: PendingChange = { change, beganMs: undefined, giveUp };
    const abort = () => giveUp(ABORTED);
    this.#changes.push(pending);
    signal?.addEventListener('abort', abort);
    if (signal?.aborted) abort();
    try {
      await Promise.race([givenUp, this.#repeat(pending, timeoutMs, step)]);
    } finally {
      signal?.removeEventListener('abort', abort);
      this.#end(pending);
    }
  }

  async #repeat(pending: PendingChange, timeoutMs: number, step: Step): Promise<void> {
    const { clock, leadership, unanswered } = this.#dependencies;
    const deadlineMs = clock.now() + timeoutMs;
    while (this.#changes.includes(pending)) {
      if (this.#active === pending) {
        pending.beganMs ??= clock.now();
        const now = await leadership();
        // Another change may have become active meanwhile.
        if (now !== undefined && this.#active === pending && step(now)) return;
      }
      if (clock.now() >= deadlineMs) throw unanswered(pending.change, timeoutMs);
      const others =
        this.#active === pending ? [] : [new Promise<void>((resolve) => this.#waiting.push(resolve))];
      await Promise.race([pause(clock, STEP_MS), ...others]);
    }
  }

  #end(pending: PendingChange): void {
    const index = this.#changes.indexOf(pending);
    if (index < 0) return;
    this.#changes.splice(index, 1);
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

/**
 * Returns the outcome of a transfer request, or undefined if the leader has not received it. The request is `overtaken` if
 * another connection has used its number.
 */
function outcomeOf(
  { term, number }: RequestId,
  leadership: Leadership,
): Leadership['transfer'] | 'overtaken' {
  // Another node was elected.
  if (leadership.term !== term) return 'failed';
  return (leadership.request ?? 0) < number ? undefined : (leadership.transfer ?? 'overtaken');
}

function whyNoContact(to: string | undefined, leader: string, { voters }: Members): string {
  if (to !== undefined && !voters.includes(to))
    return 'it is not a voter yet. Wait until it is, or choose another node';
  const other = to === undefined ? 'any other voter' : 'it';
  return `node ${leader}, the leader, has had no recent contact with ${other}. Restart or reconnect it, or choose another node`;
}
