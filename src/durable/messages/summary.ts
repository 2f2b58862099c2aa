import type { StateValue } from 'xstate';
import { type ActorKey, idOf, machineOf } from './addresses.ts';
import { type Format, PLAIN, tupleOf } from './format.ts';
import { SCHEDULE_MACHINE } from './schedules.ts';
import type { Term } from './terms.ts';

export const ACTOR_STATUSES = ['active', 'done', 'error'] as const;

/** `done`: the machine has reached a final state. `error`: the actor has failed permanently. */
export type ActorStatus = (typeof ACTOR_STATUSES)[number];

/** The index keeps the active actors that are paused apart from the others. */
export type IndexStatus = ActorStatus | 'paused';

export function actorStatusOf(status: IndexStatus): ActorStatus {
  return status === 'paused' ? 'active' : status;
}

/** A state value as JSON with sorted keys, so that equal values have equal strings. */
export type StateText = string;

/** The state of an actor that has not initialized, or whose snapshot cannot be decoded. */
export const NO_STATE: StateText = '';

/** What the index knows about an actor. */
export interface Summary {
  readonly status: IndexStatus;
  readonly state: StateText;
  /** The time at which the other two last changed, other than by pausing or resuming. */
  readonly enteredAt: number;
  /** The actor's attributes, sorted. Absent if it has none. */
  readonly terms?: readonly Term[];
}

export const SUMMARY: Format<Summary> = tupleOf<Summary>({
  status: PLAIN,
  state: PLAIN,
  enteredAt: PLAIN,
  terms: PLAIN,
});

/** Returns a summary that has the given terms instead of its own. */
export function withTerms(
  { status, state, enteredAt }: Summary,
  terms: readonly Term[] | undefined,
): Summary {
  return terms?.length ? { status, state, enteredAt, terms } : { status, state, enteredAt };
}

/** The number of actors of a machine that have the same status and state. */
export interface GroupCount {
  readonly machine: string;
  readonly status: IndexStatus;
  readonly state: StateText;
  readonly count: number;
}

export const GROUP_COUNT: Format<GroupCount> = tupleOf<GroupCount>({
  machine: PLAIN,
  status: PLAIN,
  state: PLAIN,
  count: PLAIN,
});

/** A validated filter, as plain data. */
export interface SummaryFilter {
  readonly machine?: string | undefined;
  readonly matches?: StateText | undefined;
  readonly status?: ActorStatus | undefined;
  readonly isPaused?: boolean | undefined;
  readonly enteredBefore?: number | undefined;
  readonly idPrefix?: string | undefined;
  /** Not empty, and only together with `machine`. */
  readonly terms?: readonly Term[] | undefined;
  readonly isStranded?: true | undefined;
}

/** Returns whether a filter has conditions whose result depends on the deployed code. See `SearchState`. */
export function isSearch({ terms, isStranded }: SummaryFilter): boolean {
  return terms !== undefined || isStranded === true;
}

/** Returns whether an actor must have started before it can match a filter. */
export function needsState(filter: SummaryFilter): boolean {
  return filter.matches !== undefined || isSearch(filter);
}

/** Returns whether an actor has the machine and the id that a filter asks for. */
export function matchesKey({ machine, idPrefix = '' }: SummaryFilter, key: ActorKey): boolean {
  return hasMachine(machineOf(key), machine) && idOf(key).startsWith(idPrefix);
}

/** A filter without a machine selects the user's actors, and so no schedule. */
function hasMachine(machine: string, wanted: string | undefined): boolean {
  return wanted === undefined ? machine !== SCHEDULE_MACHINE : machine === wanted;
}

export function hasStatus(status: IndexStatus, { status: wanted, isPaused }: SummaryFilter): boolean {
  return (wanted === undefined || wanted === actorStatusOf(status)) && isPaused !== (status !== 'paused');
}

export function hasTerms(summary: Summary, { terms }: SummaryFilter): boolean {
  return terms?.every((term) => summary.terms?.includes(term)) ?? true;
}

export function stateTextOf(value: unknown): StateText {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return NO_STATE;
  const regions = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${regions.map(([name, inner]) => `${JSON.stringify(name)}:${stateTextOf(inner) || '{}'}`).join(',')}}`;
}

export function stateValueOf(state: StateText): StateValue | undefined {
  return state === NO_STATE ? undefined : (JSON.parse(state) as StateValue);
}

/** Returns a predicate for the parts of a filter that all actors of a group have in common. */
export function groupMatcher(
  filter: SummaryFilter,
): (machine: string, status: IndexStatus, state: StateText) => boolean {
  const wanted = filter.matches === undefined ? undefined : stateValueOf(filter.matches);
  return (machine, status, state) => {
    if (!hasMachine(machine, filter.machine) || !hasStatus(status, filter)) return false;
    if (wanted === undefined) return true;
    return state !== NO_STATE && hasStates(stateValueOf(state)!, wanted, activeChild);
  };
}

/**
 * Returns whether a tree has all the states that a value names. Unlike XState's `matchesState`, it also finds
 * a state with a dot in its name.
 */
export function hasStates<Node>(
  node: Node,
  wanted: StateValue,
  childOf: (node: Node, name: string) => Node | undefined,
): boolean {
  const has = (name: string, inner: StateValue): boolean => {
    const child = childOf(node, name);
    return child !== undefined && hasStates(child, inner, childOf);
  };
  if (typeof wanted !== 'string') return Object.entries(wanted).every(([name, inner]) => has(name, inner!));
  const [, name = '', rest] = /^((?:\\.|[^.\\])*)(?:\.(.+))?$/s.exec(wanted) ?? [];
  return has(wanted, {}) || has(name.replace(/\\(.)/gs, '$1'), rest ?? {});
}

function activeChild(value: StateValue, name: string): StateValue | undefined {
  if (typeof value === 'string') return value === name ? {} : undefined;
  return Object.hasOwn(value, name) ? value[name] : undefined;
}

/** Returns whether an actor satisfies the parts of a filter that {@link groupMatcher} ignores. */
export function matchesActor(filter: SummaryFilter, id: string, enteredAt: number): boolean {
  return (
    id.startsWith(filter.idPrefix ?? '') && enteredAt < (filter.enteredBefore ?? Number.POSITIVE_INFINITY)
  );
}
