import type { AnyMachineSnapshot, EventObject } from 'xstate';
import {
  BadOptionError,
  NodeRefusesError,
  RoleFailedError,
  RoleUnsupportedError,
} from '../support/errors.ts';
import { isObject } from '../support/realms.ts';
import { type Address, addressOf, roleOf } from './address.ts';
import type { Effect } from './effects.ts';
import { ActorReports } from './inspection/actor-reports.ts';
import { type ActionSink, Interpreter } from './interpreter.ts';
import type { Program } from './program.ts';
import type { RoleSelf, SelfOwner } from './role-self.ts';
import { checkRole } from './role-support.ts';
import { type OwnTimers, type Timer, Timers } from './timers.ts';
import type { World } from './world.ts';

interface Actor {
  readonly address: Address;
  readonly role: string;
  readonly parent: Address | undefined;
  input: unknown;
  readonly self: RoleSelf;
  readonly timers: OwnTimers;
  readonly children: Set<Actor>;
  snapshot: AnyMachineSnapshot | undefined;
}

/**
 * An effect that the node executes. Spawning, stopping and timers are handled by {@link NodeActors} itself.
 */
export type OutwardEffect = Exclude<Effect, { readonly effect: 'spawn' | 'stop' }>;

/** Receives the effects and outputs of a node's actors. */
export interface ActorsListener {
  carryOut(actor: Address, effect: OutwardEffect): void;
  /** Called when an actor reaches a final state. The listener must pass the output to the parent. */
  done(actor: Address, parent: Address, output: unknown): void;
  /** Called when an event is posted between macrosteps. The listener must call `deliverPosted` in a new turn. */
  posted(): void;
}

