import type { Chart, ChartState, ChartTransition } from '../../../actors/core/inspection/chart.ts';

/** By default, `@statelyai/inspect` replaces objects and arrays below this depth with a string. */
const DEPTH_MAX = 10;

type Config = Record<string, unknown>;
type Entry = readonly [key: string, config: Config];

/** A chart in a form that Stately's serializer does not truncate. */
export interface FittedChart {
  readonly config: object;
  /** Converts a state value of the original machine to a state value of `config`. */
  fitValue(value: unknown): unknown;
}

/** Converts a chart to a machine config in the format of `createMachine`. */
export function configOf(chart: Chart): object {
  const plainIds = new Set(pathIdsOf(chart, chart.id));
  const nested = (state: ChartState): Config =>
    withStates(
      state,
      ownConfigOf(state, plainIds),
      state.states.map((inner) => [inner.key, nested(inner)]),
    );
  return nested(chart);
}

/**
 * Fits a chart into the serializer's depth. Each level of states takes two levels of objects, so shorthand
 * notation is not always enough. The descendants of a state that is still too deep become its siblings, with
 * keys such as `outer/inner`. All states keep their ids and their transitions.
 */
export function fitChart(chart: Chart): FittedChart {
  const flattened = new Set<ChartState>();
  let plainIds = new Set(pathIdsOf(chart, chart.id));

  const own = (state: ChartState, depth: number): Config | undefined => {
    const joined = withJoinedActions(state);
    const shortened = [state, joined, withoutReenter(joined)].map((one) =>
      shorthandOf(ownConfigOf(one, plainIds)),
    );
    const forms = [ownConfigOf(state, plainIds), ...shortened];
    return forms.find((form) => depth + depthOf(form) - 1 <= DEPTH_MAX);
  };
  const flat = (state: ChartState, key: string, depth: number): Entry[] | undefined => {
    const config = own(state, depth);
    const inner = state.states.map((child) => flat(child, `${key}/${child.key}`, depth));
    if (config === undefined || inner.includes(undefined)) return undefined;
    if (state.states.length > 0) delete config.type;
    return [[key, config], ...(inner as Entry[][]).flat()];
  };
  const entriesOf = (state: ChartState, depth: number): Entry[] | undefined => {
    const config = own(state, depth);
    if (config === undefined) return undefined;
    const inner = state.states.map((child) => entriesOf(child, depth + 2));
    // The siblings of a region would become regions themselves.
    const splitsRegion = state.type === 'parallel' && depth > 1 && inner.some((one) => one?.length !== 1);
    if (!inner.includes(undefined) && !splitsRegion)
      return [[state.key, withStates(state, config, (inner as Entry[][]).flat())]];
    flattened.add(state);
    return flat(state, state.key, depth);
  };

  let config = entriesOf(chart, 1)![0]![1];
  if (flattened.size === 0) return { config, fitValue: (value) => value };
  plainIds = new Set();
  config = entriesOf(chart, 1)![0]![1];

  const activeIn = (state: ChartState, value: unknown): (readonly [ChartState, unknown])[] => {
    const values: Config = typeof value === 'string' ? { [value]: {} } : Object(value);
    return state.states.filter(({ key }) => Object.hasOwn(values, key)).map((one) => [one, values[one.key]]);
  };
  const leafKeyOf = (state: ChartState, value: unknown): string => {
    const [first] = activeIn(state, value);
    return first === undefined ? state.key : `${state.key}/${leafKeyOf(...first)}`;
  };
  const fitValue = (state: ChartState, value: unknown): unknown => {
    const active = activeIn(state, value);
    if (active.length === 0 || typeof value === 'string') return value;
    if (state.type !== 'parallel' && flattened.has(active[0]![0])) return leafKeyOf(...active[0]!);
    return Object.fromEntries(
      active.map(([inner, its]) => [inner.key, flattened.has(inner) ? {} : fitValue(inner, its)]),
    );
  };
  return { config, fitValue: (value) => fitValue(chart, value) };
}

