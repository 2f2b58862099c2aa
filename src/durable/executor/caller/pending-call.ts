import { types } from 'node:util';
import { isObject } from '../../../../actors/support/realms.ts';
import { type Refusal, scope } from '../../logic/scope.ts';
import { BadServiceCallError, nameOfService, OWN_METHOD_REMEDY } from '../../logic/services.ts';

type Warn = (warning: Error) => void;

/** Finds the call behind a pending result, and behind each member that was read from one. */
const calls = new WeakMap<object, PendingCall>();

/** Excludes private and protocol names, such as `_bitField`, `$$typeof` and `@@observable`. */
const METHOD_NAME = /^\$?\p{L}/u;
/** Loggers, assertions and promise helpers read these properties to classify an unknown value. */
const PROBES = new Set([
  ...['toJSON', 'inspect', 'asymmetricMatch', 'hasAttribute', 'nodeType', 'tagName', 'href', 'length'],
  ...['name', 'message', 'stack', 'code', 'cause', 'status', 'err', 'msg', 'level', 'method', 'setHeader'],
  ...['cancel', 'lift', 'schedule', 'pipe'],
]);
const OTHER_PROMISES =
  '. The calls behind an async function or a `then` cannot be withdrawn, and may have run';
const PROMISE_METHODS: readonly unknown[] = ['then', 'catch', 'finally'];

/**
 * A call of a service, which can be withdrawn until the next microtask. The calling thread awaits each result, and so
 * would run the first part of a chained or nested query as if it were the whole.
 */
