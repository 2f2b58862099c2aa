import { setMaxListeners } from 'node:events';
import { type Ambient, wrapGlobals } from '../../../../actors/platform/ambient.ts';
import { countUpTo } from '../../../../actors/support/binary-search.ts';
import { CancelledError } from '../actor-errors.ts';
import { CallPromise } from '../call-promise.ts';
import { isDataLoss } from '../errors.ts';
import { type Scope, scope } from '../scope.ts';
import { Cleanups } from './branches/cleanups.ts';
import { Races, wrapCombinators } from './branches/races.ts';
import { type Call, hasEffect } from './call.ts';
import { type CallName, describeCall, isCancellation, type StepsDefinition } from './definition.ts';
import type { Change, StepsHost } from './host.ts';
import { Insertions, isInserted } from './insertions.ts';
import { methodsFor, type Request } from './requests.ts';
import { BadStepError, captureContext, DroppedWorkError } from './scope.ts';
import { keyOf, type Result, type StepLog } from './step-log.ts';
import type { LoggedStep } from './step-states.ts';
import { hasResult, isOpen } from './step-states.ts';
import { BodyAmbient, type RunOrigin } from './time/body-ambient.ts';
import type { NameOptions, StepName, Steps, StoredAnswer } from './types.ts';
import { Namesakes } from './work/namesakes.ts';
import type { ServiceUse } from './work/service-use.ts';

/** All that an execution needs besides the stored steps. */
export interface Environment
  extends Pick<Steps, 'input' | 'self' | 'actorOf'>,
    Pick<StepsHost, 'key' | 'copy'> {
  readonly definition: StepsDefinition;
  readonly services: ServiceUse;
  readonly origin: RunOrigin;
  /** Whether an operator's retry has loaded the actor. */
  readonly isRetried: boolean;
}

/** An execution that can make no further progress with the stored results. */
export interface Standstill {
  readonly execution: Execution;
  readonly environment: Environment;
  readonly log: StepLog;
  /** The name of the function in messages. */
  readonly name: string;
  /** Whether the function has just run from its start. */
  readonly isLoading: boolean;
  noteChange(change: Change): void;
}

function ignore(): void {}

/** Returns whether a cancellation in an added call keeps the function from the stored steps that have set its state. */
function wasCutShort(log: StepLog): boolean {
  return log.cancelledAt !== undefined && log.steps.some(({ isDetached }) => isDetached);
}

/**
 * One call of a durable function. It starts nothing: it only notes what the function asks for, and passes it the results
 * in the log, one at a time and in their original order. The function then makes the same choices in every execution.
 */
