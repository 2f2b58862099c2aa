import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  enqueueActions,
  setup,
} from 'xstate';
import type { Random } from '../../../../../actors/core/world.ts';
import { rootOf } from '../../../../../actors/xstate/actors.ts';
import { isRepeatable, LEAF_KINDS, leafLogic, WRAPPERS, wrapped } from './child-logic.ts';
import type { OutsideWorld } from './outside-world.ts';

export const EVENTS = ['e0', 'e1', 'e2', 'e3'];
const STATES = ['a', 'b', 'c'];
const IDS = [undefined, undefined, 'first', 'second'];
const IDLE_KINDS = ['reducer', 'custom'] as const;
const IDLE_WRAPPERS = ['spread', 'counting'] as const;
const SYSTEM_IDS = ['left', 'right'];
/** No delay ends at the moment of an event, because those are whole seconds apart. */
const DELAYS_MS = [0, 1301, 2717];
/** Limits the actions over a machine's lifetime, so that no family sends events forever. */
const FUEL = 24;
/** A transition without actions needs no fuel, but can invoke a new child that causes the same transition again. */
const ENTRIES_MAX = 200;

/** A reference to a child, and what the machine has noted about the child when it saved the reference. */
interface Kept {
  readonly ref: AnyActorRef;
  readonly id: string;
  readonly sessionId: string;
}

interface Context {
  readonly label: string;
  readonly parent: AnyActorRef | undefined;
  readonly fuel: number;
  readonly entries: number;
  readonly kept: readonly (Kept | undefined)[];
  readonly snapshots: Readonly<Record<string, string>>;
}

interface Args {
  readonly context: Context;
  readonly event: AnyEventObject;
  readonly self: AnyActorRef;
  readonly system: AnyActorRef['system'];
}

type Enqueue = Parameters<Parameters<typeof enqueueActions>[0]>[0]['enqueue'];
type Action = (args: Args, enqueue: Enqueue) => void;

/** Replaces the ids that XState generates, which differ between any two runs. */
export function withoutGeneratedIds(text: string): string {
  return text.replace(/x:\d+([.-]\w*)*/g, 'x');
}

/** Describes what the parent of an actor can see of it. */
export function viewOf(actor: AnyActorRef | undefined): unknown {
  if (actor === undefined) return undefined;
  const snapshot = actor.getSnapshot();
  const { status, value, context, count, output, error, children = {} } = snapshot.inner ?? snapshot;
  const state = [
    status,
    value,
    context?.count ?? context?.fuel ?? count,
    snapshot.seen ?? 0,
    output,
    error?.message,
  ];
  return [actor.id, ...state, Object.keys(children)];
}

function fail(): never {
  throw new Error('a bug in a child');
}

function childrenOf(actor: AnyActorRef): AnyActorRef[] {
  return Object.values(actor.getSnapshot().children ?? {});
}

/** Generates machines whose children are of every kind of logic, and are created and stopped in every way. */
export class RandomFamily {
  readonly #random: Random;
  readonly #world: OutsideWorld;
  /** Whether no child runs code of its own. Only such a family is idle, and so evicted, between all its steps. */
  readonly #isIdle: boolean;

  constructor(random: Random, world: OutsideWorld) {
    this.#random = random;
    this.#world = world;
    // The first numbers of the generator are almost the same for all small seeds.
    for (let draws = 0; draws < 20; draws++) random.next();
    this.#isIdle = this.#chance(0.4);
  }

