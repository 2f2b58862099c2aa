import type { ActorFilter } from '../../../../durable/operating/types.ts';
import { attributesIn } from '../../api/attribute-text.ts';
import type { FailureGroup } from '../../api/latest.ts';
import type { ActorGroup } from '../../api/operator.ts';
import { route } from '../route.ts';
import { type Polled, usePolledLines } from './api.ts';
import { leavesOf, matchesOf, parsePath } from './states.ts';

/* Turns the conditions in the URL into the actors that a list shows, and that its actions change. */

/** Spaces separate conditions, except within quotes. */
const CONDITION = /(?:"(?:\\.|[^"\\])*"|\S)+/g;
export const GROUPED_MAX = 1000;
/** Each poll reads the records of those failures. */
export const FAILURES_INTERVAL_MS = 5000;

export interface ListSelection {
  /** Undefined while the search by attribute is incomplete. */
  readonly filter: ActorFilter | undefined;
  readonly failures: Polled<FailureGroup[]>;
  /** The chosen group. It is empty until it is loaded, and once its actors have been repaired. */
  readonly group: FailureGroup | undefined;
  /** Whether there may be earlier failures than those in the groups. */
  readonly hasUngrouped: boolean;
  /** Whether the filter has conditions that `countOf` ignores. */
  readonly isSearch: boolean;
  countOf(status: string | undefined): number;
}

export interface RowsProps extends Pick<ListSelection, 'group'> {
  readonly filter: ActorFilter;
  /** Explains an empty result. */
  readonly hint: string | undefined;
}

export function useSelection(
  machine: string,
  groups: readonly ActorGroup[],
  isFunction: boolean,
): ListSelection {
  const { state, status, prefix, attributes: conditions, paused, stranded, error } = route.value;
  const attributes = conditions === undefined ? undefined : attributesIn(conditions.match(CONDITION) ?? []);
  const path = parsePath(state);
  const counted = groups.filter(
    ({ value, isPaused }) =>
      (paused === undefined || isPaused) &&
      (path.length === 0 || leavesOf(value).some((leaf) => path.every((key, index) => leaf[index] === key))),
  );
  const countOf = (wanted: string | undefined): number =>
    counted.reduce((sum, group) => sum + ((wanted ?? group.status) === group.status ? group.count : 0), 0);
  const all = {
    machine,
    // A function accepts any name of a step, but only as a string, in which a dot would start a path.
    matches: isFunction ? path[0]?.replace(/[.\\]/g, '\\$&') : matchesOf(path),
    status,
    isPaused: paused && true,
    idPrefix: prefix,
    attributes,
    isStranded: stranded && true,
  };
  const filter = conditions !== undefined && attributes === undefined ? undefined : (all as ActorFilter);
  const query =
    filter && countOf('error') > 0 ? { ...filter, status: undefined, limit: GROUPED_MAX } : undefined;
  const failures = usePolledLines<FailureGroup>('failures', query, FAILURES_INTERVAL_MS);
  const group =
    error === undefined
      ? undefined
      : (failures.data?.find(({ message, pattern }) => pattern === error || message === error) ?? {
          message: error,
          pattern: error,
          actors: [],
        });
  const grouped = failures.data?.reduce((sum, { actors }) => sum + actors.length, 0);
  const hasUngrouped = grouped === GROUPED_MAX && countOf('error') > GROUPED_MAX;
  return {
    filter,
    failures,
    group,
    hasUngrouped,
    isSearch: (prefix ?? conditions ?? stranded) !== undefined,
    countOf,
  };
}
