type Handler<Value, Next> = ((value: Value) => Next | PromiseLike<Next>) | null | undefined;

/** The handlers that a {@link CallPromise} has run. All members of a `Promise.race` have the same handlers. */
const calledHandlers = new WeakSet<object>();

function noteCalled(handler: unknown): void {
  if (typeof handler === 'function') calledHandlers.add(handler);
}

/** Returns whether a handler only settles another promise, so that a second call has no effect. */
function isResolver(handler: unknown): handler is object {
  return typeof handler === 'function' && handler.name === '' && String(handler).includes('[native code]');
}

function isDecidedRace(handlers: readonly unknown[] | undefined): boolean {
  if (handlers === undefined || !handlers.every(isResolver)) return false;
  return handlers.some((handler) => calledHandlers.has(handler));
}

/**
 * The promise of a call, which knows whether the function is waiting for it.
 *
 * `await` never calls the `then` of a promise, but reads its `constructor`. So does `Promise.race`, before it calls `then`.
 * Both find `Promise` there, and so need no more promise jobs than for a plain promise. Further jobs would change the order
 * in which the branches of a stored run make their calls.
 */
export class CallPromise<Value = unknown> extends Promise<Value> {
  /** Whether `then`, `catch` or `finally` has created the promise from another one. */
  isDerived = false;
  /** How often `await`, `Promise.race` and the like have read `constructor`. */
  #reads = 0;
  /** The arguments of each call of `then`. */
  readonly #handlers: (readonly unknown[])[] = [];
  readonly #derived: CallPromise[] = [];
  /** How many of the first handlers are known to belong to decided races. A loop can race one promise in every round. */
  #lostRaces = 0;
  /** Set while `then` reads `constructor`, which determines the class of its result. */
  #chainedClass: object | undefined;
  #onUse: (() => void) | undefined;
  #isForwarded = false;

