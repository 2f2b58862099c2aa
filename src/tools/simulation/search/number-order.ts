import { types } from 'node:util';
import { comparison, type LiveActors, stateOf } from './abstraction.ts';

/** What distinguishes the states of one node. */
export interface Summary {
  readonly states: string;
  /** The integers of the contexts, and the sizes of their collections, by role and field. */
  readonly numbers: ReadonlyMap<string, number>;
}

/** The abstract states that a turn reaches. It has none if it changes nothing. */
export interface TurnDescription {
  readonly cluster?: string;
  readonly transition?: string;
}

/**
 * The abstraction for a protocol that has none. Terms, views, ballots and lengths of logs grow without bound, but what
 * matters is which node is ahead. So a cluster is described by the states of its roles, and by the order of each number
 * among the nodes. A turn is described by the change of state, and by the numbers that it has raised or lowered.
 */
export class NumberOrder {
  readonly #summaries = new Map<string, Summary>();
  /** The fields that have changed in this run. The others, such as a node's own number, would only multiply the states. */
  #varying: readonly string[] = [];

  describeAfterTurn(node: string, actors: LiveActors, running: readonly string[]): TurnDescription {
    const after = summaryOf(actors);
    const before = this.#summaries.get(node);
    // A node that has crashed in its turn keeps its summary, so that its restart shows what it has forgotten.
    if (actors.size === 0) return {};
    this.#summaries.set(node, after);
    if (before === undefined) return { cluster: this.#describeCluster(running) };
    const changes = changesOf(before, after);
    if (changes.length === 0 && before.states === after.states) return {};
    const added = changes.map(([field]) => field).filter((field) => !this.#varying.includes(field));
    if (added.length > 0) this.#varying = [...this.#varying, ...added].sort();
    return { cluster: this.#describeCluster(running), transition: transitionOf(before, after) };
  }

  #describeCluster(running: readonly string[]): string {
    const summaries = running.flatMap((node) => this.#summaries.get(node) ?? []);
    const described = summaries.map(({ states, numbers }) => {
      let text = states;
      for (const field of this.#varying) {
        const own = numbers.get(field) ?? 0;
        const ahead = summaries.filter((other) => (other.numbers.get(field) ?? 0) > own).length;
        if (ahead > 0) text += ` ${field}${ahead}`;
      }
      return text;
    });
    return described.sort().join('; ');
  }
}

function changesOf(before: Summary, after: Summary): [field: string, value: number][] {
  return [...after.numbers].filter(([field, value]) => (before.numbers.get(field) ?? value) !== value);
}

/** Describes the change of a node's states, and which of its numbers have risen or fallen. */
export function transitionOf(before: Summary, after: Summary): string {
  const directions = changesOf(before, after).map(
    ([field, value]) => field + comparison(value, before.numbers.get(field)!),
  );
  return `${before.states} → ${after.states}: ${directions.join(' ')}`;
}

export function summaryOf(actors: LiveActors): Summary {
  let states = '';
  const numbers = new Map<string, number>();
  for (const [role, actor] of actors) {
    states += `${role}:${stateOf(actor)} `;
    for (const [field, value] of Object.entries(actor.context ?? {})) {
      const number = numberOf(value);
      if (number !== undefined) numbers.set(`${role}.${field}`, number);
    }
  }
  return { states, numbers };
}

/** Fractions are usually times, whose order says little. */
function numberOf(value: unknown): number | undefined {
  if (Number.isInteger(value) || typeof value === 'boolean') return Number(value);
  if (Array.isArray(value)) return value.length;
  return types.isSet(value) || types.isMap(value) ? value.size : undefined;
}
