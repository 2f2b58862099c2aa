import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { isBinary } from '../../../actors/encoding/plain-data.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { FROM_A_COPY, SynodError } from '../../../actors/support/errors.ts';
import { type Batch, bytesOf, isLoaded, type Kept } from '../../replication/sessions/batch.ts';
import { isNonNegativeInteger } from '../../shared/integers.ts';
import { type Ballot, compareBallots, LOWEST_BALLOT, type Pvalue, type Slot } from '../ballot.ts';

/** The persistent state of an acceptor. */
export interface AcceptorRecords {
  readonly ballot: Ballot;
  readonly accepted: readonly Pvalue[];
  readonly floor: Slot;
  /**
   * The first slot from which `accepted` is complete. This is the floor, or a lower slot if more slots are
   * retained.
   */
  readonly keptFrom: Slot;
  /** All ids below this value are reserved. If undefined, leaders may have derived ids from their ballots. */
  readonly idsBelow: number | undefined;
  /**
   * This acceptor's incarnation: the number of times it has lost its journal. `incarnations` holds the known
   * incarnations by node.
   */
  readonly incarnation: number;
  readonly incarnations: ReadonlyMap<string, number>;
  /** True if the journal was lost before the last restart and the acceptor has not recovered yet. */
  readonly hasLostJournal: boolean;
}

/**
 * Maximum number of slots that an acceptor keeps (accepted, but not yet durably applied by a majority). Their
 * records form a ring, because LMDB is fastest when it overwrites existing keys. The on-disk format depends
 * on this number, so never change it.
 */
export const ACCEPTED_SLOTS_MAX = 16_384;

/**
 * Dropped slots up to this size are not deleted. Their records are overwritten when the ring wraps around.
 */
export const REUSED_BYTES_MAX = 2 * 1024;

const BALLOT: JournalKey = ['acceptor', 'ballot'];
const FLOOR: JournalKey = ['acceptor', 'floor'];
const KEPT: JournalKey = ['acceptor', 'kept'];
const IDS: JournalKey = ['acceptor', 'ids'];
const INCARNATIONS: JournalKey = ['acceptor', 'lives'];
const ACCEPTED = 'accepted';

/** Returns the write that persists a promised ballot. */
export function promiseRecord(ballot: Ballot): JournalWrite {
  return { key: BALLOT, value: pack(partsOf(ballot)) };
}

/** Returns the write that persists the upper bound of the reserved ids, or deletes it if undefined. */
export function idsRecord(idsBelow: number | undefined): JournalWrite {
  return { key: IDS, value: idsBelow === undefined ? undefined : pack(idsBelow) };
}

/**
 * Returns the write that persists the known incarnations. `incarnation` is undefined until recovery from a
 * lost journal completes.
 */
export function incarnationsRecord(
  incarnation: number | undefined,
  incarnations: ReadonlyMap<string, number>,
): JournalWrite {
  return { key: INCARNATIONS, value: pack([incarnation ?? null, ...incarnations]) };
}

/** Returns the write that persists an accepted pvalue. */
export function acceptedRecord({ ballot, slot, batch }: Pvalue): JournalWrite {
  return {
    key: ringKey(slot),
    value: pack([slot, ...partsOf(ballot), ...batch]),
    isTransient: true,
  };
}

/**
 * Reads the batch accepted for a slot in a ballot. Returns undefined if its record was deleted or
 * overwritten.
 */
export type ReadBatch = (slot: Slot, ballot: Ballot) => Batch | undefined;

/** Reads the pvalue of a slot, even one below the floor. Returns undefined if its record was deleted or overwritten. */
export function readAccepted(journal: JournalView, slot: Slot): Pvalue | undefined {
  const record = journal.get(ringKey(slot));
  const read = record && toPvalue(unpack(record));
  return read?.slot === slot ? read : undefined;
}

/** Reads the consecutive pvalues below `keptFrom` whose records the ring still holds, in the order of their slots. */
export function readDropped(journal: JournalView, keptFrom: Slot): Pvalue[] {
  const dropped: Pvalue[] = [];
  for (let slot = keptFrom - 1; slot > 0; slot--) {
    const pvalue = readAccepted(journal, slot);
    if (pvalue === undefined) break;
    dropped.push(pvalue);
  }
  return dropped.reverse();
}

export function batchReader(journal: JournalView): ReadBatch {
  return (slot, ballot) => {
    const read = readAccepted(journal, slot);
    return read !== undefined && compareBallots(read.ballot, ballot) === 0 ? read.batch : undefined;
  };
}

/**
 * Returns the pvalue with its batch, which is read from the journal if it was unloaded.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if the journal does not contain the batch.
 */
export function loaded(pvalue: Kept<Pvalue>, readBatch: ReadBatch | undefined): Pvalue {
  if (isLoaded(pvalue)) return pvalue;
  const batch = readBatch?.(pvalue.slot, pvalue.ballot);
  if (batch === undefined) throw corrupt(`lost the slot ${pvalue.slot}`);
  return { ...pvalue, batch };
}

