import {
  type AnyStateMachine,
  assign,
  cancel,
  createMachine,
  emit,
  enqueueActions,
  fromPromise,
  fromTransition,
  log,
  not,
  sendParent,
  setup,
  spawnChild,
  stateIn,
  stopChild,
} from 'xstate';
import fc from '../../../fast-check.ts';
import { note, type Specimen, sleep } from './side-by-side.ts';

const EVENTS = ['e0', 'e1', 'e2', 'e3'];
const DELAYS_MS = [0, 1, 10, 50];
/** Limits the self-triggered transitions over a machine's lifetime, so that no machine loops forever. */
const FUEL = 40;

/**
 * Random machines are described as plain data that fast-check can shrink. A number selects an option, modulo
 * the number of options.
 */
interface Step {
  readonly kind: (typeof STEP_KINDS)[number];
  readonly which: number;
}
interface Transition {
  readonly event: number;
  readonly targets: readonly number[];
  readonly guard: 'none' | 'odd' | 'elsewhere' | 'notElsewhere';
  readonly steps: readonly Step[];
  readonly reenter: boolean;
  /** Replaces `targets` with the history of the source's parent (1) or grandparent (2), if that has one. */
  readonly historyLevel?: number;
}
interface Node {
  readonly kind: 'atomic' | 'final' | 'compound' | 'parallel';
  readonly nodes: readonly Node[];
  readonly on: readonly Transition[];
  readonly after: readonly Transition[];
  readonly always: readonly Transition[];
  readonly onDone: readonly Transition[];
  readonly entry: readonly Step[];
  readonly exit: readonly Step[];
  readonly child: 'none' | 'machine' | 'reducer' | 'promise';
  readonly history: 'none' | 'shallow' | 'deep';
  /** Selects the descendant that is the default target of the history state. */
  readonly historyTarget?: number | undefined;
}

const STEP_KINDS = [
  'count',
  'say',
  'raise',
  'raiseLater',
  'cancel',
  'emit',
  'log',
  'spawn',
  'stop',
  'tell',
  'enqueue',
] as const;

const steps = fc.array(fc.record({ kind: fc.constantFrom(...STEP_KINDS), which: fc.nat(7) }), {
  maxLength: 2,
});
const transitionArbitrary: fc.Arbitrary<Transition> = fc.record({
  event: fc.nat(3),
  targets: fc.array(fc.nat(40), { maxLength: 1 }),
  guard: fc.constantFrom('none', 'none', 'odd', 'elsewhere', 'notElsewhere'),
  steps,
  reenter: fc.boolean(),
});
const transitions = (maxLength: number) => fc.array(transitionArbitrary, { maxLength });

const { node } = fc.letrec<{ node: Node }>((tie) => ({
  node: fc.record({
    kind: fc.constantFrom('atomic', 'atomic', 'final', 'compound', 'compound', 'parallel'),
    nodes: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      fc.constant([]),
      fc.array(tie('node'), { minLength: 1, maxLength: 3 }),
    ),
    on: transitions(3),
    after: transitions(1),
    always: transitions(1),
    onDone: transitions(1),
    entry: steps,
    exit: steps,
    child: fc.constantFrom('none', 'none', 'none', 'machine', 'reducer', 'promise'),
    history: fc.constantFrom('none', 'shallow', 'deep'),
  }),
}));

/**
 * Generates the states of a random machine, including nested and parallel states, children, delays and
 * history.
 */
export const randomStates: fc.Arbitrary<readonly Node[]> = fc.array(node, { minLength: 1, maxLength: 3 });

/** Generates states that are often parallel, and that often target the history of their own ancestors. */
export const randomHistories: fc.Arbitrary<readonly Node[]> = randomStates.map((nodes) =>
  nodes.map(withHistory),
);

function withHistory(node: Node): Node {
  const { kind, nodes, history, on, after } = node;
  return {
    ...node,
    kind: nodes.length === 0 || kind === 'compound' ? kind : 'parallel',
    history: history === 'none' ? 'shallow' : history,
    historyTarget: after[0]?.targets[0],
    nodes: nodes.map(withHistory),
    on: on.map((item) => ({ ...item, historyLevel: (item.targets[0] ?? 0) % 3 })),
  };
}

/** Builds a machine from the generated states, together with the events to send to it. */
export function specimenOf(nodes: readonly Node[]): Specimen {
  return { machine: machineOf(nodes), events: EVENTS.map((type) => ({ type })), takesTime: true };
}

const child = createMachine({
  context: { received: 0 },
  initial: 'a',
  states: {
    a: { on: { e1: 'b' }, after: { 50: 'b' } },
    b: { entry: sendParent({ type: 'e2' }), on: { e2: 'c' } },
    c: { type: 'final' },
  },
  on: { '*': { actions: assign({ received: ({ context }) => context.received + 1 }) } },
});

const base = setup({
  actors: {
    machine: child,
    reducer: fromTransition((count: number) => count + 1, 0),
    promise: fromPromise(async () => {
      await sleep(15);
      return 1;
    }),
  },
});

const hasFuel = ({ context }: { context: { fuel: number } }) => context.fuel > 0;
const burn = assign({ fuel: ({ context }) => context.fuel - 1 });

function machineOf(nodes: readonly Node[]): AnyStateMachine {
  const targetIds: string[] = [];
  const root: Node = {
    kind: 'compound',
    nodes,
    on: [],
    after: [],
    always: [],
    onDone: [],
    entry: [],
    exit: [],
    child: 'none',
    history: 'none',
  };
  collectTargets(root, 's', targetIds);
  return base.createMachine({
    context: { count: 0, fuel: FUEL },
    options: { maxIterations: 500 },
    ...(stateOf(root, 's', targetIds) as object),
  });
}

