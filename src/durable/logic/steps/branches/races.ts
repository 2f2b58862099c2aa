import { types } from 'node:util';
import { CallPromise, observe } from '../../call-promise.ts';
import { scope } from '../../scope.ts';
import type { Call } from '../call.ts';
import { isWait } from '../definition.ts';
import type { Cleanups } from './cleanups.ts';

const COMBINATORS = ['race', 'any', 'all', 'allSettled'] as const;
type Combinator = (typeof COMBINATORS)[number];

const WRAPPED = Symbol.for('synod.notesRaces');

/** Makes the combinators report to the durable function whose body calls them. They are unchanged for all other code. */
export function wrapCombinators(): void {
  for (const name of COMBINATORS) {
    const original = Promise[name] as (this: unknown, values: unknown) => Promise<unknown>;
    if (WRAPPED in original) continue;
    function wrapper(this: unknown, values: Iterable<unknown>): Promise<unknown> {
      const races = scope.getStore()?.races;
      if (races === undefined || !(Symbol.iterator in Object(values))) return original.call(this, values);
      const members = [...values];
      return races.combine(name, members, () => original.call(this, members));
    }
    Reflect.set(Promise, name, Object.assign(wrapper, { [WRAPPED]: true }));
  }
}

const constructorReads = new WeakMap<object, number>();

/** The prototype of a helper's promise once that has lost a race. `await`, `then` and the combinators all read `constructor`. */
const COUNTING_PROTOTYPE: object = Object.create(Promise.prototype, {
  constructor: {
    get(this: object): PromiseConstructor {
      constructorReads.set(this, (constructorReads.get(this) ?? 0) + 1);
      return Promise;
    },
  },
});

/** Returns a number that grows whenever code waits for a promise, from the first call on. */
function usesOf(promise: Promise<unknown>): number {
  if (promise instanceof CallPromise) return promise.uses;
  if (Object.getPrototypeOf(promise) === Promise.prototype)
    Reflect.setPrototypeOf(promise, COUNTING_PROTOTYPE);
  return constructorReads.get(promise) ?? 0;
}

/** A member of a race that is not the promise of a call, such as that of an async function. It hides the calls that it awaits. */
interface Helper {
  readonly promise: Promise<unknown>;
  isSettled: boolean;
  /** Its uses when it lost the race. */
  uses?: number;
}

/** A race that was decided while helpers were pending. */
interface Loss {
  readonly turn: number;
  /** Absent for a race that the function has built with `new Promise`, whose losers are unknown. */
  readonly helpers?: readonly Helper[];
}

/** Returns whether a helper has lost its race, and the function has not waited for it since. */
function isAbandoned({ promise, uses }: Helper): boolean {
  return uses !== undefined && usesOf(promise) === uses;
}

function hasRunningLoser({ helpers }: Loss): boolean {
  return helpers?.some((helper) => !helper.isSettled && isAbandoned(helper)) ?? true;
}

/** What {@link Races} reads from an execution. */
interface Position {
  readonly last: Call | undefined;
  readonly turn: number;
  readonly callTurn: number;
}

/**
 * Finds the calls that may have lost a race inside a helper. A `Promise.all` that rejects counts as a race too.
 *
 * JavaScript does not show which calls a helper awaits. So each call that is pending when a helper loses may be a loser, and
 * so may the calls that its result causes. That holds until the helper has settled, or the function waits for it again.
 */
export class Races {
  readonly #position: Position;
  readonly #cleanups: Cleanups;
  readonly #losses: Loss[] = [];
  /** For each call, the index of the first loss that may concern it. All later ones may too. */
  readonly #firstLosses = new Map<Call, number>();
  /** The calls of `receive` whose results have ended an abandoned helper, by the turns of these results. */
  readonly #unheard = new Map<number, { readonly call: Call; readonly helper: Helper }>();

  constructor(position: Position, cleanups: Cleanups) {
    this.#position = position;
    this.#cleanups = cleanups;
  }