/**
 * Returns the writes that raise the floor. The new floor must be written before a new slot overwrites a slot
 * below it. Large dropped slots are deleted, which bounds the size of the ring. Pass `keptFrom` if the
 * acceptor retains slots below the floor.
 */
export function floorRecords(floor: Slot, dropped: Iterable<Kept<Pvalue>>, keptFrom?: Slot): JournalWrite[] {
  const writes: JournalWrite[] = [{ key: FLOOR, value: pack(floor) }];
  // Store the floor with `keptFrom`, because older data may have a floor that has risen without this record.
  if (keptFrom !== undefined) writes.push({ key: KEPT, value: pack([floor, keptFrom]) });
  for (const { slot, batch } of dropped) {
    if (bytesOf(batch) > REUSED_BYTES_MAX) writes.push({ key: ringKey(slot), value: undefined });
  }
  return writes;
}

/**
 * Loads an acceptor's persistent state.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if a record is invalid.
 */
export function loadAcceptorRecords(journal: JournalView): AcceptorRecords {
  const ballotRecord = journal.get(BALLOT);
  const floorRecord = journal.get(FLOOR);
  const floor = floorRecord === undefined ? 1 : toCount(unpack(floorRecord));
  const keptFrom = loadKeptFrom(journal, floor);
  const accepted: Pvalue[] = [];
  for (const [, record] of journal.range([ACCEPTED])) {
    const pvalue = toPvalue(unpack(record));
    if (pvalue.slot >= keptFrom) accepted.push(pvalue);
  }
  accepted.sort((a, b) => a.slot - b.slot);
  const promised = ballotRecord === undefined ? LOWEST_BALLOT : toBallot(unpack(ballotRecord));
  for (const { ballot } of accepted) {
    if (compareBallots(ballot, promised) > 0)
      throw corrupt('a pvalue whose ballot is higher than the promised ballot');
  }
  const idsBelow = journal.get(IDS);
  return {
    ballot: promised,
    accepted,
    floor,
    keptFrom,
    idsBelow: idsBelow === undefined ? undefined : toCount(unpack(idsBelow)),
    ...loadIncarnations(journal),
  };
}

/** Returns whether an acceptor that has lost its journal has completed its recovery. */
export function hasRecovered(journal: JournalView): boolean {
  return journal.get(INCARNATIONS) !== undefined && !loadIncarnations(journal).hasLostJournal;
}

function loadKeptFrom(journal: JournalView, floor: Slot): Slot {
  const record = journal.get(KEPT);
  if (record === undefined) return floor;
  const value = unpack(record);
  if (!Array.isArray(value)) throw corrupt('an invalid record of the retained slots');
  return toCount(value[0]) === floor ? toCount(value[1]) : floor;
}

function loadIncarnations(
  journal: JournalView,
): Pick<AcceptorRecords, 'incarnation' | 'incarnations' | 'hasLostJournal'> {
  const record = journal.get(INCARNATIONS);
  const value = record === undefined ? [0] : unpack(record);
  if (!Array.isArray(value)) throw corrupt('an incarnation record that is not an array');
  const [own, ...known] = value as unknown[];
  return {
    incarnation: own === null ? 0 : toCount(own),
    incarnations: new Map(known.map(toIncarnation)),
    hasLostJournal: own === null,
  };
}

function toIncarnation(value: unknown): [node: string, incarnation: number] {
  if (!Array.isArray(value) || typeof value[0] !== 'string') throw corrupt('an invalid incarnation');
  return [value[0], toCount(value[1])];
}

function ringKey(slot: Slot): JournalKey {
  return [ACCEPTED, slot % ACCEPTED_SLOTS_MAX];
}

export function toPvalue(value: unknown): Pvalue {
  if (!Array.isArray(value)) throw corrupt('a pvalue that is not an array');
  const [slot, ...parts] = value as unknown[];
  const batch = parts.splice(typeof parts[2] === 'number' ? 3 : 2);
  if (!batch.every((chunk): chunk is Uint8Array => isBinary(chunk))) throw corrupt('an invalid batch');
  return { slot: toCount(slot), ballot: toBallot(parts), batch };
}

/** Returns the stored form of a ballot. */
export function partsOf({ round, leader, incarnation }: Ballot): (number | string)[] {
  return incarnation === undefined ? [round, leader] : [round, leader, incarnation];
}

export function toBallot(value: unknown): Ballot {
  if (!Array.isArray(value) || typeof value[1] !== 'string') throw corrupt('an invalid ballot');
  return {
    round: toCount(value[0]),
    leader: value[1],
    ...(value.length > 2 && { incarnation: toCount(value[2]) }),
  };
}

export function toCount(value: unknown): number {
  if (!isNonNegativeInteger(value)) throw corrupt('an invalid number');
  return value;
}

function corrupt(problem: string): SynodError {
  return new SynodError(
    'SYNOD_CORRUPT_RECORD',
    `the acceptor's journal has ${problem}. Restore the node's folder ${FROM_A_COPY}`,
  );
}
