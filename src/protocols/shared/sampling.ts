import { roleOf } from '../../../actors/core/address.ts';
import type { NodeContents } from '../../../actors/core/inspection/probe.ts';
import type { Batch } from '../../../machines/replication/sessions/batch.ts';
import {
  decodeChunk,
  type NamedOperation,
  stampOfSlot,
} from '../../../machines/replication/sessions/command.ts';
import { decodeHeader, HEADER_KEY } from '../../../machines/replication/state-records.ts';
import { valueText } from '../../tools/inspector/samples/sample-node.ts';

/** A sample has this many entries, slots, transactions or keys. The page shows fewer, because the nodes differ in their latest. */
export const LATEST = 12;

const OPERATIONS_MAX = 3;

/** Decoding a larger chunk would delay the node. */
const DECODED_BYTES_MAX = 16 * 1024;

/** The commands that cause the operations of the built-in applications, by the code of each operation. */
const COMMANDS = new Map([
  ['kv', ['set', 'del', 'compare and set']],
  ['chatroom', ['send', 'skipSlots']],
  ['chat-service', ['create', 'delete', 'message']],
]);

/** Returns the state value and the context of each running actor of a role. */
export function actorsOf<Context>(
  { running }: NodeContents,
  role: string,
): { value: unknown; context: Context }[] {
  return (running?.actors ?? [])
    .filter(({ address }) => roleOf(address) === role)
    .map(({ snapshot }) => snapshot as { value: unknown; context: Context });
}

export function contextOf<Context>(contents: NodeContents, role: string): Context | undefined {
  return actorsOf<Context>(contents, role)[0]?.context;
}

/** Returns up to `count` consecutive positive numbers that end with `last`. */
export function numbersUpTo(last: number, count: number): number[] {
  const length = Math.min(count, last);
  return Array.from({ length }, (_, index) => last - length + 1 + index);
}

/** Returns the position in the log up to which the store on disk has applied it. */
export function appliedOnDisk({ store }: NodeContents): number {
  const header = store.get(HEADER_KEY);
  return header === undefined ? 0 : decodeHeader(header).applied;
}

export function batchText(batch: Batch): string {
  if (batch.length === 0) return 'no-op';
  return listText(batch.slice(stampOfSlot(batch) === undefined ? 0 : 1), (bytes) => {
    if (bytes.byteLength > DECODED_BYTES_MAX) return `${bytes.byteLength} bytes`;
    const chunk = decodeChunk(bytes);
    if (chunk.kind === 'operations') return listText(chunk.operations, operationText);
    if (chunk.kind === 'switch') return `${chunk.application} switches to version ${chunk.to ?? 'none'}`;
    if (chunk.kind === 'barrier') return 'node closes';
    return chunk.kind === 'open' ? 'new client' : 'client leaves';
  });
}

export function listText<Item>(items: readonly Item[], textOf: (item: Item) => string): string {
  const more = items.length > OPERATIONS_MAX ? [`${items.length - OPERATIONS_MAX} more`] : [];
  return valueText([...items.slice(0, OPERATIONS_MAX).map(textOf), ...more].join('; '));
}

function operationText([application, operation]: NamedOperation): string {
  const [code, ...values] = Array.isArray(operation) ? operation : [];
  const command = COMMANDS.get(application)?.[code];
  if (command === undefined) return `${application} ${valueText(operation)}`;
  // The number of a sender would be mistaken for that of a node.
  return [command, ...values.slice(command === 'send' ? 1 : 0).map(valueText)].join(' ');
}
