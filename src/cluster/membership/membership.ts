import { type Clock, pause } from '../../actors/core/world.ts';
import { abortSignal, milliseconds, optionsOf } from '../../actors/support/options.ts';
import type { Order } from '../../machines/raft/messages.ts';
import type { LeaderStatus, Members } from '../../machines/replication/sessions/client-messages.ts';
import { BadOptionError, GivenUpError, TransferFailedError, type Unanswered } from '../errors.ts';

/** The current leader and membership, as reported by the nodes. */
export interface Leadership extends Pick<LeaderStatus, 'term' | 'order' | 'transfer'> {
  readonly leader: string;
  readonly members: Members;
}

/** Options that limit how long a membership change or leadership transfer may take. */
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
}

/**
 * The name of a new node, or a function that chooses one. The function is called once a leader has reported the members
 * and no other change is in progress, so two changes do not choose the same node.
 */
export type NewNode = string | ((members: Members) => string);

export interface MembershipDependencies {
  readonly clock: Clock;
  /** Returns the current leadership, or undefined if there is no leader. */
  leadership(): Promise<Leadership | undefined>;
  isUp(node: string): boolean;
  /**
   * Whether a learner stops permanently when another change displaces it, as a node in another process does.
   */
  readonly isRemovalFinal?: boolean;
  setMembers(leader: string, voters: readonly string[], order: Order): void;
  transferLeadership(leader: string, to: string | undefined, order: Order): void;
  readonly unanswered: (change: Change, timeoutMs: number) => ReturnType<Unanswered>;
}

export const CHANGE_OPTIONS = optionsOf<ChangeOptions>({
  timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY),
  signal: abortSignal,
});

interface PendingChange extends Change {
  /** When the change became active. */
  beganMs: number | undefined;
  readonly giveUp: (why: string) => void;
}

/** One step of a change, which may send an order to the leader. Returns true when the change is complete. */
type Step = (leadership: Leadership, change: Change) => boolean;

/** The default timeout of a change. It is long because a new node may have a lot of state to receive. */
export const CHANGE_MS_MAX = 60_000;
/** The reason reported when a change is aborted through its signal. */
export const ABORTED = 'its signal was aborted';
/** How often to check progress and resend the order, since the order may be lost or the leader may change. */
const STEP_MS = 25;
/** Transfer attempts are limited because commands are delayed during each one. */
const TRANSFERS_MAX = 3;
/** How long to wait for the leader to make contact with the target, which may have just started. */
const NO_CONTACT_MS_MAX = 1000;
/** If a new node has not caught up within this time, other changes may overtake its change. */
const EXCLUSIVE_MS = 1000;

/**
 * Performs membership changes and leadership transfers by sending orders (numbered requests) to the current
 * leader until they take effect. Changes run one at a time in call order, except that a change waiting for a
 * slow new node can be overtaken.
 */
export class Membership {
  readonly #dependencies: MembershipDependencies;
  readonly #changes: PendingChange[] = [];
  /** The number of orders issued. An order keeps its number when it is resent. */
  #orders = 0;
  /** Callbacks that wake the inactive changes. */
  #waiting: (() => void)[] = [];

  constructor(dependencies: MembershipDependencies) {
    this.#dependencies = dependencies;
  }

  /** The changes in progress, in call order. */
  get changes(): readonly Change[] {
    return this.#changes;
  }

  /** Returns whether this change is the one currently allowed to send orders. */
  isActive(change: Change): boolean {
    return this.#active === change;
  }

  /**
   * Fails the changes that are waiting for a new node to become a voter, because that node is being removed.
   */
  giveUpOn(node: string): void {
    for (const change of this.#changes)
      if (change.isNew === true && change.node === node) change.giveUp('the node is being removed');
  }

  /**
   * Changes the set of voters, and resolves when the change is committed.
   * @param goalOf Computes the new voters from the current ones. Called once no other change is in progress.
   * @throws TimeoutError, NoQuorumError or GivenUpError if the change does not complete. It may have taken
   * effect, or may still take effect.
   * @throws BadOptionError if no voter would remain.
   */
  set(
    change: Change,
    goalOf: (voters: readonly string[]) => readonly string[],
    options?: ChangeOptions,
  ): Promise<void> {
    return this.#run(
      change,
      options,
      this.#stepTowards(({ voters }) => goalOf(voters)),
    );
  }