  /** Calls a combinator, and observes its members. Observing its result would hide an unhandled rejection. */
  combine(
    combinator: Combinator,
    members: readonly unknown[],
    run: () => Promise<unknown>,
  ): Promise<unknown> {
    if (combinator === 'all' || combinator === 'allSettled')
      this.#cleanups.noteJoin(members, combinator === 'all');
    if (combinator === 'allSettled') return run();
    const helpers: Helper[] = [];
    const forfeits: (() => void)[] = [];
    let isDecided = false;
    const settle = (isFulfilled: boolean): void => {
      const decides = combinator === 'race' || isFulfilled === (combinator === 'any');
      if (isDecided || !decides) return;
      isDecided = true;
      for (const forfeit of forfeits) forfeit();
      this.#noteLoss(helpers.filter(({ isSettled }) => !isSettled));
    };
    // Calls recognize a race among themselves.
    if (members.every(isCall)) return run();
    for (const member of members) {
      // A second call of a foreign `then` could have effects.
      if (!types.isPromise(member) && 'then' in Object(member)) continue;
      const promise = types.isPromise(member) ? member : Promise.resolve(member);
      const helper: Helper = { promise, isSettled: false };
      if (!isCall(member)) helpers.push(helper);
      observe(promise, (isFulfilled) => {
        if (isFulfilled) this.#noteFulfilled(helper);
        helper.isSettled = true;
        settle(isFulfilled);
      });
    }
    const result = run();
    for (const member of members) if (isCall(member)) forfeits.push(member.forfeitOfLastRace());
    return result;
  }

  /** Notes the result with which a turn begins. It may decide a race if it goes to a resolver, or from a wait to a callback. */
  notePassed({ promise, step }: Call): void {
    const callsBack = isWait(step.kind) && promise.isHandled && !promise.isAwaited;
    if (callsBack || promise.isForwarded) this.#losses.push({ turn: this.#position.turn });
  }

  /** Notes a call that the last result has caused. */
  noteCall(call: Call): void {
    const { last, turn } = this.#position;
    this.#unheard.delete(turn);
    this.#firstLosses.set(call, this.#wakesLoser ? this.#firstLosses.get(last!)! : this.#losses.length);
  }

  mayHaveLost(call: Call): boolean {
    return this.#lossOf(call) !== undefined;
  }

  /** Sorts calls so that possible losers come last, and those of the earliest race at the very end. */
  losersLast<Sorted extends Call>(calls: Sorted[]): Sorted[] {
    if (this.#losses.length === 0) return calls;
    const turnOf = (call: Call): number => this.#lossOf(call)?.turn ?? Number.MAX_SAFE_INTEGER;
    return calls.sort((one, other) => turnOf(other) - turnOf(one));
  }

  /** The calls of `receive` that have only ended a helper whose result the function has never read. Read it at the function's end. */
  get unheard(): Call[] {
    return [...this.#unheard]
      .filter(([turn, { helper }]) => turn < this.#position.turn && isAbandoned(helper))
      .map(([, { call }]) => call);
  }

  /** Whether the last result may belong to the loser of an earlier race. A race of this turn is one that it has won. */
  get #wakesLoser(): boolean {
    const { last, turn } = this.#position;
    const loss = last && this.#lossOf(last);
    return loss !== undefined && loss.turn < turn;
  }

  /** Returns the first loss that still concerns a call. A loss that has ceased to count never counts again. */
  #lossOf(call: Call): Loss | undefined {
    let index = this.#firstLosses.get(call)!;
    while (index < this.#losses.length && !hasRunningLoser(this.#losses[index]!)) index += 1;
    this.#firstLosses.set(call, index);
    return this.#losses[index];
  }

  #noteLoss(helpers: readonly Helper[]): void {
    if (helpers.length === 0) return;
    for (const helper of helpers) helper.uses = usesOf(helper.promise);
    this.#losses.push({ turn: this.#position.turn, helpers });
  }

  #noteFulfilled(helper: Helper): void {
    const { last, turn, callTurn } = this.#position;
    if (last?.step.kind !== 'receive' || callTurn === turn) return;
    if (isAbandoned(helper) && this.#wakesLoser) this.#unheard.set(turn, { call: last, helper });
  }
}

function isCall(member: unknown): member is CallPromise {
  return member instanceof CallPromise && !member.isDerived;
}
