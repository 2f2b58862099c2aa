import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { RECORD_BYTES_MAX } from '../../../actors/encoding/packed-writes.ts';
import type { Journal, JournalWrite } from '../../../actors/storage/journal.ts';
import type { ReplicaSettings } from '../settings.ts';
import { ARRIVING_KEY, decodeHeader, EMPTY_HEADER, HEADER_KEY } from '../state-records.ts';
import { clearGeneration, generationsIn } from './snapshot-install.ts';

/** Returns the writes that inform {@link makeRoom} of a snapshot. A store without a limit needs none. */
export function arrivingRecords(store: Journal, index: number): JournalWrite[] {
  return roomBytesOf(store) === Number.POSITIVE_INFINITY ? [] : [{ key: ARRIVING_KEY, value: pack(index) }];
}

/**
 * Frees a store that a snapshot has filled. Call it before the state is loaded.
 *
 * A replica keeps its old state until a snapshot is complete, because that state is one more copy of the data. If both do
 * not fit, the node stops, and this function deletes the old state in one transaction. The node then continues like one
 * that has lost its store. Another node has offered a later state from its disk, so the latest state is never deleted.
 */
export async function makeRoom(
  store: Journal,
  { catchUpBytesMax }: Pick<ReplicaSettings, 'catchUpBytesMax'>,
): Promise<void> {
  // A piece has one large record, or small records that fill half of their pages.
  if (roomBytesOf(store) >= RECORD_BYTES_MAX + 2 * catchUpBytesMax) return;
  const writes = deletionsIn(store);
  if (writes.length > 0) await new Promise<void>((resolve) => store.commit(writes, resolve));
}

/** Returns a transaction without puts, which even a full store accepts. */
function deletionsIn(store: Journal): JournalWrite[] {
  const header = store.get(HEADER_KEY);
  const { applied, generation } = header === undefined ? EMPTY_HEADER : decodeHeader(header);
  const generations = [...generationsIn(store)];
  const offered = store.get(ARRIVING_KEY);
  if (offered === undefined || Number(unpack(offered)) <= applied)
    return generations.filter((other) => other !== generation).flatMap(clearGeneration);
  return [
    ...generations.flatMap(clearGeneration),
    { key: HEADER_KEY, value: undefined },
    { key: ARRIVING_KEY, value: undefined },
  ];
}

function roomBytesOf(store: Journal): number {
  return store.roomBytes?.() ?? Number.POSITIVE_INFINITY;
}
