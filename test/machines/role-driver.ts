import type { AnyMachineSnapshot, AnyStateMachine, EventObject, StateValue } from 'xstate';
import type { Address, Message } from '../../actors/core/address.ts';
import type { Effect } from '../../actors/core/effects.ts';
import { Interpreter } from '../../actors/core/interpreter.ts';
import type { RoleSelf } from '../../actors/core/role-self.ts';
import type { JournalWrite } from '../../actors/storage/journal.ts';

interface DrivenTimer {
  readonly id: string | undefined;
  readonly dueMs: number;
  readonly event: EventObject;
}

/**
 * Runs one machine without a node, so that a test can drive it event by event. Each macrostep returns only the
 * effects that it produced.
 */
export class RoleDriver {
  readonly address: Address;
  /** The effects of starting the machine. */
  readonly started: readonly Effect[];
  readonly #interpreter = new Interpreter();
  readonly #self: RoleSelf;
  #snapshot: AnyMachineSnapshot;
  #timers: DrivenTimer[] = [];
  #nowMs = 0;

  constructor(machine: AnyStateMachine, address: Address, input: unknown) {
    this.address = address;
    this.#self = this.#interpreter.createSelf(address, {
      snapshotOf: () => this.#snapshot,
      post: () => {
        throw new Error('the driver does not deliver events that a role sends to itself');
      },
    });
    const effects: Effect[] = [];
    this.#snapshot = this.#interpreter.start(machine, input, this.#self, this.#sink(effects));
    this.started = effects;
  }

  get state(): StateValue {
    return this.#snapshot.value as StateValue;
  }

  /** Returns whether the machine is in a state, given as an XState path such as `active.reading`. */
  is(state: string): boolean {
    return this.#snapshot.matches(state.split('.').reduceRight<StateValue>(nest, '') as never);
  }

  /** The machine's output, or undefined if it is not done. */
  get output(): unknown {
    return this.#snapshot.status === 'done' ? this.#snapshot.output : undefined;
  }

  /** The milliseconds until each timer fires, in ascending order. */
  get timersMs(): readonly number[] {
    return this.#timers.map(({ dueMs }) => dueMs - this.#nowMs).sort((a, b) => a - b);
  }

  /** Delivers a message to the machine. */
  receive<M extends Message>(message: M, from: Address): readonly Effect[] {
    return this.#step({ ...message, from } as EventObject);
  }

  /** Advances the clock, and fires each timer at its due time. */
  pass(ms: number): readonly Effect[] {
    const untilMs = this.#nowMs + ms;
    const effects: Effect[] = [];
    for (;;) {
      const [next] = this.#timers.filter(({ dueMs }) => dueMs <= untilMs).sort((a, b) => a.dueMs - b.dueMs);
      if (next === undefined) break;
      this.#timers = this.#timers.filter((timer) => timer !== next);
      this.#nowMs = next.dueMs;
      effects.push(...this.#step(next.event));
    }
    this.#nowMs = untilMs;
    return effects;
  }

  #step(event: EventObject): readonly Effect[] {
    const effects: Effect[] = [];
    this.#snapshot = this.#interpreter.step(this.#snapshot, event, this.#self, this.#sink(effects));
    return effects;
  }

  #sink(effects: Effect[]) {
    return {
      effect: (effect: Effect) => void effects.push(effect),
      startTimer: (id: string | undefined, delayMs: number, event: EventObject) => {
        this.#timers.push({ id, dueMs: this.#nowMs + delayMs, event });
      },
      cancelTimer: (id: string) => {
        this.#timers = this.#timers.filter((timer) => timer.id !== id);
      },
    };
  }
}

function nest(inner: StateValue, name: string): StateValue {
  return inner === '' ? name : { [name]: inner };
}

/** Returns the recipient and message of each send effect, optionally filtered by message type. */
export function sent(
  effects: readonly Effect[],
  type?: string,
): (readonly [to: Address, message: Message])[] {
  return effects.flatMap((effect) =>
    effect.effect === 'send' && (type === undefined || effect.message.type === type)
      ? [[effect.to, effect.message] as const]
      : [],
  );
}

/** Returns the recipients of the messages of one type. */
export function receivers(effects: readonly Effect[], type: string): Address[] {
  return sent(effects, type).map(([to]) => to);
}

/** Returns the types of the messages that are sent without waiting for a flush. */
export function early(effects: readonly Effect[]): string[] {
  return effects.flatMap((effect) =>
    effect.effect === 'send' && effect.when === 'early' ? [effect.message.type] : [],
  );
}

/** Returns the writes that the effects add to the turn's transaction. */
export function persisted(effects: readonly Effect[]): JournalWrite[] {
  return effects.flatMap((effect) => (effect.effect === 'persist' ? effect.writes : []));
}

/** Returns the children of a role that the effects spawn. */
export function spawned(effects: readonly Effect[], role: string): { key: string; input: unknown }[] {
  return effects.flatMap((effect) =>
    effect.effect === 'spawn' && effect.role === role ? [{ key: effect.key, input: effect.input }] : [],
  );
}

/** Returns the keys of the children of a role that the effects stop. */
export function stopped(effects: readonly Effect[], role: string): string[] {
  return effects.flatMap((effect) => (effect.effect === 'stop' && effect.role === role ? [effect.key] : []));
}
