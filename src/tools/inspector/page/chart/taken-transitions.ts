import type { Chart, ChartState, ChartTransition } from '../../../../../actors/core/inspection/chart.ts';
import type { Arrow, Drawing } from '../../drawing/geometry.ts';

/*
 * A trace records the event that an actor processed and its states before and after, but not its transitions.
 * This module infers them by searching the chart for the shortest sequence between the two states.
 */

/** The maximum number of transitions searched for one event. */
const STEPS_MAX = 6;

export interface TakenTransition {
  readonly source: string;
  readonly transition: ChartTransition;
}

/** Maps the id of each state to its path from the root, including the state itself. */
export type StatePaths = ReadonlyMap<string, readonly ChartState[]>;

export function statePathsOf(chart: Chart): StatePaths {
  const statePaths = new Map<string, readonly ChartState[]>();
  const visit = (state: ChartState, ancestors: readonly ChartState[]) => {
    const path = [...ancestors, state];
    statePaths.set(state.id, path);
    for (const inner of state.states) visit(inner, path);
  };
  visit(chart, []);
  return statePaths;
}

/** Returns the active states for a state value, outermost first. */
export function activeStates(chart: Chart, value: unknown): ChartState[] {
  const active: ChartState[] = [];
  const enter = (state: ChartState, inner: unknown) => {
    active.push(state);
    if (typeof inner === 'string') {
      const next = state.states.find(({ key }) => key === inner);
      if (next !== undefined) enter(next, undefined);
    } else if (typeof inner === 'object' && inner !== null) {
      for (const [key, within] of Object.entries(inner)) {
        const next = state.states.find((one) => one.key === key);
        if (next !== undefined) enter(next, within);
      }
    }
  };
  enter(chart, value);
  return active;
}

/**
 * Returns the transitions that an actor took for an event, in order, or an empty array if they cannot be
 * inferred. `before` is null if the actor has just started.
 */
export function takenTransitions(
  chart: Chart,
  statePaths: StatePaths,
  { on, before, after }: { readonly on: string; readonly before: unknown; readonly after: unknown },
): TakenTransition[] {
  const idsOf = (value: unknown) => new Set(activeStates(chart, value).map(({ id }) => id));
  return transitionsBetween(chart, statePaths, {
    event: on,
    from: before === null ? new Set() : idsOf(before),
    to: idsOf(after),
  });
}

/**
 * Like {@link transitionsBetween}, but falls back to any transition between two different states. An event
 * for a child, such as the result of `withRetry`, reaches the parent under another type.
 */
export function likelyTransitions(
  chart: Chart,
  statePaths: StatePaths,
  step: { readonly event: string; readonly from: ReadonlySet<string>; readonly to: ReadonlySet<string> },
): TakenTransition[] {
  const hasMoved = [...step.to].some((id) => !step.from.has(id));
  for (const event of hasMoved ? [step.event, '', undefined] : [step.event]) {
    const taken = transitionsBetween(chart, statePaths, { ...step, event });
    if (taken.length > 0) return taken;
  }
  return [];
}

/**
 * Like {@link takenTransitions}, for sets of state ids. `from` is empty if the actor has just started. An
 * undefined `event` matches any event.
 */
export function transitionsBetween(
  chart: Chart,
  statePaths: StatePaths,
  {
    event: on,
    from,
    to,
  }: {
    readonly event: string | undefined;
    readonly from: ReadonlySet<string>;
    readonly to: ReadonlySet<string>;
  },
): TakenTransition[] {
  const statesOf = (ids: ReadonlySet<string>) => [
    ...new Set([...ids].flatMap((id) => statePaths.get(id) ?? [])),
  ];
  const goal = keyOf(statesOf(to));
  let candidates: { readonly active: readonly ChartState[]; readonly taken: readonly TakenTransition[] }[] = [
    { active: from.size === 0 ? entered(chart) : statesOf(from), taken: [] },
  ];
  const matchesEvent = (transition: ChartTransition) => on === undefined || isOn(transition, on);
  const seen = new Set<string>();
  for (let step = from.size === 0 ? 1 : 0; step < STEPS_MAX; step++) {
    const next: typeof candidates = [];
    const isDue = step === 0 ? matchesEvent : isEventless;
    for (const { active, taken } of candidates) {
      for (const { state, transition, target } of transitionsFrom(active, isDue)) {
        const then = follow(active, statePaths, state, target, transition.reenter === true);
        const path = [...taken, { source: state.id, transition }];
        const key = keyOf(then);
        if (key === goal) return path;
        if (!seen.has(key)) next.push({ active: then, taken: path });
        seen.add(key);
      }
    }
    // The event may have changed only the context, and thereby enabled an eventless transition.
    candidates = step === 0 ? [...next, ...candidates] : next;
  }
  return [];
}

/** Yields the due transitions of the active states that have a target, from the innermost state outwards. */
function* transitionsFrom(
  active: readonly ChartState[],
  isDue: (transition: ChartTransition) => boolean,
): Iterable<{ state: ChartState; transition: ChartTransition; target: string }> {
  for (const state of active.toReversed()) {
    for (const transition of state.transitions) {
      const [target] = transition.target ?? [];
      if (target !== undefined && isDue(transition)) yield { state, transition, target };
    }
  }
}

function isEventless({ trigger }: ChartTransition): boolean {
  return trigger === 'always';
}

/** Returns the arrows that represent a transition. A transition with several targets can have several. */
export function arrowsOf({ arrows }: Drawing, { source, transition }: TakenTransition): Arrow[] {
  return arrows.filter(({ transitions }) =>
    transitions.some((one) => one.source === source && one.transition === transition),
  );
}

/**
 * Returns whether a transition matches an event type. `type` is empty for unnamed events, such as timers and
 * invocation results.
 */
function isOn({ on: descriptor, trigger }: ChartTransition, type: string): boolean {
  if (type === '') return trigger !== 'always' && trigger !== 'event';
  if (descriptor === type || descriptor === '*') return true;
  return descriptor.endsWith('.*') && type.startsWith(descriptor.slice(0, -1));
}

/** Returns the states that are active after a transition. */
function follow(
  active: readonly ChartState[],
  statePaths: StatePaths,
  source: ChartState,
  targetId: string,
  reenter: boolean,
): ChartState[] {
  const target = statePaths.get(targetId)!;
  const from = statePaths.get(source.id)!;
  let depth = 0;
  while (depth < from.length && from[depth] === target[depth]) depth++;
  // The source state is exited unless the transition targets one of its descendants without re-entering.
  const isWithin = depth === from.length && depth < target.length && !reenter;
  const kept = isWithin ? depth : Math.min(depth, from.length - 1, target.length - 1);
  const domain = target[kept - 1] ?? target[0]!;
  const outside = active.filter((state) => !statePaths.get(state.id)!.includes(domain));
  return [...outside, ...entered(domain, target.slice(kept))];
}

/** Returns a state and the descendants entered with it, following `path` and then the initial states. */
function entered(state: ChartState, path: readonly ChartState[] = []): ChartState[] {
  const [next, ...rest] = path;
  if (state.type === 'parallel')
    return [state, ...state.states.flatMap((region) => entered(region, region === next ? rest : []))];
  const inner = next ?? state.states.find(({ id }) => id === state.initial);
  return inner === undefined ? [state] : [state, ...entered(inner, rest)];
}

function keyOf(active: readonly ChartState[]): string {
  return active
    .map(({ id }) => id)
    .sort()
    .join(' ');
}