export class PendingCall {
  /** Only the prototype is a proxy, so that a result is a native promise. */
  static readonly #PROTOTYPE: object = new Proxy(Object.create(Promise.prototype), {
    get(target, key, result) {
      const call = calls.get(result);
      const member = call === undefined ? undefined : call.#read(key);
      return member ?? Reflect.get(target, key, result);
    },
  });

  readonly result: Promise<unknown>;
  readonly #path: readonly string[];
  readonly #warn: Warn;
  #resolve!: (output: unknown) => void;
  #reject!: (error: unknown) => void;
  #hasLeft = false;
  /** Set if the call was withdrawn. All links of a chain share it. */
  #refusal: Refusal | undefined;

  constructor(path: readonly string[], warn: Warn) {
    this.#path = path;
    this.#warn = warn;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    calls.set(Object.setPrototypeOf(this.result, PendingCall.#PROTOTYPE), this);
  }

  /** Calls `send` in the next microtask, unless the call is withdrawn first. */
  leaveSoon(send: () => Promise<unknown>): void {
    // Fake timers may replace `queueMicrotask`.
    void Promise.resolve().then(() => {
      if (this.#refusal !== undefined) return;
      this.#hasLeft = true;
      send().then(this.#resolve, this.#reject);
    });
  }

  /** Rejects a call whose arguments cannot be copied, and withdraws the calls whose results are among them. */
  refuse(error: Error, values: readonly unknown[]): void {
    const promises = promisesIn(values);
    const nested = callsOf(promises);
    const others = nested.length < promises.length ? OTHER_PROMISES : '';
    if (nested.length === 0) {
      error.message += others;
      this.#withdraw(this.#refusalFor(error));
      return;
    }
    const problem = `was not called, because its arguments contain the pending result of another call${others}`;
    const remedy = `If you need only its result, await it first. Otherwise, ${OWN_METHOD_REMEDY}`;
    const refusal = this.#refusalFor(this.#errorFor(problem, nested, remedy));
    for (const call of [this, ...nested]) call.#withdraw(refusal);
  }

  /** Returns a stand-in for a member that promises lack. */
  #read(key: string | symbol): object | undefined {
    // `await` reads only `constructor`.
    if (this.#refusal && (key === 'then' || key === 'constructor')) this.#refusal.isNoticed = true;
    if (key === Symbol.toPrimitive) return () => '[object Promise]';
    if (key === Symbol.asyncIterator) return () => ({ next: () => this.#chain('next', []) });
    // A query builder prints its statement this way, without running it.
    if (key === 'toString') return () => this.#chain(key, []);
    if (key in Promise.prototype || !isMethodName(key)) return undefined;
    // The member may never be called, or too late, because its arguments can throw or await.
    if (!this.#hasLeft) this.#chain(key, []);
    const member: object = new Proxy(() => {}, {
      apply: (_, __, values) => this.#chain(key, values),
      get: (target, next) => {
        if (!PROMISE_METHODS.includes(next)) return isMethodName(next) ? member : Reflect.get(target, next);
        const result = this.#chain(key, []);
        return result[next as 'then'].bind(result);
      },
    });
    calls.set(member, this);
    return member;
  }

  /**
   * Returns the rejected result instead of throwing, so that the rest of the expression is evaluated. An enclosing
   * call, such as a batch, can then withdraw its other parts too.
   * @throws BadServiceCallError if a part of the expression has already left.
   */
  #chain(key: string, values: readonly unknown[]): Promise<unknown> {
    const parts = [this, ...callsOf(promisesIn(values))];
    const isLate = parts.some((call) => call.#hasLeft);
    const problem = `runs on another thread, so \`.${key}\` cannot be chained onto its result`;
    const refusal =
      (isLate ? undefined : this.#refusal) ??
      this.#refusalFor(this.#errorFor(problem, parts, `Instead, ${OWN_METHOD_REMEDY}`));
    for (const call of parts) call.#withdraw(refusal);
    if (!isLate) return this.result;
    refusal.isNoticed = true;
    throw refusal.error;
  }

  #withdraw(refusal: Refusal): void {
    if (this.#refusal === refusal) return;
    // This also marks an earlier refusal as noticed, because the new one reports it.
    this.result.catch(() => {});
    if (this.#hasLeft) return;
    this.#refusal = refusal;
    this.#reject(refusal.error);
  }

  /** A refusal causes no unhandled rejection. So if nothing awaits it, it causes a warning and fails its attempt. */
  #refusalFor(error: Error): Refusal {
    const refusal = { error, isNoticed: false };
    scope.getStore()?.refusals?.push(refusal);
    void Promise.resolve().then(() => refusal.isNoticed || this.#warn(error));
    return refusal;
  }

  #errorFor(problem: string, parts: readonly PendingCall[], remedy: string): Error {
    const fates = parts.map((call) => {
      const fate = call.#hasLeft ? 'was already sent, and may have run' : 'was withdrawn';
      return `A call of ${nameOfService(call.#path)} ${fate}`;
    });
    return new BadServiceCallError(this.#path, [problem, ...new Set(fates), remedy].join('. '));
  }
}

function isMethodName(key: string | symbol): key is string {
  return typeof key === 'string' && METHOD_NAME.test(key) && !PROBES.has(key);
}

/** Returns whether a value is the result of a {@link PendingCall}. */
export function isPendingResult(value: object): boolean {
  return calls.has(value);
}

function callsOf(promises: readonly object[]): PendingCall[] {
  return promises.flatMap((promise) => calls.get(promise) ?? []);
}

/** Unlike the codec, this search continues after a part that cannot be copied, and looks under symbol keys. */
function promisesIn(values: readonly unknown[]): object[] {
  const found: object[] = [];
  const reached = new Set(values);
  for (const value of reached) {
    if (!isObject(value)) continue;
    if (calls.has(value) || types.isPromise(value)) found.push(value);
    else for (const part of partsOf(value)) reached.add(part);
  }
  return found;
}

/** Runs none of the user's code. */
function partsOf(value: object): unknown[] {
  if (types.isProxy(value) || ArrayBuffer.isView(value)) return [];
  if (types.isMap(value)) return [...Map.prototype.entries.call(value)];
  if (types.isSet(value)) return [...Set.prototype.values.call(value)];
  return Reflect.ownKeys(value).map((key) => Object.getOwnPropertyDescriptor(value, key)?.value);
}
