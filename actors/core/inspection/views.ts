import { types } from 'node:util';
import {
  anyText,
  countMax,
  flag,
  listOf,
  oneOf,
  optionsOf,
  type Rules,
  required,
  text,
  whole,
} from '../../support/options.ts';
import { type Address, roleOf } from '../address.ts';
import type { Chart } from './chart.ts';
import { type DetailLevel, ITEMS_MAX, inspectable, SHOWN } from './inspection.ts';
import type { NodeTally, NodeTraffic } from './tally.ts';

/** A read-only view of an actor for inspection. */
export interface ActorView {
  readonly address: Address;
  /** The actor's state value. */
  readonly value: unknown;
  /** A plain, size-limited copy of the actor's context. */
  readonly context: unknown;
}

/** Selects which actors of a node to inspect, and in how much detail. */
export interface ActorSelection extends DetailLevel {
  /** Selects only the actor at this address. */
  readonly address?: Address;
  /** Selects only actors with these roles. */
  readonly roles?: readonly string[];
  /** The maximum number of actors. Defaults to 1,000. */
  readonly actorsMax?: number;
  /** The property path of the part of the context to copy. Defaults to the whole context. */
  readonly path?: readonly string[];
  /**
   * If that part is an array, a set or a map, copies 32 of its items as `{ size, from, items: [[key, item], ...] }`. They
   * begin at this index, or are the last ones if there are fewer.
   */
  readonly itemsFrom?: number;
}

/** The response type of each query that a running node supports. */
export interface NodeResponses {
  readonly tally: NodeTally;
  readonly traffic: NodeTraffic;
  readonly charts: Readonly<Record<string, Chart>>;
  readonly actors: readonly ActorView[];
  readonly isRepairing: boolean | undefined;
}

/** A query to a node, as plain data. */
export type NodeQuery<About extends keyof NodeResponses = keyof NodeResponses> = {
  readonly about: About;
  /** Applies only to the `actors` query. */
  readonly selection?: ActorSelection;
};

/** A query from a client in another process. The node itself responds, with a {@link ClientQueryResult}. */
export interface ClientQuery extends NodeQuery {
  readonly type: 'synod.query';
}

export interface ClientQueryResult<About extends keyof NodeResponses = keyof NodeResponses> {
  readonly type: 'synod.result';
  readonly result: NodeResponses[About];
}

export const CLIENT_QUERY_KIND = required(oneOf(['tally', 'charts', 'actors']));

const ACTORS_MAX = 1000;
const DEPTH_MAX = 8;

/** Validation rules for a selection supplied by the user. */
export const ACTOR_SELECTION_RULES: Rules<ActorSelection> = {
  address: text,
  roles: listOf('strings', anyText.accepts),
  actorsMax: countMax(0),
  path: listOf('strings', anyText.accepts),
  depth: whole(0, DEPTH_MAX),
  tails: flag,
  itemsFrom: whole(0),
};
export const ACTOR_SELECTION = optionsOf(ACTOR_SELECTION_RULES);

/** An actor with its live snapshot, which is not a copy. */
export interface ActorState {
  readonly address: Address;
  readonly snapshot: { readonly value: unknown; readonly context: unknown } | undefined;
}

/** Returns views of the selected actors, in their original order. */
export function viewsOf(
  actors: Iterable<ActorState>,
  { address: only, roles, actorsMax = ACTORS_MAX, path = [], itemsFrom, ...closeness }: ActorSelection = {},
): ActorView[] {
  const views: ActorView[] = [];
  for (const actor of actors) {
    const { address } = actor;
    if (only !== undefined && only !== address) continue;
    if (roles !== undefined && !roles.includes(roleOf(address))) continue;
    if (views.length >= actorsMax) break;
    // Read the snapshot last, because reading it unpacks a hosted actor.
    const { snapshot } = actor;
    if (snapshot === undefined) continue;
    const context =
      closeness.depth === 0 ? undefined : copyOf(partOf(snapshot.context, path), closeness, itemsFrom);
    views.push({ address, value: snapshot.value, context });
  }
  return views;
}

function copyOf(part: unknown, detail: DetailLevel, itemsFrom: number | undefined): unknown {
  const isList = Array.isArray(part) || types.isSet(part) || types.isMap(part);
  if (itemsFrom === undefined || !isList) return inspectable(part, detail);
  const size = Array.isArray(part) ? part.length : part.size;
  const from = Math.max(0, Math.min(itemsFrom, size - ITEMS_MAX));
  const items = Iterator.from<readonly [unknown, unknown]>(part.entries())
    .drop(from)
    .take(ITEMS_MAX)
    .map(([key, item], index) => [String(types.isMap(part) ? key : from + index), inspectable(item, detail)]);
  return { size, from, items: [...items] };
}

/** Returns the value at a path of properties, keys of maps, and indexes of sets. */
export function partOf(root: unknown, path: readonly string[]): unknown {
  let part = root;
  for (const name of path) {
    if (typeof part === 'object' && part !== null && SHOWN in part) part = part[SHOWN];
    if (types.isMap(part)) part = [...part].find(([key]) => String(key) === name)?.[1];
    else if (types.isSet(part)) part = [...part][Number(name)];
    else if (typeof part === 'object' && part !== null && Object.hasOwn(part, name))
      part = (part as Readonly<Record<string, unknown>>)[name];
    else return undefined;
  }
  return part;
}