  /**
   * Makes a new node a voter, in place of `old` if that is given. Returns the name of the new node.
   * @throws the same errors as {@link set}, and any error that `newNode` throws.
   */
  async admit(newNode: NewNode, old: string | undefined, options?: ChangeOptions): Promise<string> {
    let node = typeof newNode === 'string' ? newNode : undefined;
    const step = this.#stepTowards((members, change) => {
      node ??= typeof newNode === 'string' ? newNode : newNode(members);
      Object.assign(change, admissionOf(node, old));
      return [...members.voters.filter((voter) => voter !== old && voter !== node), node];
    });
    await this.#run(admissionOf(node, old), options, step);
    return node!;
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
    let order: Order | undefined;
    let failures = 0;
    return this.#run(change, options, (leadership) => {
      const { leader, term, members } = leadership;
      contactUntilMs ??= clock.now() + NO_CONTACT_MS_MAX;
      initialLeader ??= leader;
      if (to === undefined ? leader !== initialLeader : leader === to) return true;
      const outcome = order === undefined ? undefined : outcomeOf(order, leadership);
      if (outcome === 'underWay') return false;
      if (outcome === 'failed' && ++failures === TRANSFERS_MAX)
        throw new TransferFailedError(to, 'it was not elected in time. Try again when it is less busy');
      if (outcome === 'unheard' && clock.now() >= contactUntilMs)
        throw new TransferFailedError(to, whyNoContact(to, leader, members));
      // Each attempt gets a new order number. An order that did not arrive is resent with the same number.
      if (order === undefined || outcome !== undefined) order = { term, number: ++this.#orders };
      transferLeadership(leader, to, order);
      return false;
    });
  }

  /** Returns the step of a change of the voters. `goalOf` is called once no other change is in progress. */
  #stepTowards(goalOf: (members: Members, change: Change) => readonly string[]): Step {
    let number = 0;
    let goal: readonly string[] | undefined;
    return ({ leader, term, members, order }, change) => {
      // Another change overtook this one. The voters may have changed, and the leader now ignores older
      // orders.
      if (this.#orders !== number) goal = undefined;
      if (goal === undefined) {
        // An abandoned change may still be in progress. Wait for its outcome first.
        if (members.changing) return false;
        goal = goalOf(members, change);
        number = ++this.#orders;
      }
      if (goal.length === 0)
        throw new BadOptionError('node', Number(members.voters[0]), 'a node other than the last voter');
      const isDone = !members.changing && members.learners.length === 0 && areSame(members.voters, goal);
      // Once the leader has received this order, it ignores earlier ones that may still be in flight.
      if (isDone && (order === undefined || order >= number)) return true;
      this.#dependencies.setMembers(leader, goal, { term, number });
      return false;
    };
  }

  /** The change that may send orders. */
  get #active(): PendingChange | undefined {
    const { clock, isUp, isRemovalFinal = false } = this.#dependencies;
    const mayRun = (change: PendingChange, index: number) => {
      const { isNew = false, node, beganMs = Number.POSITIVE_INFINITY } = change;
      const isSlow = isNew && clock.now() - beganMs >= EXCLUSIVE_MS && !(isRemovalFinal && isUp(node!));
      const awaitsEarlierAdd = this.#changes
        .slice(0, index)
        .some((other) => other.isNew === true && other.node === node);
      return !isSlow && !awaitsEarlierAdd;
    };
    return (
      this.#changes.find(mayRun) ??
      this.#changes.find(({ node }) => node !== undefined && isUp(node)) ??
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
    const pending: PendingChange = { ...change, beganMs: undefined, giveUp };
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

  async #repeat(change: PendingChange, timeoutMs: number, step: Step): Promise<void> {
    const { clock, leadership, unanswered } = this.#dependencies;
    const deadlineMs = clock.now() + timeoutMs;
    while (this.#changes.includes(change)) {
      if (this.#active === change) {
        change.beganMs ??= clock.now();
        const now = await leadership();
        // Another change may have become active meanwhile.
        if (now !== undefined && this.#active === change && step(now, change)) return;
      }
      if (clock.now() >= deadlineMs) throw unanswered(change, timeoutMs);
      const others =
        this.#active === change ? [] : [new Promise<void>((resolve) => this.#waiting.push(resolve))];
      await Promise.race([pause(clock, STEP_MS), ...others]);
    }
  }

  #end(change: PendingChange): void {
    const index = this.#changes.indexOf(change);
    if (index < 0) return;
    this.#changes.splice(index, 1);
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

/** Describes the admission of a node. `node` is undefined if the node has not been chosen yet. */
function admissionOf(node: string | undefined, old: string | undefined): Change {
  const newNode = node === undefined ? 'a new node' : `node ${node}`;
  const what = old === undefined ? `adding ${newNode}` : `replacing node ${old} with ${newNode}`;
  return { what, node, isNew: node !== undefined };
}

/** Returns the outcome of a transfer order, or undefined if the leader has not received it. */
function outcomeOf({ term, number }: Order, leadership: Leadership): Leadership['transfer'] {
  // Either another node was elected, or the leader runs an older version that does not report orders.
  if (leadership.term !== term || leadership.order === undefined) return 'failed';
  return leadership.order < number ? undefined : leadership.transfer;
}

function whyNoContact(to: string | undefined, leader: string, { voters }: Members): string {
  if (to !== undefined && !voters.includes(to))
    return 'it is not a voter yet. Wait until it is, or choose another node';
  const other = to === undefined ? 'any other voter' : 'it';
  return `node ${leader}, the leader, has had no recent contact with ${other}. Restart or reconnect it, or choose another node`;
}

function areSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((node) => others.includes(node));
}
