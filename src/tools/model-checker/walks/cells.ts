/*
 * A cell is a class of states. Terms, ballots and logs grow without bound, but what matters is which node is ahead.
 * So a cell consists of the progress of the clients, and of each node's rank in a number of respects. It does not
 * depend on which node is which.
 */
import { decode } from '../../../../actors/encoding/record-values.ts';
import { isObjectLiteral } from '../../../../actors/support/realms.ts';
import { transitionOf } from '../../simulation/search/number-order.ts';
import type { DiskImage } from '../nodes/identity.ts';
import type { NodeState } from '../nodes/node-states.ts';
import type { WorldState } from '../world-state.ts';

export type CellOf = (state: WorldState, before: WorldState) => string;

/** Ranks the nodes by the numbers in their journals, and counts the nodes on which each table is the same. */
export function diskCellOf(state: WorldState): string {
  const disks = state.nodes.map(diskOf);
  // Roles that store nothing have their terms and logs only in their contexts.
  const numbers = disks.map(
    (disk, node) => (disk.texts.size > 0 ? disk : state.nodes[node]!.summary).numbers,
  );
  const ranks = countsOf(numbers, isAhead);
  const copies = countsOf(
    disks.map(({ texts }) => texts),
    Object.is,
  );
  return cellOf(
    state,
    ranks.map((rank, node) => `${rank} ${copies[node]}`),
  );
}

/** Describes what the last event has changed, and the progress of the clients. */
export function changeCellOf(state: WorldState, before: WorldState): string {
  const changes = state.nodes.flatMap((node, index) =>
    node === before.nodes[index] ? [] : [transitionOf(before.nodes[index]!.summary, node.summary)],
  );
  return cellOf(state, changes);
}

function cellOf({ clients }: WorldState, nodes: readonly string[]): string {
  return `${clients.moments} ${clients.operations.findIndex(({ kind }) => kind === 'ahead')} ${nodes.toSorted()}`;
}

/** For each value of each node, counts the nodes whose value of the same name is related to it. */
function countsOf<Value>(
  nodes: readonly ReadonlyMap<string, Value>[],
  isRelated: (other: Value | undefined, own: Value) => boolean,
): string[] {
  return nodes.map((own) => {
    let counts = '';
    for (const [name, value] of own)
      counts += nodes.filter((other) => isRelated(other.get(name), value)).length;
    return counts;
  });
}

function isAhead(other: number | undefined, own: number): boolean {
  return other !== undefined && other > own;
}

/** What a cell knows about a journal. */
interface Disk {
  /** The content of each table. */
  readonly texts: ReadonlyMap<string, string>;
  /** The size of each table, and the numbers in its last record. */
  readonly numbers: ReadonlyMap<string, number>;
}

const DISKS = new WeakMap<DiskImage, Disk>();
const DEPTH_MAX = 2;
/** A list with at most this many items may be a tuple, whose items have different meanings. */
const TUPLE_LENGTH_MAX = 4;

function diskOf({ image }: NodeState): Disk {
  return DISKS.getOrInsertComputed(image, () => {
    const texts = new Map<string, string>();
    const numbers = new Map<string, number>();
    for (const [table, records] of Map.groupBy(image.journal.from(''), ({ key }) => String(key[0]))) {
      texts.set(table, Buffer.concat(records.map(({ value }) => value)).toString('latin1'));
      numbers.set(`${table} size`, records.length);
      addNumbers(numbers, table, decoded(records.at(-1)!.value), 0);
    }
    return { texts, numbers };
  });
}

/** A role may store bytes in any format. */
function decoded(bytes: Uint8Array): unknown {
  try {
    return decode(bytes);
  } catch {
    return undefined;
  }
}

/** Of a list, the length and the newest item matter most. */
function addNumbers(numbers: Map<string, number>, path: string, value: unknown, depth: number): void {
  if (Number.isInteger(value)) numbers.set(path, value as number);
  if (depth === DEPTH_MAX) return;
  if (Array.isArray(value)) {
    numbers.set(`${path}.length`, value.length);
    addNumbers(numbers, `${path}.last`, value.at(-1), depth + 1);
    if (value.length > TUPLE_LENGTH_MAX) return;
    for (const [index, item] of value.entries()) addNumbers(numbers, `${path}.${index}`, item, DEPTH_MAX);
  } else if (typeof value === 'object' && value !== null && isObjectLiteral(value))
    for (const [name, field] of Object.entries(value))
      addNumbers(numbers, `${path}.${name}`, field, depth + 1);
}

/** Returns whether a step has changed anything that cells describe. */
export function hasChanged(before: NodeState, after: NodeState): boolean {
  if (before === after) return false;
  return (
    before.summary.states !== after.summary.states ||
    differ(before.summary.numbers, after.summary.numbers) ||
    differ(diskOf(before).texts, diskOf(after).texts)
  );
}

function differ<Value>(one: ReadonlyMap<string, Value>, other: ReadonlyMap<string, Value>): boolean {
  return one.size !== other.size || one.entries().some(([name, value]) => other.get(name) !== value);
}
