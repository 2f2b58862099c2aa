import { isWait, type StepsDefinition } from './definition.ts';
import type { StepsHost } from './host.ts';
import { methodsFor, type Request } from './requests.ts';
import { BadStepError, scope } from './scope.ts';
import { hasResult, keyOf, type StepLog } from './step-log.ts';
import type { StepName, Steps, StoredStep } from './types.ts';

/** The distance between the positions of inserted steps. Sums of it are exact. */
const PLACE_STEP = 2 ** -20;

/** A step that the function has asked for. */
export interface Call {
  readonly key: string;
  readonly step: StepName;
  readonly request: Request;
  /** How many results the function had received before the call. */
  readonly turn: number;
  /** The position of the result of a new step that later results wait for. */
  place?: number;
  settle(result: Pick<StoredStep, 'status' | 'output' | 'error'>): void;
}

/** All that an execution needs besides the stored steps. */
export interface Environment extends Pick<Steps, 'input' | 'self' | 'actorOf'>, Pick<StepsHost, 'copy'> {
  readonly definition: StepsDefinition;
}

function ignore(): void {}

/**
 * One call of a durable function. It starts nothing: it only notes what the function asks for, and passes it the results
 * in the log, one at a time and in their original order. The function then makes the same choices in every execution.
 */
export class Execution {
  /** The calls whose promise is pending, and the keys of all calls so far. */
  readonly waiting: Map<string, Call> = new Map();
  readonly seen: Set<string> = new Set();
  /** Set once the function has returned or thrown. */
  end: Pick<StoredStep, 'status' | 'output' | 'error'> | undefined;
  /** The last result that the function has received. */
  last: StoredStep | undefined;
  /** The errors that it has received since its last call. */
  failures: StoredStep[] = [];
  /** The last error that it has followed up with a call, and that call. */
  handled: readonly [failed: StepName, later: StepName] | undefined;
  /**
   * A step that a deploy has inserted must not change the winner of a race, so later results wait for it. These keys are
   * known to be inserted. So is a call that follows a result while a concurrent one is ready. Undefined: none are.
   */
  inserted: ReadonlySet<string> | undefined;
  readonly #environment: Environment;
  readonly #log: StepLog;
  readonly #onStray: () => void;
  readonly #counts = new Map<string, number>();
  #calls: Call[] = [];
  /** The keys of the waiting calls that have a result. */
  readonly #ready: string[] = [];
  /** The calls that may be inserted steps. A wait is not, because it could hold the others back forever. */
  readonly #candidates = new Set<Call>();
  #turn = 0;
  #place = 0;
  #hasStarted = false;
  /** False while the function can only be waiting for its steps. */
  #isAwake = false;

  /** @param onStray Called if something other than a step has woken the function. */
  constructor(environment: Environment, log: StepLog, onStray: () => void = ignore) {
    this.#environment = environment;
    this.#log = log;
    this.#onStray = onStray;
  }

  /** Runs the function until it waits only for steps that have no result. Yields whenever promise jobs must run. */
  *catchUp(): Generator<void, void> {
    this.#isAwake = true;
    if (!this.#hasStarted) yield this.#start();
    while (this.end === undefined && this.#passResult()) yield;
    this.#isAwake = false;
  }

  /** Returns the calls since the last use of this method. */
  takeCalls(): Call[] {
    const calls = this.#calls;
    this.#calls = [];
    return calls;
  }

  /** Notes that the log has gained the result of a step. */
  noteResult(key: string): void {
    if (this.waiting.has(key)) this.#ready.push(key);
  }

  #start(): void {
    const { definition, input, self, actorOf, copy } = this.#environment;
    const methods = methodsFor((name, request) => this.#ask(name, request));
    const steps: Steps = { ...methods, input: copy(input), services: definition.services, self, actorOf };
    const end = (end: Execution['end']): void => {
      this.#checkAwake();
      this.end = end;
    };
    this.#hasStarted = true;
    new Promise((resolve) => resolve(scope.run('body', definition.run, steps))).then(
      (output) => end({ status: 'done', output }),
      (error) => end({ status: 'error', error }),
    );
  }

  #passResult(): boolean {
    const orderOf = (key: string): number => this.#log.get(key)!.order ?? 0;
    this.#ready.sort((one, other) => orderOf(other) - orderOf(one));
    while (this.#ready.length > 0 && !this.waiting.has(this.#ready.at(-1)!)) this.#ready.pop();
    const call = this.waiting.get(this.#ready.at(-1)!);
    if (call === undefined || this.#isHeldBack(call, orderOf(call.key))) return false;
    const { copy } = this.#environment;
    const last = this.#log.get(this.#ready.pop()!)!;
    this.last = last;
    this.#turn += 1;
    if (last.status === 'error') this.failures.push(last);
    // The function may change its copy.
    call.settle({ status: last.status, output: copy(last.output), error: copy(last.error) });
    return true;
  }

  #isHeldBack({ turn }: Call, order: number): boolean {
    let isHeldBack = false;
    for (const call of this.#candidates) {
      const stored = this.#log.get(call.key);
      const isNew = stored === undefined;
      if (isNew && this.inserted !== undefined && call.turn > turn) call.place ??= this.#nextPlace();
      const place = isNew ? call.place : stored.order;
      if (!this.waiting.has(call.key) || (!isNew && (hasResult(stored) || place === undefined)))
        this.#candidates.delete(call);
      else isHeldBack ||= place !== undefined && place < order;
    }
    return isHeldBack;
  }

  #nextPlace(): number {
    this.#place = Math.max(this.#place, this.last?.order ?? 0) + PLACE_STEP;
    return this.#place;
  }

  #ask(name: string, request: Request): Promise<unknown> {
    const { kind, options: { id, signal } = {} } = request;
    if (scope.getStore() === 'step') throw new BadStepError(`${kind}('${name}')`, 'nested');
    this.#checkAwake();
    const first: StepName = { kind, name, ...(id !== undefined && { id: String(id) }) };
    const number = (this.#counts.get(keyOf(first)) ?? 0) + 1;
    this.#counts.set(keyOf(first), number);
    const step = number === 1 ? first : { ...first, number };
    const key = keyOf(step);
    if (this.failures.length > 0) [this.handled, this.failures] = [[this.failures.at(-1)!, step], []];
    const promise = new Promise((resolve, reject) => {
      const settle: Call['settle'] = ({ status, output, error }) => {
        this.waiting.delete(key);
        signal?.removeEventListener('abort', abort);
        if (status === 'done') resolve(output);
        else reject(error);
      };
      const abort = (): void => {
        this.#checkAwake();
        settle({ status: 'aborted', error: signal!.reason });
      };
      const call: Call = { key, step, request, turn: this.#turn, settle };
      const stored = this.#log.get(key);
      if (!isWait(kind)) {
        this.#candidates.add(call);
        if (stored === undefined && this.inserted?.has(key)) call.place = this.#nextPlace();
        else if (stored?.order !== undefined && stored.order % 1 > 0)
          this.#place = Math.max(this.#place, stored.order);
      }
      this.seen.add(key);
      this.waiting.set(key, call);
      this.#calls.push(call);
      if (hasResult(stored)) this.#ready.push(key);
      if (signal?.aborted) abort();
      else signal?.addEventListener('abort', abort);
    });
    // The function may await the step later, or never.
    promise.catch(ignore);
    return promise;
  }

  #checkAwake(): void {
    if (!this.#isAwake && this.end === undefined) scope.run(undefined, this.#onStray);
  }
}
