import { checkOption, required } from '../../../../actors/support/options.ts';
import type { StepsDefinition, StepsHost } from './definition.ts';
import { BadStepError } from './errors.ts';
import { methodsFor, type Request } from './requests.ts';
import { scope } from './scope.ts';
import { hasResult, keyOf, type StepLog } from './step-log.ts';
import type { StepName, Steps, StoredStep } from './types.ts';

/** A name is a state value, and part of the id of a child. */
const NAME = required({
  expected: 'a name of 1 to 200 characters',
  accepts: (value) =>
    typeof value === 'string' && value !== '' && value.length <= 200 && value !== '__proto__',
});

/** A step that the function has asked for. */
export interface Call {
  readonly key: string;
  readonly step: StepName;
  readonly request: Request;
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
  readonly #environment: Environment;
  readonly #log: StepLog;
  readonly #onStray: () => void;
  readonly #counts = new Map<string, number>();
  #calls: Call[] = [];
  /** The keys of the waiting calls that have a result. */
  readonly #ready: string[] = [];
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
    for (let key = this.#ready.pop(); key !== undefined; key = this.#ready.pop()) {
      const call = this.waiting.get(key);
      if (call === undefined) continue;
      const { copy } = this.#environment;
      this.last = this.#log.get(key)!;
      // The function may change its copy.
      call.settle({ status: this.last.status, output: copy(this.last.output), error: copy(this.last.error) });
      return true;
    }
    return false;
  }

  #ask(name: string, request: Request): Promise<unknown> {
    const { kind, options: { id, signal } = {} } = request;
    checkOption(NAME, name, 'name');
    if (scope.getStore() === 'step') throw new BadStepError(`${kind}('${name}')`, 'nested');
    this.#checkAwake();
    const first: StepName = { kind, name, ...(id !== undefined && { id: String(id) }) };
    const number = (this.#counts.get(keyOf(first)) ?? 0) + 1;
    this.#counts.set(keyOf(first), number);
    const step = number === 1 ? first : { ...first, number };
    const key = keyOf(step);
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
      const call = { key, step, request, settle };
      this.seen.add(key);
      this.waiting.set(key, call);
      this.#calls.push(call);
      if (hasResult(this.#log.get(key))) this.#ready.push(key);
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