  static {
    Object.defineProperty(CallPromise.prototype, 'constructor', {
      get(this: object): object {
        if (!(#reads in this)) return Promise;
        if (this.#chainedClass !== undefined) return this.#chainedClass;
        this.#reads += 1;
        this.#noteUse();
        return Promise;
      },
    });
    // An async function that returns a promise passes resolvers to `then` too, but in a later job than it reads `then`.
    const { then } = CallPromise.prototype;
    Object.defineProperty(CallPromise.prototype, 'then', {
      get(this: object): typeof then {
        if (!(#reads in this) || this.#reads > 0) return then;
        let isSameJob = true;
        void Promise.resolve().then(() => {
          isSameJob = false;
        });
        return function (this: CallPromise, ...handlers) {
          this.#isForwarded ||= isSameJob && handlers.some(isResolver);
          return then.apply(this, handlers) as never;
        };
      },
    });
  }

  /** Whether the function has awaited, returned or raced the promise, or one that `then` or `catch` has derived from it. */
  get isAwaited(): boolean {
    if (this.#reads > 0 || this.#handlers.some(([onFulfilled]) => isResolver(onFulfilled))) return true;
    return this.#derived.some(({ isAwaited }) => isAwaited);
  }

  /** Whether the function has awaited the promise, or has given it a handler. */
  get isHandled(): boolean {
    return this.#reads > 0 || this.#handlers.length > 0;
  }

  /** Whether the function has given the promise, or one derived from it, a handler of its own for a rejection. */
  get hasCatch(): boolean {
    if (this.#handlers.some(([, onRejected]) => typeof onRejected === 'function' && !isResolver(onRejected)))
      return true;
    return this.#derived.some(({ hasCatch }) => hasCatch);
  }

  /** Whether the function settles a promise of its own with this one or a derived one, as in `then(resolve, reject)`. */
  get isForwarded(): boolean {
    return this.#isForwarded || this.#derived.some(({ isForwarded }) => isForwarded);
  }

  /** Grows whenever the function waits for the promise. */
  get uses(): number {
    return this.#reads + this.#handlers.length;
  }

  /** Whether the promise is a member of a race that is decided, or of a `Promise.all` that has rejected. */
  get isInDecidedRace(): boolean {
    return this.#handlers.some(isDecidedRace);
  }

  /** Whether the function has passed the promise, or one derived from it, to `Promise.race`, `Promise.all` or the like. */
  get isCombined(): boolean {
    if (this.#reads > 0 && this.#handlers.some((handlers) => handlers.every(isResolver))) return true;
    return this.#derived.some(({ isCombined }) => isCombined);
  }

  /** Whether only races that are already decided wait for the promise. False if an async helper hides the race. See `Races`. */
  get hasLostRace(): boolean {
    if (this.#reads === 0 || this.#reads !== this.#handlers.length) return false;
    while (isDecidedRace(this.#handlers[this.#lostRaces])) this.#lostRaces += 1;
    return this.#lostRaces === this.#handlers.length;
  }

  // biome-ignore lint/suspicious/noThenProperty: this class is a promise
  override then<Next = Value, Recovered = never>(
    onFulfilled?: Handler<Value, Next>,
    onRejected?: Handler<unknown, Recovered>,
  ): Promise<Next | Recovered> {
    this.#handlers.push([onFulfilled, onRejected]);
    return this.derive(onFulfilled, onRejected);
  }

  /** The inherited method reads `constructor`, and its handlers look like resolvers, so it would count as a wait. */
  override finally(onFinally?: (() => void) | null): Promise<Value> {
    this.#handlers.push([undefined, undefined]);
    // biome-ignore lint/suspicious/noThenProperty: `finally` accepts any thenable
    return Promise.prototype.finally.call({ constructor: Promise, then: this.derive.bind(this) }, onFinally);
  }

  // With `#`, TypeScript would refer to the class by an alias, which it assigns only after the static block has run.
  private derive<Next, Recovered>(
    onFulfilled: Handler<Value, Next>,
    onRejected: Handler<unknown, Recovered>,
  ): Promise<Next | Recovered> {
    this.#noteUse();
    this.#chain(
      Promise,
      () => noteCalled(onFulfilled),
      () => noteCalled(onRejected),
    );
    // The result may win a race too, as in `sleep(…).then(() => 'late')`.
    const derived = this.#chain(CallPromise, onFulfilled, onRejected) as CallPromise<Next | Recovered>;
    derived.isDerived = true;
    this.#derived.push(derived as CallPromise);
    return derived;
  }

  /** Returns a function that marks the race which the promise has just joined as decided, because its winner may be no call. */
  forfeitOfLastRace(): () => void {
    const [onFulfilled] = this.#handlers.at(-1) ?? [];
    return () => noteCalled(onFulfilled);
  }

  /** Calls `listener` when the function next waits for the promise, and for each of those derived from it so far. */
  onNextUse(listener: () => void): void {
    this.#onUse = listener;
    for (const derived of this.#derived) derived.onNextUse(listener);
  }

  /** Like `then`, without counting as a wait. */
  observe(onFulfilled: () => void, onRejected: () => void): void {
    this.#chain(Promise, onFulfilled, onRejected);
  }

  /** Keeps a rejection from being unhandled, without counting as a wait. */
  allowRejection(): void {
    this.#chain(Promise, undefined, () => {});
  }

  #noteUse(): void {
    this.#onUse?.();
    this.#onUse = undefined;
  }

  #chain<Next, Recovered>(
    chainedClass: object,
    onFulfilled: Handler<Value, Next>,
    onRejected: Handler<unknown, Recovered>,
  ): Promise<Next | Recovered> {
    this.#chainedClass = chainedClass;
    const chained = super.then(onFulfilled, onRejected);
    this.#chainedClass = undefined;
    return chained;
  }
}

/** Calls `onSettled` when a promise settles. For the promise of a call, that does not count as a wait. */
export function observe(promise: Promise<unknown>, onSettled: (isFulfilled: boolean) => void): void {
  const onFulfilled = (): void => onSettled(true);
  const onRejected = (): void => onSettled(false);
  if (promise instanceof CallPromise) promise.observe(onFulfilled, onRejected);
  else void promise.then(onFulfilled, onRejected);
}
