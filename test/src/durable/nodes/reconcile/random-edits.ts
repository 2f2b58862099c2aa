import { type AnyActorLogic, type AnyStateMachine, createMachine, setup } from 'xstate';
import type { Random } from '../../../../../actors/core/world.ts';
import { one } from '../side-by-side.ts';
import { type DeployedActor, type Module, withSource } from './deployed-actor.ts';

/*
 * A design describes a machine as plain data. Each state, delay and invocation has a `uid` that edits preserve
 * and that the machine reveals only through its actions, so a test knows what became of each.
 */
export interface Delay {
  readonly uid: string;
  ms: number;
  form: 'number' | 'named' | 'computed';
  /** Part of the source text of the action. */
  revision: number;
}

export interface Invocation {
  readonly uid: string;
  form: 'named' | 'inline' | 'id';
  /** Whether a child machine runs the promise. */
  readonly isNested: boolean;
  /** Whether the invocation runs the logic `shared`, and so differs from others only in its input and handler. */
  readonly isShared: boolean;
  /** Whether the handler is a named action. */
  readonly hasNamedHandler: boolean;
  /** Part of the source text of the logic. */
  revision: number;
  name: string;
}

export interface State {
  readonly uid: string;
  key: string;
  readonly isParallel: boolean;
  hasHistory: boolean;
  states: State[];
  delays: Delay[];
  invocations: Invocation[];
}

export interface Design {
  id: string;
  version: string;
  readonly root: State;
  /** A minifier changes the text of every function, and a compiler changes its property names too. */
  build: 'source' | 'minified' | 'compiled';
  /** Whether the machine runs as a child of the actor. */
  readonly isChild: boolean;
  /** The new keys of renamed states, by previous key. The module's migration applies them. */
  readonly renamed: Record<string, string>;
}

export interface Observer {
  entered(uid: string): void;
  exited(uid: string): void;
  fired(uid: string): void;
  received(uid: string, output: unknown): void;
}

export function statesIn(state: State): State[] {
  return [state, ...state.states.flatMap(statesIn)];
}