/** The actors of one node and their timers. Events are processed one at a time. */
export class NodeActors {
  readonly #node: string;
  readonly #world: World;
  readonly #listener: ActorsListener;
  readonly #reports: ActorReports;
  readonly #interpreter = new Interpreter();
  readonly #timers = new Timers();
  readonly #actors = new Map<Address, Actor>();
  /** See {@link finished}. */
  readonly #finished = new Map<Address, AnyMachineSnapshot>();
  /** Children spawned by the current macrostep. They start after the macrostep completes. */
  readonly #spawned: Actor[] = [];
  /** The events that actors have sent through `self`. */
  readonly #posted: { readonly self: RoleSelf; readonly event: EventObject }[] = [];
  readonly #owner: SelfOwner = {
    snapshotOf: (self) => this.#actorOf(self)?.snapshot,
    post: (self, event) => {
      if (this.#actorOf(self) === undefined) return;
      this.#posted.push({ self, event });
      if (!this.#isStepping) this.#listener.posted();
    },
  };
  #isStepping = false;
  #program: Program | undefined;

  constructor(node: string, world: World, listener: ActorsListener) {
    this.#node = node;
    this.#world = world;
    this.#listener = listener;
    this.#reports = new ActorReports(node, world);
  }

  /**
   * Creates the program's initial actors without starting them.
   * @throws RoleUnsupportedError if a role uses a feature of XState that a node cannot run.
   * @throws BadOptionError if the program lacks `roles` or `start`.
   */
  load(program: Program): void {
    if (!isObject(program?.roles))
      throw new BadOptionError('program().roles', program?.roles, 'an object with a machine for each role');
    if (!Array.isArray(program.start as unknown))
      throw new BadOptionError('program().start', program.start, 'an array of { role, input }');
    for (const [role, machine] of Object.entries(program.roles))
      if (machine !== undefined) checkRole(role, machine);
    this.#program = program;
    for (const { role, input } of program.start)
      this.#create(addressOf(this.#node, role), role, undefined, input);
  }

  /**
   * Starts the initial actors.
   * @throws RoleFailedError if a role cannot start.
   */
  begin(): void {
    for (const actor of [...this.#actors.values()]) this.#start(actor);
    this.deliverPosted();
  }

  /** All actors, in creation order. */
  get all(): readonly Actor[] {
    return [...this.#actors.values()];
  }

  /** The actors that `World.keepsDone` has kept, until their address is reused. Sorted, so that equal sets look equal. */
  get finished(): { readonly address: Address; readonly snapshot: AnyMachineSnapshot }[] {
    return [...this.#finished.keys()]
      .sort()
      .map((address) => ({ address, snapshot: this.#finished.get(address)! }));
  }

  /** The timers of all actors, in the order in which they were started. */
  get timers(): readonly Timer[] {
    return this.#timers.all;
  }

  get nextDueMs(): number {
    return this.#timers.nextDueMs;
  }

  /** The latest finite deadline of all timers so far. */
  get lastDueMs(): number {
    return this.#timers.lastDueMs;
  }

  /** The number of timers started so far. */
  get timersStarted(): number {
    return this.#timers.started;
  }

  /**
   * Removes and returns the most overdue of the first `started` timers, or undefined if none of them is due.
   */
  takeDue(nowMs: number, started: number, dueMsOf?: (timer: Timer) => number): Timer | undefined {
    const timer = this.#timers.takeDue(nowMs, started, dueMsOf);
    if (timer !== undefined) this.#world.coverage?.timerFired(roleOf(timer.address), timer.event);
    return timer;
  }

  /** Announces the running actors to a newly attached inspector. */
  announce(): void {
    for (const actor of this.#actors.values())
      if (actor.snapshot !== undefined) this.#reports.announce(actor);
  }

  /**
   * Delivers an event to an actor. Events for a stopped actor are dropped, because its peers may not yet know
   * that it has stopped.
   */
  deliver(to: Address, event: EventObject, from: Address | undefined): void {
    this.#deliver(this.#actors.get(to), event, from);
    this.deliverPosted();
  }

  /** Delivers the events that actors have sent through `self`, including those that these events cause. */
  deliverPosted(): void {
    while (this.#posted.length > 0) {
      const { self, event } = this.#posted.shift()!;
      this.#deliver(this.#actorOf(self), event, self.id);
    }
  }

  /** Returns undefined if the actor has stopped, even if another actor now has its address. */
  #actorOf(self: RoleSelf): Actor | undefined {
    const actor = this.#actors.get(self.id);
    return actor?.self === self ? actor : undefined;
  }

  #deliver(actor: Actor | undefined, event: EventObject, from: Address | undefined): void {
    const before = actor?.snapshot;
    if (actor === undefined || before === undefined) return;
    this.#reports.received(actor, event, from);
    this.#step(actor, event, (sink) => this.#interpreter.step(before, event, actor.self, sink));
  }

  #create(address: Address, role: string, parent: Address | undefined, input: unknown): Actor {
    const actor: Actor = {
      address,
      role,
      parent,
      input,
      self: this.#interpreter.createSelf(address, this.#owner),
      timers: new Map(),
      children: new Set(),
      snapshot: undefined,
    };
    this.#actors.set(address, actor);
    this.#finished.delete(address);
    if (parent !== undefined) this.#actors.get(parent)?.children.add(actor);
    return actor;
  }

  #start(actor: Actor): void {
    const machine = this.#program?.roles[actor.role];
    if (machine === undefined)
      throw new TypeError(`${actor.address}: the program has no role "${actor.role}"`);
    this.#reports.announce(actor);
    this.#step(actor, { type: 'xstate.init' }, (sink) =>
      this.#interpreter.start(machine, actor.input, actor.self, sink),
    );
  }

  #step(actor: Actor, event: EventObject, run: (sink: ActionSink) => AnyMachineSnapshot): void {
    const before: unknown = actor.snapshot?.value;
    this.#isStepping = true;
    try {
      actor.snapshot = run(this.#sinkOf(actor));
    } catch (cause) {
      if (cause instanceof RoleUnsupportedError || cause instanceof NodeRefusesError) throw cause;
      throw new RoleFailedError(actor.address, JSON.stringify(actor.snapshot?.value ?? 'starting'), cause);
    } finally {
      this.#isStepping = false;
    }
    this.#reports.stepped(actor, event, before);
    if (before === undefined) this.#world.coverage?.started(actor.role, actor.snapshot);
    if (actor.snapshot.status === 'done') {
      const output: unknown = actor.snapshot.output;
      if (this.#world.keepsDone?.(actor.role, actor.parent !== undefined))
        this.#finished.set(actor.address, actor.snapshot);
      this.#remove(actor);
      if (actor.parent !== undefined) this.#listener.done(actor.address, actor.parent, output);
    }
    for (let child = this.#spawned.shift(); child !== undefined; child = this.#spawned.shift()) {
      // Skip a child that was stopped before it could start.
      if (this.#actors.get(child.address) === child) this.#start(child);
    }
  }

  #sinkOf(actor: Actor): ActionSink {
    const { coverage } = this.#world;
    const sink: ActionSink = {
      effect: (effect) => this.#apply(actor, effect),
      startTimer: (id, delayMs, event) => {
        coverage?.timerStarted(actor.role, event);
        this.#timers.start(actor.timers, actor.address, id, this.#dueMs(delayMs), event, delayMs);
      },
      cancelTimer: (id) => this.#timers.cancel(actor.timers, id),
    };
    if (coverage !== undefined) sink.moved = (snapshot) => coverage.moved(actor.role, snapshot);
    const steps = this.#reports.stepsOf(actor);
    return steps === undefined ? sink : { ...sink, ...steps };
  }

  /** Returns the deadline of a timer that starts now, aligned to the program's `beatMs`. */
  #dueMs(delayMs: number): number {
    const dueMs = this.#world.clock.now() + delayMs;
    const { beatMs = 0 } = this.#program ?? {};
    return beatMs > 0 && delayMs >= beatMs ? Math.floor(dueMs / beatMs) * beatMs : dueMs;
  }

  #apply(actor: Actor, effect: Effect): void {
    if (effect.effect === 'spawn') {
      const address = addressOf(this.#node, effect.role, effect.key);
      if (this.#actors.has(address)) throw new Error(`cannot spawn ${address}: the actor already exists`);
      this.#spawned.push(this.#create(address, effect.role, actor.address, effect.input));
    } else if (effect.effect === 'stop') {
      const child = this.#actors.get(addressOf(this.#node, effect.role, effect.key));
      if (child !== undefined) this.#remove(child);
    } else {
      this.#listener.carryOut(actor.address, effect);
    }
  }

  #remove(actor: Actor): void {
    this.#timers.cancelAll(actor.timers);
    this.#actors.delete(actor.address);
    this.#reports.removed(actor);
    if (actor.parent !== undefined) this.#actors.get(actor.parent)?.children.delete(actor);
    for (const child of actor.children) this.#remove(child);
    // The map's discarded hash tables still reference the actor, so the garbage collector would promote all
    // its data to the old generation.
    actor.snapshot = undefined;
    actor.input = undefined;
  }
}
