import { addressOf, type Envelope } from '../../../actors/core/address.ts';
import type { NodeState } from '../../../actors/core/node.ts';
import { NO_VERSION, type TransactionId } from '../../../machines/shared/transaction-id.ts';
import type {
  Commit,
  Open,
  Opened,
  Outcomes,
  Read,
  Values,
} from '../../../machines/two-phase-commit/client-messages.ts';
import type { CoordinatorContext } from '../../../machines/two-phase-commit/coordinator/coordinator-context.ts';
import type { ParticipantContext } from '../../../machines/two-phase-commit/participant/participant-context.ts';
import { encodeTransaction } from '../../../machines/two-phase-commit/transaction-bytes.ts';
import type { Action } from '../../tools/checks/linearizability/sequential-models.ts';
import type { Judge } from '../../tools/model-checker/facts.ts';
import {
  clientOf,
  type ModelOperation,
  type ProtocolModel,
} from '../../tools/model-checker/protocol-model.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import type { AcceptorDisks } from '../paxos/acceptor-disks.ts';
import type { GroupDisks } from './group-disks.ts';

/* Shared by both commit protocols: their clients, and the unfinished work of each node. */

/** Every transaction writes both keys, so their values differ only if a transaction was partially applied. */
const KEYS = ['a', 'b'];

/** The parts of a protocol description that both commit protocols share. */
export const TRANSACTION_PROTOCOL = {
  claims: () => [],
  moments: [],
  describe: () => undefined,
  view: viewNode,
  settle,
  prepare: () => [],
} satisfies Partial<ProtocolModel>;

/** Timing settings under which all retries are due at the same time. */
export const TIMES = {
  retryMs: 60,
  retryMsMax: 60,
  decisionTimeoutMs: 60,
  voteTimeoutMs: 120,
  writeBehindMs: 60,
  tidyMs: 60,
} as const;

/**
 * Returns the client operations. The first is a write, and the second is conditional on the value of the
 * first. With three or more operations, the last one is a read.
 */
export function transactionOperations(
  count: number,
  nodes: readonly string[],
  coordinators: readonly string[] | undefined,
): readonly ModelOperation[] {
  const of = coordinators === undefined ? {} : { of: coordinators };
  return Array.from({ length: count }, (_, index) => {
    if (index > 1 && index === count - 1) return read(index, nodes.slice(1));
    return { ...write(index, index === 1 ? '1' : undefined), ...of };
  });
}

/** Creates an operation that writes all keys, conditionally if an `expected` value is given. */
function write(index: number, expected: string | undefined): ModelOperation {
  const value = String(index + 1);
  const transaction = encodeTransaction({
    reads: [],
    conditions: expected === undefined ? [] : [[KEYS[0]!, expected]],
    writes: KEYS.map((key) => [key, value]),
  });
  const action: Action =
    expected === undefined ? { kind: 'write', value } : { kind: 'cas', from: expected, to: value };
  const client = clientOf(index);
  const open: Open = { type: 'open', nonce: String(index) };
  return {
    name: expected === undefined ? `write ${value}` : `write ${value} if the value is ${expected}`,
    role: 'coordinator',
    client,
    message: open,
    next: ({ to, message }) => {
      if (to !== client || message.type !== 'opened') return undefined;
      const { session } = message as Opened;
      const commit: Commit = { type: 'commit', session, first: 1, below: 1, transactions: [transaction] };
      return commit;
    },
    unanswered: action,
    outcomeOf: ({ to, message }) => {
      if (to !== client) return undefined;
      if (message.type === 'redirect' || message.type === 'refused') return 'again';
      if (message.type !== 'outcomes') return undefined;
      const [answer] = (message as Outcomes).outcomes;
      // The outcome is unknown.
      if (answer === undefined || answer[1] === 'unknown') return undefined;
      if (answer[1] === 'committed') return action;
      return expected !== undefined && answer[2] === 'condition'
        ? { kind: 'miss', value: expected }
        : 'nothing';
    },
  };
}

