import { pack, unpack } from '../../actors/encoding/codec.ts';
import { isBinary } from '../../actors/encoding/plain-data.ts';
import { FROM_A_COPY, SynodError } from '../../actors/support/errors.ts';
import type { Slot } from '../paxos/ballot.ts';
import type { Batch } from '../replication/sessions/batch.ts';
import type { TransactionId } from '../shared/transaction-id.ts';
import type { CoordinatedGroup } from '../two-phase-commit/coordinator/open-groups.ts';
import type { Refusals } from '../two-phase-commit/messages.ts';

/**
 * The value of a consensus instance. It holds one participant's vote on a group, and everything that another
 * leader needs to complete the group.
 */
export interface Vote {
  readonly group: TransactionId;
  readonly count: number;
  readonly participants: readonly string[];
  /** The slot of the first participant. The other participants use the following slots, in order. */
  readonly firstSlot: Slot;
  /** The clients of the transactions, encoded by `packOrigins`. */
  readonly origins: Uint8Array;
  /** The transactions that the participant rejects. */
  readonly refused: Refusals;
}

/** Encodes a vote. The encoding is deterministic, so equal votes have equal bytes. */
export function encodeVote({ group, count, participants, firstSlot, origins, refused }: Vote): Batch {
  return [pack([group, count, participants, firstSlot, origins, refused])];
}

// Upper bounds for the encoded parts of a vote. An origin also holds its client's address.
const FIXED_BYTES = 48;
const PARTICIPANT_BYTES = 4;
const REFUSAL_BYTES = 16;
const ORIGIN_BYTES = 32;

/** Returns an upper bound for the size of one vote on a group, which may reject every transaction. */
export function voteBytesMax({ participants, count, members }: CoordinatedGroup): number {
  let bytes = FIXED_BYTES + participants.length * PARTICIPANT_BYTES + count * REFUSAL_BYTES;
  for (const { session } of members) bytes += ORIGIN_BYTES + session.client.length;
  return bytes;
}

/**
 * Decodes the vote in a slot. Returns undefined for a no-op.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if the value is not a valid vote.
 */
export function decodeVote([bytes]: Batch): Vote | undefined {
  if (bytes === undefined) return undefined;
  const parts = unpack(bytes);
  if (!isVote(parts)) {
    throw new SynodError(
      'SYNOD_CORRUPT_RECORD',
      `an acceptor's journal has an invalid vote. Restore the node's folder ${FROM_A_COPY}`,
    );
  }
  const [group, count, participants, firstSlot, origins, refused] = parts;
  return { group, count, participants, firstSlot, origins, refused };
}

type VoteParts = [TransactionId, number, string[], Slot, Uint8Array, Refusals];

function isVote(parts: unknown): parts is VoteParts {
  if (!Array.isArray(parts) || parts.length !== 6) return false;
  const [group, count, participants, firstSlot, origins, refused] = parts as unknown[];
  return (
    [group, count, firstSlot].every(Number.isSafeInteger) &&
    Array.isArray(participants) &&
    participants.every((node) => typeof node === 'string') &&
    isBinary(origins) &&
    Array.isArray(refused) &&
    refused.every((refusal) => Array.isArray(refusal) && Number.isSafeInteger(refusal[0]))
  );
}

/** A group that was reconstructed from its chosen votes. */
export interface RecoveredGroup extends Omit<Vote, 'refused'> {
  /** The chosen votes, by participant. A missing vote can no longer be chosen. */
  readonly votes: ReadonlyMap<string, Refusals>;
}

/** Returns the groups that have a vote among the chosen values, ordered by id. */
export function recoveredGroups(chosen: ReadonlyMap<Slot, Batch>): RecoveredGroup[] {
  const groups = new Map<TransactionId, RecoveredGroup & { readonly votes: Map<string, Refusals> }>();
  for (const [slot, batch] of chosen) {
    const vote = decodeVote(batch);
    if (vote === undefined) continue;
    const { refused, ...groupFields } = vote;
    const group = groups.get(vote.group) ?? { ...groupFields, votes: new Map() };
    group.votes.set(vote.participants[slot - vote.firstSlot]!, refused);
    groups.set(vote.group, group);
  }
  return [...groups.values()].sort((a, b) => a.group - b.group);
}