/** Generates designs and edits them. */
export class Designer {
  readonly #random: Random;
  #count = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  design(): Design {
    return {
      id: 'm',
      version: '1',
      build: 'source',
      root: this.#state(3),
      isChild: this.#random.next() < 0.3,
      renamed: {},
    };
  }

  /** Returns a copy with random edits. They prefer the given states, since edits of others have no effect. */
  edit(previous: Design, preferred: ReadonlySet<string>): { design: Design; edits: string[] } {
    const design = structuredClone(previous);
    if (this.#random.next() < 0.1) return { design: { ...design, build: 'compiled' }, edits: ['compile'] };
    const edits = this.#some(1, 4, () => {
      const all = statesIn(design.root);
      const state = one(
        this.#random.next() < 0.8 ? all.filter(({ uid }) => preferred.has(uid)) : all,
        this.#random,
      );
      const [name, apply] = one(
        Object.entries(this.#editsOf(design, state, preferred.has(state.uid))),
        this.#random,
      );
      apply();
      return `${name} ${state.uid}`;
    });
    if (this.#random.next() < 0.4) {
      design.build = 'minified';
      edits.push('minify');
    }
    return { design, edits };
  }

  #editsOf(design: Design, state: State, isActive: boolean): Record<string, () => unknown> {
    const random = this.#random;
    const { delays, invocations, states } = state;
    const insert = <Item>(items: Item[], item: Item) =>
      items.splice(random.integer(0, items.length), 0, item);
    const remove = (items: unknown[]) => items.splice(random.integer(0, items.length), 1);
    const change = <Item>(items: Item[], run: (item: Item) => unknown) =>
      items.length > 0 && run(one(items, random));
    const rename = (isMigrated: boolean) => {
      if (state === design.root || state.key !== state.uid) return;
      state.key = `${state.uid}x`;
      if (!isMigrated) return;
      design.renamed[state.uid] = state.key;
      design.version = '2';
    };
    const parent = statesIn(design.root).find((other) => other.states.includes(state));
    const moveUp = <Item>(items: Item[], target: Item[] | undefined) =>
      target !== undefined && isActive && items.length > 0 && insert(target, items.pop()!);
    const editDelay = (delay: Delay) => delay.revision++;
    const editLogic = (item: Invocation) => item.isNested || item.isShared || item.revision++;
    return {
      editDelay: () => change(delays, editDelay),
      editDelayAndDuration: () =>
        change(delays, (delay) => editDelay(Object.assign(delay, { ms: this.#ms() }))),
      moveDelay: () => moveUp(delays, parent?.delays),
      moveInvocation: () => moveUp(invocations, parent?.invocations),
      editAndMoveInvocation: () => {
        invocations.slice(-1).forEach(editLogic);
        moveUp(invocations, parent?.invocations);
      },
      addDelay: () => insert(delays, this.#delay()),
      removeDelay: () => remove(delays),
      changeDuration: () => change(delays, (delay) => Object.assign(delay, { ms: this.#ms() })),
      changeDelayForm: () => change(delays, (delay) => Object.assign(delay, { form: this.#delay().form })),
      addInvocation: () => insert(invocations, this.#invocation()),
      removeInvocation: () => remove(invocations),
      reorderInvocations: () => invocations.reverse(),
      editLogic: () => change(invocations, editLogic),
      renameLogic: () => change(invocations, (item) => Object.assign(item, { name: `${item.uid}x` })),
      changeInvocationForm: () =>
        change(invocations, (item) => Object.assign(item, { form: this.#invocation().form })),
      addState: () => insert(states, this.#state(1)),
      removeState: () => states.length > 1 && remove(states),
      rename: () => rename(false),
      renameAndMigrate: () => rename(true),
      renameMachine: () => Object.assign(design, { id: 'n' }),
      changeVersion: () => Object.assign(design, { version: '2' }),
    };
  }

  #state(depth: number): State {
    const uid = `s${++this.#count}`;
    const states =
      depth > 1 && this.#random.next() < 0.3 * depth ? this.#some(1, 3, () => this.#state(depth - 1)) : [];
    const isParallel = states.length > 0 && this.#random.next() < 0.35;
    return {
      uid,
      key: uid,
      isParallel,
      hasHistory: states.length > 0 && !isParallel && this.#random.next() < 0.5,
      states,
      delays: this.#some(0, 2, () => this.#delay()),
      invocations: this.#some(0, 2, () => this.#invocation()),
    };
  }

  #delay(): Delay {
    return {
      uid: `d${++this.#count}`,
      ms: this.#ms(),
      form: one(['number', 'named', 'computed'], this.#random),
      revision: 0,
    };
  }

  /** Durations are distinct, because they are keys in `after`. */
  #ms(): number {
    return this.#random.integer(0, 5) * 1000 + ++this.#count;
  }

  #invocation(): Invocation {
    const form = one(['named', 'inline', 'id'] as const, this.#random);
    const kind = this.#random.next();
    const hasNamedHandler = this.#random.next() < 0.5;
    const uid = `i${++this.#count}`;
    return { uid, name: uid, form, isNested: kind < 0.2, isShared: kind > 0.7, hasNamedHandler, revision: 0 };
  }

  #some<Item>(min: number, max: number, create: () => Item): Item[] {
    return Array.from({ length: this.#random.integer(min, max) }, create);
  }
}

/** Builds the module of a design. The event `uid` moves to that state, and `uid last` to its history state. */
export function moduleOf(design: Design, actor: DeployedActor, observer: Observer): Module {
  const actors: Record<string, AnyActorLogic> = {};
  const delays: Record<string, unknown> = {};
  const actions: Record<string, unknown> = {};
  const on: Record<string, string> = {};
  const sourceOf = (word: string) =>
    ({
      source: `(args) => use(args, '${word}')`,
      minified: `e=>t(e,"${word}")`,
      compiled: `e=>(0,lib.use)(e,"${word}")`,
    })[design.build];
  const built = (word: string, run: (args: never) => unknown) => withSource(run, sourceOf(word));
  const delayOf = ({ uid, ms, form, revision }: Delay) => {
    if (form !== 'number') delays[uid] = form === 'named' ? ms : built(String(ms), () => ms);
    return [
      form === 'number' ? ms : uid,
      { actions: built(`${uid}_${revision}`, () => observer.fired(uid)) },
    ];
  };
  const invocationOf = (invocation: Invocation) => {
    const { uid, form, isNested, isShared, hasNamedHandler, revision } = invocation;
    const name = isShared ? 'shared' : invocation.name;
    const promise = actor.promise(isShared ? name : uid, sourceOf(isShared ? name : `${uid}_${revision}`));
    const logic = isNested ? nested(uid, promise) : promise;
    if (form !== 'inline' || isShared) actors[name] = logic;
    actions[uid] = built(uid, ({ event }: { event: { output: unknown } }) =>
      observer.received(uid, event.output),
    );
    return {
      src: form === 'inline' ? logic : name,
      ...(form === 'id' && { id: uid }),
      input: built(uid, () => uid),
      onDone: { actions: hasNamedHandler ? uid : actions[uid] },
    };
  };
  const configOf = (state: State, path: string): object => {
    const { uid, states, isParallel, hasHistory } = state;
    if (path !== '') on[uid] = path;
    if (hasHistory && path !== '') on[`${uid} last`] = `${path}.last`;
    const substates = states.map((substate) => [substate.key, configOf(substate, `${path}.${substate.key}`)]);
    if (hasHistory) substates.push(['last', { type: 'history', history: 'deep' }]);
    return {
      entry: () => observer.entered(uid),
      exit: () => observer.exited(uid),
      after: Object.fromEntries(state.delays.map(delayOf)),
      invoke: state.invocations.map(invocationOf),
      ...(isParallel ? { type: 'parallel' } : states.length > 0 && { initial: states[0]!.key }),
      states: Object.fromEntries(substates),
    };
  };
  const config = { id: design.id, version: design.version, ...configOf(design.root, ''), on };
  const machine = setup({ actors, actions, delays } as never).createMachine(
    config as never,
  ) as unknown as AnyStateMachine;
  const migrate = (snapshot: { value: unknown }) => ({
    ...snapshot,
    value: JSON.parse(JSON.stringify(snapshot.value).replace(/s\d+x?/g, (key) => design.renamed[key] ?? key)),
  });
  if (!design.isChild) return { main: machine, migrations: { main: migrate } };
  const main = setup({ actors: { machine } }).createMachine({
    invoke: { id: 'child', src: 'machine' },
  } as never);
  return { main: main as unknown as AnyStateMachine, machine, migrations: { machine: migrate } };
}

function nested(name: string, src: AnyActorLogic): AnyActorLogic {
  return createMachine({
    id: name,
    initial: 'running',
    states: { running: { invoke: { src, onDone: 'done' } }, done: { type: 'final' } },
    output: name,
  });
}
