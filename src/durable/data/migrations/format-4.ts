/* Needed by the data of format 4. */
import type { EventObject } from 'xstate';
import type { JournalKey, JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { isCommand } from '../../logic/commands.ts';
import type { ActorKey, ChildPath } from '../../messages/addresses.ts';
import { isOutcome } from '../../messages/child-events.ts';
import { OPERATION, type Operation } from '../../messages/operations.ts';
import { DataCodec } from '../codec/data-codec.ts';
import { put, remove, TABLES } from '../records.ts';
import { entryWrite } from '../stored-entry.ts';
import { FORMAT_4_INCARNATION } from './format-4-names.ts';

/** The key of the record that marks a journal as converted from format 4. Its value cannot be decoded. */
const FENCE: JournalKey = ['client', 'format 5'];
const TRUNCATED_LIST = Uint8Array.of(0x91);

type Format4Input = { readonly path: ChildPath } & (
  | { readonly event: EventObject }
  | { readonly timer: number }
);
type Format4Entry =
  | readonly [kind: 'start', machine: string, id: string, input: unknown]
  | readonly [kind: 'send', machine: string, id: string, event: EventObject, path?: ChildPath]
  | readonly [kind: 'stop', machine: string, id: string]
  | readonly [kind: 'input', machine: string, id: string, input: Format4Input];

export interface Conversion {
  readonly writes: JournalWrite[];
  /** Returns the number of the last operation that was received from another shard. */
  lastFrom(node: string): number | undefined;
}

/**
 * Converts a format 4 journal or an empty one, except for the sessions of the other shards. Returns undefined if
 * the journal is already current. Actor records are converted lazily, when they are read.
 */
export function convertFormat4(journal: JournalView): Conversion | undefined {
  if (journal.get(FENCE) !== undefined) return undefined;
  const codec = new DataCodec();
  const writes: JournalWrite[] = [{ key: FENCE, value: TRUNCATED_LIST }, remove(['replay'])];
  const drainTable = (table: string) =>
    Array.from(journal.range([table]), ([key, bytes]) => {
      writes.push(remove(key));
      return { key, value: codec.unpack(bytes) };
    });
  const convert = (list: unknown) =>
    (list as readonly Format4Entry[]).map((entry) => operationOf(entry, codec));

  // Format 4 has no `mailbox` table, so the numbers start at 1.
  const operations = drainTable('inputs').flatMap(({ value }) => convert(value));
  for (const [index, operation] of operations.entries())
    writes.push(entryWrite(index + 1, { operation, caller: undefined, incarnation: FORMAT_4_INCARNATION }));

  const received = new Map(drainTable('client').map(({ key, value }) => [key[1], Number(value)]));

  const firstUnacknowledged = new Map(drainTable('sent').map(({ key, value }) => [key[1]!, Number(value)]));
  for (const { key, value } of drainTable('outbox')) {
    const node = key[1]!;
    const first = Number(key[2]);
    firstUnacknowledged.set(node, Math.min(first, firstUnacknowledged.get(node) ?? first));
    for (const [index, operation] of convert(value).entries())
      writes.push(put([TABLES.forward, node, first + index], operation, OPERATION));
  }
  for (const [node, first] of firstUnacknowledged) writes.push(put([TABLES.forwarded, node], first - 1));
  return { writes, lastFrom: (node) => received.get(`shard ${node}`) };
}

/** Returns the number of operations that wait for an actor in a journal that has not been converted. */
export function mailboxDepthInFormat4(journal: JournalView, [machine, id]: ActorKey): number {
  const codec = new DataCodec(undefined, { isLenient: true });
  return Array.from(journal.range(['inputs']), ([, bytes]) => codec.unpack(bytes) as readonly Format4Entry[])
    .flat()
    .filter((entry) => entry[1] === machine && entry[2] === id).length;
}

function operationOf(entry: Format4Entry, codec: DataCodec): Operation {
  const [, machine, id] = entry;
  if (entry[0] === 'stop') return { kind: 'stop', machine, id };
  if (entry[0] === 'start') return { kind: 'start', machine, id, data: codec.pack(entry[3]) };
  if (entry[0] === 'send') {
    const event = entry[3];
    if (isCommand(event))
      return {
        kind: 'watch',
        machine,
        id,
        watcher: { machine: event.by.machine, id: event.by.id, path: event.by.path },
      };
    return { kind: 'post', machine, id, data: codec.pack(event), path: entry[4] ?? [] };
  }
  const input = entry[3];
  if ('timer' in input)
    return { kind: 'timer', machine, id, data: undefined, path: input.path, timer: input.timer };
  const kind = isOutcome(input.event) ? 'outcome' : 'input';
  return { kind, machine, id, data: codec.pack(input.event), path: input.path, parties: {} };
}