  /** @param depth The number of generations below the machine. A machine of depth 0 keeps no references. */
  machine(depth: number, isRoot = false): AnyStateMachine {
    const actors = Object.fromEntries(
      Array.from({ length: depth === 0 ? 0 : 3 }, (_, index) => [`logic${index}`, this.#logic(depth - 1)]),
    );
    const targets = isRoot ? STATES : [...STATES, 'end'];
    const transition = () => ({
      guard: ({ context }: Args) => context.fuel > 0 && context.entries < ENTRIES_MAX,
      target: this.#chance(0.4) ? this.#one(targets) : undefined,
      reenter: true,
      actions: [this.#observe, ...this.#actions(actors, 4)],
    });
    const state = () => ({
      entry: [assign({ entries: ({ context }) => context.entries + 1 }), ...this.#actions(actors, 1)],
      invoke: depth > 0 && this.#chance(0.6) ? this.#invocation(actors) : [],
      after: this.#chance(0.3) ? { [this.#one(DELAYS_MS.slice(1))]: transition() } : {},
      on: Object.fromEntries(EVENTS.map((type) => [type, transition()])),
    });
    return setup({ actors }).createMachine({
      context: ({ input }: { input: Pick<Context, 'label' | 'parent'> }): Context => ({
        label: input.label,
        parent: depth > 0 ? input.parent : undefined,
        fuel: isRoot ? 3 * FUEL : FUEL,
        entries: 0,
        kept: [],
        snapshots: {},
      }),
      initial: 'a',
      states: { ...Object.fromEntries(STATES.map((name) => [name, state()])), end: { type: 'final' } },
      on: {
        chunk: { actions: ({ event }: Args) => this.#world.chunks.push([event.label, event.run]) },
        '*': { actions: enqueueActions((args) => this.#observeOther(args as never, args.enqueue as never)) },
      },
      output: ({ context }: Args) => context.label,
    } as never) as never;
  }

  #logic(depth: number): AnyActorLogic {
    const wrapper = this.#chance(0.6) ? 'none' : this.#one(this.#isIdle ? IDLE_WRAPPERS : WRAPPERS);
    if (this.#chance(0.4)) return wrapped(wrapper, this.machine(wrapper === 'boxing' ? 0 : depth));
    const kind = this.#one(this.#isIdle ? IDLE_KINDS : LEAF_KINDS);
    // `withRetry` is itself a wrapper. Logic that starts from the beginning after a restart keeps no count.
    const isUnsuitable =
      kind === 'retried' || (wrapper === 'counting' && kind !== 'reducer' && kind !== 'custom');
    return wrapped(isUnsuitable ? 'none' : wrapper, leafLogic(kind, this.#world));
  }

  #invocation(actors: Record<string, AnyActorLogic>): object {
    const name = this.#one(Object.keys(actors));
    return {
      src: this.#chance(0.7) ? name : actors[name],
      id: this.#one(IDS),
      input: ({ context, self }: Args) => ({ label: `${context.label}/i${context.entries}`, parent: self }),
      ...(this.#chance(0.3) && { onSnapshot: { guard: () => false } }),
    };
  }

  #actions(actors: Record<string, AnyActorLogic>, countMax: number): unknown[] {
    return Array.from({ length: this.#random.integer(0, countMax) }, () => {
      const action = this.#action(actors);
      return enqueueActions(({ enqueue, ...args }) => {
        if (args.context.fuel <= 0) return;
        enqueue.assign({ fuel: args.context.fuel - 1 });
        action(args as never, enqueue as never);
      });
    });
  }

  #action(actors: Record<string, AnyActorLogic>): Action {
    const world = this.#world;
    const event = { type: this.#one(EVENTS) };
    const slot = this.#random.integer(0, 1);
    const id = this.#one(IDS);
    const timer = { delay: this.#one(DELAYS_MS), id: this.#one([undefined, 'timer']) };
    const systemId = this.#one([undefined, ...SYSTEM_IDS]);
    const syncSnapshot = this.#chance(0.2);
    const names = Object.keys(actors);
    const name = this.#one(names);
    const src = this.#chance(0.7) ? name : actors[name];
    // A machine cannot read its own snapshot while it initializes.
    const listed = ({ self, event }: Args): AnyActorRef | undefined =>
      event.type === 'xstate.init' ? undefined : childrenOf(self).at(-slot);
    const targetOf = this.#one<(args: Args) => AnyActorRef | undefined>([
      ({ context }) => context.kept[slot]?.ref,
      ({ context }) => context.kept[slot]?.ref,
      listed,
      ({ system }) => system.get(SYSTEM_IDS[slot]!),
      ({ self, context }) => context.parent ?? self._parent,
      ({ self }) => self,
    ]);
    const optionsOf = ({ context, self, system }: Args) => ({
      id,
      systemId: systemId !== undefined && system.get(systemId) === undefined ? systemId : undefined,
      syncSnapshot,
      input: { label: `${context.label}/s${context.fuel}`, parent: self },
    });
    const keep = ({ kept }: Context, ref: AnyActorRef) => ({
      kept: Object.assign([kept[0], kept[1]], { [slot]: { ref, id: ref.id, sessionId: ref.sessionId } }),
    });
    const withTarget =
      (act: (target: AnyActorRef, args: Args, enqueue: Enqueue) => void): Action =>
      (args, enqueue) => {
        const target = targetOf(args);
        if (target !== undefined) act(target, args, enqueue);
      };
    const sends: Action[] = [
      withTarget((target, _, enqueue) => enqueue.sendTo(target, event)),
      withTarget((target, _, enqueue) => enqueue.sendTo(target, event, timer as never)),
      withTarget((target, { context, self, system }, enqueue) => {
        const afterAwait = () => {
          const views = [rootOf(self), ...SYSTEM_IDS.map((id) => system.get(id))].map(viewOf);
          world.trace.push(withoutGeneratedIds(JSON.stringify(views)));
          target.send(event);
        };
        enqueue(() => world.waiting.set(`action ${context.label} ${context.fuel}`, afterAwait));
      }),
      (_, enqueue) => enqueue.cancel('timer'),
    ];
    if (this.#chance(0.02))
      return ({ self }, enqueue) =>
        self._parent && enqueue(slot === 0 ? fail : (assign(fail as never) as never));
    if (names.length === 0) return this.#one(sends);
    const spawn: Action = (args, enqueue) =>
      enqueue.assign(({ spawn }) => keep(args.context, spawn(src as never, optionsOf(args) as never)));
    const spawnChild: Action = (args, enqueue) => enqueue.spawnChild(src as never, optionsOf(args) as never);
    return this.#one<Action>([
      ...sends,
      ...sends.slice(0, 3),
      ({ context }, enqueue) =>
        enqueue.raise({ ...event, kept: context.kept[slot] } as never, timer as never),
      ({ context, event }, enqueue) => event.kept && enqueue.assign({ kept: [event.kept, context.kept[0]] }),
      spawn,
      spawn,
      spawnChild,
      spawnChild,
      ({ context }, enqueue) => enqueue.stopChild(context.kept[slot]?.ref as never),
      (_, enqueue) => enqueue.stopChild(String(id)),
      (args, enqueue) => {
        const child = listed(args);
        if (child !== undefined) enqueue.assign(keep(args.context, child));
      },
    ]);
  }

  /** Records everything by which a machine could tell that it was evicted or restarted. */
  readonly #observe = ({ context, event, self, system }: Args): void => {
    const kept = context.kept.map(
      (child) =>
        child && [
          viewOf(child.ref),
          child.ref.id === child.id && child.ref.sessionId === child.sessionId,
          child.id === event.actorId,
          self.getSnapshot().children[child.id] === child.ref,
        ],
    );
    const children = childrenOf(self).map(viewOf);
    const registered = SYSTEM_IDS.map((id) => viewOf(system.get(id)));
    const seen = [event.type, event.output, kept, children, registered, viewOf(context.parent)];
    this.#world.trace.push(withoutGeneratedIds(`${context.label} ${JSON.stringify(seen)}`));
  };

  /** Records an outcome, or the snapshot of a child if that has changed. */
  #observeOther({ context, event }: Args, enqueue: Enqueue): void {
    if (isRepeatable(event)) {
      const snapshot = JSON.stringify([event.snapshot.value, event.snapshot.context?.count]);
      // Two running children can have the same id.
      const child = `${event.type} ${event.snapshot.context?.label}`;
      if (context.snapshots[child] === snapshot) return;
      enqueue.assign({ snapshots: { ...context.snapshots, [child]: snapshot } });
    }
    enqueue(this.#observe as never);
  }

  #one<Value>(values: readonly Value[]): Value {
    return values[this.#random.integer(0, Math.max(0, values.length - 1))]!;
  }

  #chance(probability: number): boolean {
    return this.#random.next() < probability;
  }
}