/** Gives each transition at most one action, such as `save, notify`, so that it needs no array. */
function withJoinedActions(state: ChartState): ChartState {
  const transitions = state.transitions.map((one) =>
    one.actions.length > 1 ? { ...one, actions: [one.actions.join(', ')] } : one,
  );
  return { ...state, transitions };
}

/** Moves `reenter` flags into the description, because a transition at the last level can only be a string. */
function withoutReenter(state: ChartState): ChartState {
  const labels = state.transitions.filter(({ reenter }) => reenter).map(({ label }) => label);
  if (labels.length === 0) return state;
  return {
    ...state,
    description: `${state.description ?? ''} Re-enters on: ${labels.join(', ')}.`.trimStart(),
    transitions: state.transitions.map(({ reenter: _, ...transition }) => transition),
  };
}

/** Yields the ids that XState can resolve as paths of keys from the root. */
function* pathIdsOf(state: ChartState, path: string): Iterable<string> {
  if (state.key.includes('.')) return;
  if (state.id === path) yield path;
  for (const inner of state.states) yield* pathIdsOf(inner, `${path}.${inner.key}`);
}

function withStates({ states, initial }: ChartState, config: Config, entries: readonly Entry[]): Config {
  const first = states.find(({ id }) => id === initial);
  return {
    ...config,
    ...(first !== undefined && { initial: first.key }),
    ...(entries.length > 0 && { states: Object.fromEntries(entries) }),
  };
}

/** Returns the config of a state without its child states. */
function ownConfigOf(state: ChartState, plainIds: ReadonlySet<string>): Config {
  const { id, type, entry, exit, invoke, transitions, description } = state;
  const of = (trigger: ChartTransition['trigger']) => transitions.filter((one) => one.trigger === trigger);
  const [always, after, on] = [of('always'), of('after'), [...of('event'), ...of('done'), ...of('error')]];
  const targetOf = (to: string) => `#${plainIds.has(to) ? to : to.replace(/[.\\]/g, '\\$&')}`;
  const convert = ({ target, guard, actions, reenter }: ChartTransition): Config => ({
    ...(target !== undefined && { target: target.map(targetOf) }),
    ...(guard !== undefined && { guard }),
    ...(actions.length > 0 && { actions }),
    ...(reenter && { reenter }),
  });
  const byName = (all: readonly ChartTransition[], nameOf: (one: ChartTransition) => string): Config => {
    const found = new Map<string, Config[]>();
    for (const one of all) found.set(nameOf(one), [...(found.get(nameOf(one)) ?? []), convert(one)]);
    return Object.fromEntries(found);
  };
  return {
    id,
    ...(type === 'atomic' || type === 'compound' ? {} : { type }),
    ...(description !== undefined && { description }),
    ...(entry.length > 0 && { entry }),
    ...(exit.length > 0 && { exit }),
    ...(invoke.length > 0 && { invoke: invoke.map((src) => ({ src })) }),
    ...(always.length > 0 && { always: always.map(convert) }),
    ...(after.length > 0 && { after: byName(after, ({ label }) => label.replace(/ ms$/, '')) }),
    ...(on.length > 0 && { on: byName(on, (transition) => transition.on) }),
  };
}

/** Replaces each array of one item with the item, and each transition that has only a target with the target. */
function shorthandOf(config: Config): Config {
  const shorten = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (!Array.isArray(value)) return shorthandOf(value as Config);
    if (value.length !== 1) return value.map((item) => (typeof item === 'object' ? shorthandOf(item) : item));
    const only = shorten(value[0]) as Config;
    return typeof only.target === 'string' && Object.keys(only).length === 1 ? only.target : only;
  };
  return Object.fromEntries(Object.entries(config).map(([key, value]) => [key, shorten(value)]));
}

function depthOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  return 1 + Math.max(0, ...Object.values(value).map(depthOf));
}