export class Execution {
  /** The calls whose promise is pending. */
  readonly waiting: Map<string, Call> = new Map();
  /** The keys of the stored entries that the function has yet to ask for. */
  readonly ahead: Set<string>;
  readonly insertions: Insertions;
  readonly namesakes: Namesakes;
  readonly races: Races;
  /** The calls and the answers that the log has yet to take note of. */
  calls: Call[] = [];
  readonly answers: StoredAnswer[] = [];
  /** The keys of the calls that the function has made or aborted, until their steps have been started or stopped. */
  readonly changed: Set<string> = new Set();
  /** The calls of `receive` that the function was still awaiting when it called the next one with their name and id. */
  readonly overtaken: WeakSet<Call> = new WeakSet();
  hasStarted = false;
  /** How many results the function has received. */
  turn = 0;
  /** The turn of its last call. */
  callTurn = 0;
  /** The turn in which the function has seen its cancellation. */
  cancelledTurn: number = Number.POSITIVE_INFINITY;
  /** Whether the function has already run the code that follows its last result. */
  isReplaying: boolean;
  /** The last value of `setState` that is known to be no older than the stored one. */
  published: { readonly state: unknown } | undefined;
  /** The call whose result the function has received last. */
  last: Call | undefined;
  /** All errors that it has received. */
  readonly errors: Set<unknown> = new Set();
  /** The calls whose errors it has received since its last call. */
  failures: Call[] = [];
  /** The calls whose errors it has received before that call. */
  readonly handledFailures: Call[] = [];
  /** The last error that it has followed up with a call, that call, and its turn. */
  handled: { readonly failed: StepName; readonly later: StepName; readonly turn: number } | undefined;
  readonly #environment: Environment;
  readonly #scope: Scope;
  readonly #ambient: BodyAmbient;
  readonly #log: StepLog;
  readonly #onStray: () => void;
  readonly #cleanups = new Cleanups();
  readonly #counts = new Map<string, number>();
  /** The latest answer of `patched` for each name and id, by the key of the first such call. */
  #latestAnswers: Map<string, boolean> | undefined;
  /** The keys of the waiting calls that have a result, with the earliest result last. */
  readonly #ready: string[] = [];
  /** False while the function can only be waiting for its steps. */
  #isAwake = false;
  #end: Result | undefined;
  /** The latest value of `setState`, and the order of the result that it has followed. */
  #latest: Execution['published'];
  #latestOrder = 0;
  /** Set once a retry or an inserted step has made the function take another path than the one that has stored its state. */
  #hasNewPath: boolean;
  /** Created on demand, because most functions never read their signal. */
  #controller: AbortController | undefined;

  /** @param onStray Called if something other than a step has woken the function. */
  constructor(environment: Environment, log: StepLog, onStray: () => void = ignore) {
    this.#environment = environment;
    this.#log = log;
    this.#onStray = onStray;
    this.races = new Races(this, this.#cleanups);
    this.#scope = { key: environment.key, part: 'body', execution: this, races: this.races };
    this.#ambient = new BodyAmbient(environment.origin, log);
    this.isReplaying = log.size > 0;
    this.#hasNewPath = environment.isRetried && !wasCutShort(log);
    this.ahead = log.requiredKeys();
    this.namesakes = new Namesakes(environment.definition);
    this.insertions = new Insertions(log, this.ahead);
  }

  /**
   * Set once the function has returned or thrown. After a cancellation, its other branches first finish their cleanups,
   * because `Promise.all` does not wait for them.
   */
  get end(): Result | undefined {
    const end = this.#end;
    if (end === undefined || !this.isCancelled) return end;
    if (end.status === 'error' && !isCancellation(end.error)) return end;
    for (const { request, promise } of this.waiting.values()) {
      if (request.kind !== 'receive') return undefined;
      if (Number.isFinite(request.until) && !promise.hasLostRace) return undefined;
    }
    return end;
  }

  /** Whether the function has ended by throwing the error of one of its steps. */
  get hasRethrown(): boolean {
    const { end } = this;
    return end?.status === 'error' && this.errors.has(end.error);
  }

  get isCancelled(): boolean {
    return this.cancelledTurn <= this.turn;
  }

  /** The timers and the I/O that a library has started in the body keep the real clocks. */
  get ambient(): Ambient | undefined {
    return this.#isAwake ? this.#ambient.visible : undefined;
  }

  /** Whether the function has yet to ask for a stored step, or to receive a stored result. */
  get isBehind(): boolean {
    return this.ahead.size > 0 || this.#ready.length > 0;
  }

  /** The key of a result from before this execution that the function has asked for, but has not received. */
  get unreceivedKey(): string | undefined {
    return this.#ready.find(
      (key) => this.waiting.has(key) && this.#orderOf(key) <= this.insertions.orderAtStart,
    );
  }

