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

/** Where a state goes in a fitted config. */
interface Place {
  readonly key: string;
  readonly depth: number;
  /** The depth that the state would have if all compound states above it were flattened. */
  readonly depthMin: number;
  /** False for the root and for a region, because the siblings of a region would become regions themselves. */
  readonly allowsSiblings: boolean;
}

/** A state and its descendants as they appear in the `states` of a fitted config. */
interface FittedState {
  readonly entries: readonly Entry[];
  /** The key of the entry that becomes active when the state is entered. */
  readonly initial: string;
  readonly isFlattened: boolean;
  /** Converts the state's value to the key of the active entry and its value, which is undefined for a leaf. */
  activeOf(value: unknown): { readonly key: string; readonly value?: unknown };
}

/**
 * Fits a chart into the serializer's depth. Each level of states takes two levels of objects, so shorthand
 * notation is not always enough. The children of a compound state that is still too deep become its siblings,
 * with keys such as `outer/inner`. If a parallel state does not fit, the compound states above it or inside
 * it are flattened in the same way. All states keep their ids and their transitions.
 */
export function fitChart(chart: Chart): FittedChart {
  const root = { key: chart.key, depth: 1, depthMin: 1, allowsSiblings: false };
  const rootOf = ({ entries }: FittedState): object => Object.fromEntries(entries)[chart.key]!;
  const fitted = fitState(chart, root, new Set(pathIdsOf(chart, chart.id)))!;
  if (!fitted.isFlattened) return { config: rootOf(fitted), fitValue: (value) => value };
  // The ids are no longer paths of keys.
  const flat = fitState(chart, root, new Set())!;
  return { config: rootOf(flat), fitValue: (value) => flat.activeOf(value).value };
}

/** Returns undefined if the state does not fit unless a state above it is flattened. */
function fitState(state: ChartState, place: Place, plainIds: ReadonlySet<string>): FittedState | undefined {
  const { key, depth, depthMin, allowsSiblings } = place;
  const config = fittedOwnConfigOf(state, depth, plainIds);
  if (config === undefined) return undefined;
  const { states } = state;
  const isParallel = state.type === 'parallel';
  if (states.length === 0) {
    const activeOf = () => ({ key, value: isParallel ? {} : undefined });
    return { entries: [[key, config]], initial: key, isFlattened: false, activeOf };
  }

  const fitChildren = (prefix: string, innerDepth: number): FittedState[] | undefined => {
    const innerMin = allowsSiblings && !isParallel ? depthMin : depthMin + 2;
    const inner = { depth: innerDepth, depthMin: innerMin, allowsSiblings: !isParallel };
    const all = states.map((child) => fitState(child, { ...inner, key: prefix + child.key }, plainIds));
    return all.every((one) => one !== undefined) ? all : undefined;
  };
  const activeIn = (children: readonly FittedState[], value: unknown) => {
    const values: Config = typeof value === 'string' ? { [value]: undefined } : Object(value);
    return states.flatMap((child, index) =>
      Object.hasOwn(values, child.key) ? [children[index]!.activeOf(values[child.key])] : [],
    );
  };
  const first = states.findIndex(({ id }) => id === state.initial);

  const nested = fitChildren('', depth + 2);
  if (nested !== undefined) {
    const inner = Object.fromEntries(nested.flatMap(({ entries }) => entries));
    return {
      entries: [[key, { ...config, ...(first >= 0 && { initial: nested[first]!.initial }), states: inner }]],
      initial: key,
      isFlattened: nested.some(({ isFlattened }) => isFlattened),
      activeOf(value) {
        const active = activeIn(nested, value);
        if (isParallel)
          return { key, value: Object.fromEntries(active.map((region) => [region.key, region.value ?? {}])) };
        const [child] = active;
        return { key, value: child?.value === undefined ? child?.key : { [child.key]: child.value } };
      },
    };
  }
  if (isParallel) {
    if (depth > depthMin) return undefined;
    // As a last resort the regions become ordinary states, and only the first appears active.
    const { id } = states.find(({ type }) => type !== 'history') ?? states[0]!;
    const compound = fitState({ ...state, type: 'compound', initial: id }, place, plainIds);
    return compound && { ...compound, isFlattened: true };
  }
  const siblings = allowsSiblings ? fitChildren(`${key}/`, depth) : undefined;
  if (siblings === undefined) return undefined;
  return {
    entries: [[key, config], ...siblings.flatMap(({ entries }) => entries)],
    initial: siblings[first]?.initial ?? key,
    isFlattened: true,
    activeOf: (value) => activeIn(siblings, value)[0] ?? { key },
  };
}

/** Returns the most detailed config of a state, without its child states, that fits at a depth. */
function fittedOwnConfigOf(
  state: ChartState,
  depth: number,
  plainIds: ReadonlySet<string>,
): Config | undefined {
  const joined = withJoinedActions(state);
  const shortened = [state, joined, withoutReenter(joined)].map((one) =>
    shorthandOf(ownConfigOf(one, plainIds)),
  );
  return [ownConfigOf(state, plainIds), ...shortened].find((form) => depth + depthOf(form) - 1 <= DEPTH_MAX);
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
  const { id, type, entry, exit, invoke, transitions, description, history, defaultTarget } = state;
  const of = (trigger: ChartTransition['trigger']) => transitions.filter((one) => one.trigger === trigger);
  const always = of('always');
  const after = of('after');
  const on = [...of('event'), ...of('done'), ...of('error')];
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
    ...(history === 'deep' && { history }),
    ...(defaultTarget !== undefined && { target: defaultTarget.map(targetOf) }),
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