function read(index: number, followers: readonly string[]): ModelOperation {
  const message: Read = { type: 'read', id: index, keys: KEYS };
  return {
    name: 'read',
    role: 'participant',
    client: clientOf(index),
    message,
    of: followers,
    unanswered: undefined,
    outcomeOf: (answer) => outcomeOfRead(answer, index),
  };
}

function outcomeOfRead({ to, message }: Envelope, index: number): Action | 'again' | undefined {
  if (to !== clientOf(index)) return undefined;
  if (message.type === 'unavailable' || message.type === 'refused') return 'again';
  if (message.type !== 'values') return undefined;
  const values = (message as Values).values.map(([, value]) => value as string | null);
  return { kind: 'read', value: commonValue(values) };
}

/** Returns the value that all keys share. If they differ, returns a value that is never written. */
function commonValue(values: readonly (string | null)[]): string | null {
  const [first = null] = values;
  return values.every((value) => value === first) ? first : values.join(' and ');
}

interface TransactionView {
  /** A description of unfinished work, if any. */
  readonly pending: string | undefined;
  /** The value in the node's store, or undefined if the node has no store. */
  readonly stored: string | null | undefined;
}

/**
 * Returns the unfinished work and the stored value of a node, and checks that the node holds the locks of the
 * groups it voted for.
 */
function viewNode({ actors }: NodeState, node: string): TransactionView {
  const contextOf = (role: string) =>
    actors.find(({ address }) => address === addressOf(node, role))?.snapshot.context;
  const coordinator: CoordinatorContext | undefined = contextOf('coordinator');
  const participant: ParticipantContext | undefined = contextOf('participant');
  if (participant !== undefined) checkLocks(node, participant);
  const pending = {
    'open groups': coordinator?.groups.size,
    'queued transactions': coordinator?.pending,
    'undecided groups': participant?.groups.size,
    'queued reads': participant?.reads.size,
    'locked keys': participant?.state.locks.size,
  };
  const [kind] = Object.entries(pending).find(([, size = 0]) => size > 0) ?? [];
  const stored = participant && KEYS.map((key) => (participant.state.store.get(key)?.[1] ?? null) as string);
  return { pending: kind, stored: stored && commonValue(stored) };
}

function checkLocks(node: string, { groups, state }: ParticipantContext): void {
  for (const { vote, contents, count, holder } of groups.values()) {
    if (vote === undefined || vote.length === count) continue;
    const free = contents.flatMap(({ writes }) => writes).find(([key]) => state.locks.areReadable([key]));
    if (free !== undefined || holder.missing > 0)
      throw new Violation(
        'ready keys are locked',
        `${node} is prepared to write "${free?.[0]}", but has not locked it`,
      );
  }
}

/**
 * Creates a judge that checks the records of all nodes and the transactions reported to clients as committed.
 */
export function judgeTransactions(
  disks: readonly (GroupDisks | AcceptorDisks)[],
  onCommitted: (id: TransactionId) => void,
): Judge {
  return {
    observe(fact) {
      if (fact.kind === 'record') {
        for (const disk of disks) disk.put(fact.node, fact.key, fact.value);
      } else if (fact.answer.message.type === 'outcomes') {
        for (const [, outcome, id] of (fact.answer.message as Outcomes).outcomes)
          if (outcome === 'committed' && id !== NO_VERSION) onCommitted(id);
      }
    },
  };
}

/** The nodes have settled when none has unfinished work. All stores must then have the same value. */
function settle(views: readonly unknown[]): Action | string {
  const nodes = views as readonly TransactionView[];
  const busy = nodes.findIndex(({ pending }) => pending !== undefined);
  if (busy !== -1) return `node ${busy} still has ${nodes[busy]!.pending}`;
  const stored = nodes.flatMap((view) => (view.stored === undefined ? [] : [view.stored]));
  const other = stored.find((value) => value !== stored[0]);
  if (other !== undefined)
    throw new Violation('equal stores', `two idle nodes store different values: ${stored[0]} and ${other}`);
  return { kind: 'read', value: stored[0] ?? null };
}