/** Assigns an id to each state, and collects the ids that can be transition targets. */
function collectTargets({ nodes, history, kind }: Node, id: string, targetIds: string[]): void {
  if (id !== 's') targetIds.push(id);
  if (!isNested(kind, nodes)) return;
  if (history !== 'none') targetIds.push(`${id}last`);
  for (const [index, node] of nodes.entries()) collectTargets(node, `${id}${index}`, targetIds);
}

function isNested(kind: Node['kind'], nodes: readonly Node[]): boolean {
  return (kind === 'compound' || kind === 'parallel') && nodes.length > 0;
}

function stateOf(node: Node, id: string, targetIds: readonly string[]): object {
  const { kind, nodes, on, after, always, onDone, entry, exit, child, history } = node;
  if (kind === 'final') return { id, type: 'final', entry: entry.map(actionOf) };
  const transition = (item: Transition) => transitionOf(item, id, targetIds);
  const fuelledTransition = (item: Transition) => ({
    ...transition(item),
    guard: hasFuel,
    actions: [burn, ...item.steps.map(actionOf)],
  });
  const common = {
    id,
    entry: entry.map(actionOf),
    exit: exit.map(actionOf),
    on: Object.fromEntries(
      EVENTS.map((type, event) => [type, on.filter((item) => item.event === event).map(transition)]),
    ),
    after: Object.fromEntries(after.map((item) => [DELAYS_MS[item.event], fuelledTransition(item)])),
    always: always.map(fuelledTransition),
    ...(child === 'none'
      ? {}
      : { invoke: { src: child, ...(onDone[0] && { onDone: fuelledTransition(onDone[0]) }) } }),
  };
  if (!isNested(kind, nodes)) return common;
  return {
    ...common,
    ...(kind === 'parallel' ? { type: 'parallel' } : { initial: 'n0' }),
    states: {
      ...Object.fromEntries(
        nodes.map((item, index) => [`n${index}`, stateOf(item, `${id}${index}`, targetIds)]),
      ),
      ...(history === 'none' ? {} : { last: historyOf(node, id, targetIds) }),
    },
    ...(onDone[0] && { onDone: fuelledTransition(onDone[0]) }),
  };
}

function historyOf({ history, historyTarget }: Node, parentId: string, targetIds: readonly string[]): object {
  const state = { type: 'history', history, id: `${parentId}last` };
  if (historyTarget === undefined) return state;
  const descendants = targetIds.filter((id) => new RegExp(`^${parentId}\\d+$`).test(id));
  return { ...state, target: `#${descendants[historyTarget % descendants.length]}` };
}

function transitionOf(item: Transition, sourceId: string, targetIds: readonly string[]): object {
  const { targets, guard, steps, reenter, historyLevel } = item;
  const historyId = historyLevel ? `${sourceId.slice(0, -historyLevel)}last` : '';
  const [target] = targetIds.includes(historyId)
    ? [`#${historyId}`]
    : targets.map((which) => `#${targetIds[which % targetIds.length]}`);
  const elsewhere = `#${targetIds[(targets[0] ?? 7) % targetIds.length]}`;
  const guards = {
    none: undefined,
    odd: ({ context }: { context: { count: number } }) => context.count % 2 === 1,
    elsewhere: stateIn(elsewhere),
    notElsewhere: not(stateIn(elsewhere)),
  };
  return { target, guard: guards[guard], reenter, actions: steps.map(actionOf) };
}

function actionOf({ kind, which }: Step): unknown {
  const type = EVENTS[which % EVENTS.length]!;
  const delay = DELAYS_MS[which % DELAYS_MS.length]!;
  const name = `child ${which % 2}`;
  switch (kind) {
    case 'count':
      return assign({ count: ({ context }) => context.count + which });
    case 'say':
      return ({ self, event, context }: never) =>
        note(self, `${which} ${(event as { type: string }).type} ${(context as { count: number }).count}`);
    case 'raise':
      return enqueueActions(({ enqueue, check }) => {
        if (!check(hasFuel as never)) return;
        enqueue(burn as never);
        enqueue.raise({ type });
      });
    case 'raiseLater':
      return enqueueActions(({ enqueue, check }) => {
        if (!check(hasFuel as never)) return;
        enqueue(burn as never);
        enqueue.raise({ type }, { delay, id: name });
      });
    case 'cancel':
      return cancel(name);
    case 'emit':
      return emit({ type });
    case 'log':
      return log(({ context }) => context.count, String(which));
    case 'spawn':
      // Stop the previous child first, because XState loses track of a child when another is spawned with its
      // id.
      return enqueueActions(({ enqueue }) => {
        enqueue.stopChild(name);
        enqueue(spawnChild((which > 3 ? 'machine' : 'reducer') as never, { id: name } as never) as never);
      });
    case 'stop':
      return stopChild(name);
    case 'tell':
      return enqueueActions(({ enqueue, check }) => {
        if (!check(hasFuel as never)) return;
        enqueue(burn as never);
        enqueue(({ self }) => self.getSnapshot().children[name]?.send({ type }));
      });
    case 'enqueue':
      return enqueueActions(({ enqueue, context }) => {
        enqueue.assign({ count: context.count + 1 });
        enqueue.emit({ type: `count ${context.count}` });
      });
  }
}