  /** The pending calls that have not started. */
  get newCalls(): Call[] {
    return [...this.waiting.values()].filter(({ key }) => this.#log.isNew(key));
  }

  /**
   * Runs the function until it waits only for steps that have no result. Yields whenever promise jobs must run.
   * @param hidden The keys of results that the function never receives.
   */
  *catchUp(hidden?: ReadonlySet<string>): Generator<void, void> {
    wrapGlobals();
    this.#isAwake = true;
    if (!this.hasStarted) yield this.#start();
    while (this.end === undefined && this.#passResult(hidden)) yield;
    if (this.end?.status === 'done') this.#failIfWorkIsDropped();
    if (this.end !== undefined || !this.isBehind) this.published = this.#latest ?? this.published;
    this.#isAwake = false;
  }

  /** Stores the result of a running step, at its position among those that the function has yet to receive. */
  store(key: string, ending: Parameters<StepLog['end']>[1]): void {
    const call = this.waiting.get(key);
    const order = call && this.insertions.orderFor(call, this.#ready);
    this.#log.end(key, order === undefined ? ending : { ...ending, order });
    if (call !== undefined) this.#addReady(key);
  }

  #start(): void {
    const { definition, input, services, self, actorOf, copy } = this.#environment;
    const methods = methodsFor(
      (name, request) => this.#ask(name, request),
      (name, options) => this.#answer(name, options),
    );
    const controller = (): AbortController => this.#ownController();
    const steps: Steps = {
      ...methods,
      input: copy(input),
      get services() {
        return services.read();
      },
      setState: (state) => this.#setState(state),
      self,
      actorOf,
      get signal() {
        return controller().signal;
      },
    };
    const end = (end: Result): void => {
      this.#checkAwake();
      this.#end = end;
    };
    this.hasStarted = true;
    wrapCombinators();
    services.owner = this.#scope;
    // In a context of its own, the function cannot pass a store on to the executor with `enterWith`.
    const call = (): unknown =>
      captureContext().runInAsyncScope(() => scope.run(this.#scope, definition.run, steps));
    new Promise((resolve) => resolve(call())).then(
      (output) => end({ status: 'done', output }),
      (error) => end({ status: 'error', error: services.explain(error, this.#scope) }),
    );
  }

  /** Turns the function's return into an error if that would abort a call that it still needs, or hide its failure. */
  #failIfWorkIsDropped(): void {
    for (const call of [...this.handledFailures, ...this.failures, ...this.waiting.values()]) {
      const problem = this.#problemAtReturn(call);
      if (problem === undefined) continue;
      this.#end = { status: 'error', error: new DroppedWorkError(`the ${describeCall(call.step)}`, problem) };
      return;
    }
  }

  #problemAtReturn(call: Call): 'unstarted' | 'unfinished' | 'failed' | undefined {
    if (!hasEffect(call)) return undefined;
    const { promise } = call;
    const isLoser = promise.isInDecidedRace || promise.isForwarded || this.races.mayHaveLost(call);
    if (isLoser && promise.isCombined) return undefined;
    // Even if it belongs to a helper that has lost a race.
    if (call.turn === this.turn && !call.isReplayed) return 'unstarted';
    const status = this.#log.get(call.key)?.status;
    if (status === 'done' || (isLoser && promise.isHandled)) return undefined;
    if (!this.waiting.has(call.key)) return promise.isHandled ? undefined : 'failed';
    // Whatever awaits the call is still pending, so the function has not awaited that.
    if (promise.hasCatch && !promise.isAwaited) return undefined;
    return status === 'error' ? 'failed' : 'unfinished';
  }

  #setState(state: unknown): void {
    if (scope.getStore()?.part === 'step') throw new BadStepError('setState', 'nested');
    this.#checkAwake();
    const cause = this.#log.get(this.last?.key ?? '');
    const order = Math.min(cause?.order ?? 0, cause?.insertedAtOrder ?? Number.POSITIVE_INFINITY);
    // The code after an inserted step may have run before, so its value waits until the function has caught up.
    const followsInsertion = isInserted(cause) && this.isBehind;
    const isNew = !this.isReplaying && !followsInsertion;
    if (!isNew && order < this.#latestOrder) return;
    this.#latestOrder = order;
    if (isNew || this.#hasNewPath) this.#latest = { state: this.#copyOfState(state) };
    if (isNew) this.published = this.#latest;
  }

  #copyOfState(state: unknown): unknown {
    try {
      return this.#environment.copy(state, 'state');
    } catch (error) {
      // Saving the state fails the actor, where the function cannot catch it.
      if (isDataLoss(error)) return state;
      throw error;
    }
  }

  #ownController(): AbortController {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      // Any number of calls may listen to it.
      setMaxListeners(0, this.#controller.signal);
    }
    return this.#controller;
  }

  #passResult(hidden: ReadonlySet<string> | undefined): boolean {
    while (hidden?.has(this.#nextReady()?.key ?? '')) this.#ready.pop();
    const call = this.#nextReady();
    if (call === undefined || this.insertions.holdsBack(call)) return false;
    const isCancelled = ({ key }: Call): boolean => this.#log.stepOf(key).status === 'cancelled';
    this.#ambient.noteResult(this.#log.stepOf(call.key));
    this.#pass(call);
    if (!isCancelled(call)) return true;
    // No code of the function runs until all pending calls have been rejected, and its signal has been aborted.
    for (let next = this.#nextReady(); next !== undefined && isCancelled(next); next = this.#nextReady())
      this.#pass(next);
    this.cancelledTurn = this.turn;
    scope.run(this.#scope, () => this.#ownController().abort(new CancelledError('the function')));
    return true;
  }

  #nextReady(): Call | undefined {
    for (let key = this.#ready.at(-1); key !== undefined; key = this.#ready.at(-1)) {
      const call = this.waiting.get(key);
      if (call !== undefined) return call;
      // The function has aborted the call.
      this.#ready.pop();
    }
    return undefined;
  }

  /** Settles the call that {@link #nextReady} has returned. */
  #pass(call: Call): void {
    const { copy } = this.#environment;
    this.#ready.pop();
    const stored = this.#log.stepOf(call.key);
    const { status } = stored;
    this.last = call;
    this.isReplaying = call.isReplayed;
    this.turn += 1;
    this.#cleanups.notePassed(call, status);
    this.races.notePassed(call);
    this.insertions.notePassed(this.#orderOf(call.key));
    if (status === 'error') this.failures.push(call);
    this.#hasNewPath ||= isInserted(stored);
    // The function may change its copy.
    const result = { status, output: copy(stored.output), error: copy(stored.error) };
    if (status === 'error') this.errors.add(result.error);
    if (stored.status === 'cancelled') {
      const error = new CancelledError(`the ${describeCall(stored)}`, { ...result, outcome: stored.outcome });
      call.settle({ status, error });
    } else {
      call.settle(result);
    }
  }

  #addReady(key: string): void {
    const position = countUpTo(this.#ready, (other) => this.#orderOf(other) >= this.#orderOf(key));
    this.#ready.splice(position, 0, key);
  }

  #orderOf(key: string): number {
    return this.#log.stepOf(key).order ?? 0;
  }

  /** Returns the name of a call, which is numbered if it is repeated. */
  #nameOf<Kind extends CallName['kind']>(
    kind: Kind,
    name: string,
    { id }: NameOptions = {},
  ): CallName & { readonly kind: Kind } {
    if (scope.getStore()?.part === 'step') throw new BadStepError(`${kind}('${name}')`, 'nested');
    this.#checkAwake();
    const first = { kind, name, ...(id !== undefined && { id: String(id) }) };
    const number = (this.#counts.get(keyOf(first)) ?? 0) + 1;
    this.#counts.set(keyOf(first), number);
    return number === 1 ? first : { ...first, number };
  }

  /** A repeated call gets the same answer and stores none. Only older data has further answers, which may differ. */
  #answer(name: string, options: NameOptions | undefined): boolean {
    const call = this.#nameOf('patched', name, options);
    const firstKey = keyOf({ ...call, number: 1 });
    const stored = this.#log.answers.get(keyOf(call));
    const earlier = this.#latestAnswers?.get(firstKey);
    if (stored === undefined && earlier !== undefined) return earlier;
    this.ahead.delete(keyOf(call));
    const isPatched = stored?.isPatched ?? (this.ahead.size === 0 && this.unreceivedKey === undefined);
    if (stored === undefined || stored.isDetached) this.answers.push({ ...call, isPatched });
    this.#latestAnswers ??= new Map();
    this.#latestAnswers.set(firstKey, isPatched);
    return isPatched;
  }

  #ask(name: string, request: Request): Promise<unknown> {
    const { signal } = request.options ?? {};
    const step = this.#nameOf(request.kind, name, request.options);
    const key = keyOf(step);
    this.callTurn = this.turn;
    this.#noteFailuresHandled(step);
    if (step.kind === 'receive') this.#noteOvertaken(step);
    const { promise, resolve, reject } = CallPromise.withResolvers();
    const settle: Call['settle'] = ({ status, output, error }) => {
      this.waiting.delete(key);
      this.insertions.delete(call);
      signal?.removeEventListener('abort', abort);
      if (status === 'done') resolve(output);
      else reject(error);
    };
    const abort = (): void => {
      this.#checkAwake();
      this.changed.add(key);
      settle({ status: 'aborted', error: signal?.reason });
    };
    const stored = this.#log.get(key);
    const isFinished = hasResult(stored);
    const message = isFinished ? undefined : this.#messageOf(request);
    const context = isFinished || request.kind !== 'step' ? undefined : captureContext();
    const call: Call = {
      key,
      step,
      request,
      turn: this.turn,
      isReplayed: isFinished,
      message,
      context,
      fingerprint: this.namesakes.note(step, request, stored),
      cleansUpAfter: this.isCancelled ? undefined : this.#cleanups.failureBefore(name, request),
      promise: promise as CallPromise,
      settle,
    };
    this.ahead.delete(key);
    if (this.#isInsertion(key, stored))
      this.insertions.add(call, this.last === undefined ? 0 : this.#orderOf(this.last.key));
    this.waiting.set(key, call);
    this.calls.push(call);
    this.races.noteCall(call);
    if (isFinished) this.#addReady(key);
    else this.changed.add(key);
    if (signal?.aborted) abort();
    else signal?.addEventListener('abort', abort);
    // The function may await the step later, or never.
    call.promise.allowRejection();
    return promise;
  }

  /** A loop that repeats a pending `receive` has probably left that one behind in a race. */
  #noteOvertaken(step: StepName): void {
    const earlier = this.waiting.get(keyOf({ ...step, number: (step.number ?? 1) - 1 }));
    if (earlier === undefined || earlier.turn === this.turn) return;
    if (!earlier.promise.isAwaited || earlier.promise.hasLostRace) return;
    this.overtaken.add(earlier);
  }

  /** A function that makes a call after some failures has handled them. */
  #noteFailuresHandled(later: StepName): void {
    const last = this.failures.at(-1);
    if (last === undefined) return;
    this.handled = { failed: last.step, later, turn: this.turn };
    this.handledFailures.push(...this.failures);
    this.failures.length = 0;
  }

  /** Returns whether the result of a call is going to belong between stored results. */
  #isInsertion(key: string, stored: LoggedStep | undefined): boolean {
    if (stored === undefined) return this.isBehind;
    const isUnfinished = isOpen(stored) || this.#log.withdrawn.has(key);
    return isUnfinished && isInserted(stored);
  }

  #messageOf({ message }: Request): unknown {
    if (message === undefined) return undefined;
    try {
      return this.#environment.copy(message.value, message.subject, message.subject === 'reply');
    } catch {
      // Sending it fails in the same way, and reports the error as for any other sender.
      return message.value;
    }
  }

  #checkAwake(): void {
    if (!this.#isAwake && this.end === undefined) scope.run(undefined, this.#onStray);
  }
}
