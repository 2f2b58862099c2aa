import type { Clock } from '../../../../actors/core/world.ts';
import { checkOption } from '../../../../actors/support/options.ts';
import { BadOptionError } from '../../../errors.ts';
import { EventTimes } from '../../checks/event-times.ts';
import {
  type EndCall,
  type Ending,
  type History,
  HistoryRecorder,
  PROCESS,
  type Process,
} from '../../checks/history.ts';
import { endingFor } from '../../checks/linearizability/custom-model.ts';
import { type ConsistencyModel, MODEL_NAMES, nameOfModel } from '../../checks/models.ts';
import type { ClientCall, ProtocolDefinition } from './definition.ts';
import { BadProtocolError, located, userLocationOf } from './mistakes.ts';

/** The operations of the models whose result is a value. */
export const READS: readonly string[] = ['read', 'get'];

/** The values of `model`, for error messages. */
export const ANY_MODEL = `${MODEL_NAMES.map((name) => `'${name}'`).join(', ')} or your own model`;

/** Returns whether a call is a transaction with a read. Without a result, each of its reads would count as nil. */
export function isReadingTransaction(model: ConsistencyModel, { value }: ClientCall): boolean {
  if (nameOfModel(model) !== 'transactions' || !Array.isArray(value)) return false;
  return value.some((step) => step?.[0] === 'r');
}

/**
 * Returns the session of a call, or undefined if the model has no sessions.
 * @throws BadOptionError if the call names a session that is invalid, or that the model would ignore.
 */
export function sessionOf(
  model: ConsistencyModel,
  { session }: ClientCall,
  client: number,
): Process | undefined {
  checkOption(PROCESS, session, 'call.session');
  // In a drawing, the sessions 1 and '1' would look the same.
  if (nameOfModel(model) === 'sessions') return String(session ?? client);
  if (session === undefined) return undefined;
  throw new BadOptionError('call.session', session, "no session unless the model is 'sessions'");
}

/** The processes of a history that belong to one session, or to none. A process has at most one open operation. */
interface ProcessPool {
  readonly idle: Process[];
  size: number;
}

/** Fewer calls of one kind may all have timed out by chance. */
const UNENDED_MIN = 5;

/** Records the calls that a workload reports with `invoke`. */
export class CallRecorder {
  /** The number of calls so far. */
  count = 0;
  readonly #model: ProtocolDefinition['model'];
  readonly #recorder: HistoryRecorder;
  readonly #pools = new Map<Process | undefined, ProcessPool>();
  /** The time of each event of the history, if there is a clock. */
  readonly times: EventTimes | undefined;
  /** The number of calls, by their `f`. */
  readonly #invoked = new Map<string, number>();
  readonly #ended = new Set<string>();
  /** By `f`: the note on a result without a `value`, or undefined once one has had it. */
  readonly #valueless = new Map<string, string | undefined>();

  constructor({ model }: ProtocolDefinition, clock?: Clock) {
    this.#model = model;
    this.times = clock && new EventTimes(() => clock.now());
    this.#recorder = new HistoryRecorder(this.times?.note);
  }

  /** Names the kinds of calls that never ended. Any model accepts those. */
  get notes(): string[] {
    return [...this.#invoked]
      .filter(([f, count]) => count >= UNENDED_MIN && !this.#ended.has(f))
      .map(
        ([f]) =>
          `no "${f}" of a run has ended, so the model could not check one. Call the function that invoke returns`,
      );
  }

  /** Names the kinds of reads whose results had other fields, but never a `value`. The history has them as nil. */
  get doubts(): string[] {
    return [...this.#valueless.values()].filter((note) => note !== undefined);
  }

  get history(): History {
    return this.#recorder.history;
  }

  /** Records the start of a call by the client with this number. */
  invoke(call: ClientCall, client: number): EndCall {
    const model = this.#model;
    if (model === undefined)
      throw new BadOptionError('model', undefined, `${ANY_MODEL} if the workload calls invoke`);
    const session = sessionOf(model, call, client);
    const pool = this.#pools.getOrInsertComputed(session, () => ({ idle: [], size: 0 }));
    const process = pool.idle.pop() ?? addProcess(pool, session);
    const { session: _, ...recorded } = call;
    this.count += 1;
    const end = this.#recorder.invoke({ ...recorded, process });
    this.#invoked.set(call.f, (this.#invoked.get(call.f) ?? 0) + 1);
    return (outcome, ending) => {
      const isBare = ending !== undefined && typeof ending !== 'object';
      // The history would lack the result, so a wrong one could pass.
      if (isBare && outcome === 'ok' && !['write', 'put'].includes(call.f)) {
        const problem = `the result of "${call.f}" is not an object. Pass it as in end('ok', { value }) or end('ok', { applied })`;
        throw new BadProtocolError(located(userLocationOf(new Error()), problem));
      }
      if (outcome === 'ok' && ending?.value === undefined && isReadingTransaction(model, call)) {
        const problem = `a transaction that reads has no result. Pass its steps with the values that it has read, as in end('ok', { value: [['r', 'x', 1]] })`;
        throw new BadProtocolError(located(userLocationOf(new Error()), problem));
      }
      if (outcome === 'ok' && READS.includes(call.f)) this.#noteRead(call.f, ending);
      end(outcome, endingFor(model, ending));
      this.#ended.add(call.f);
      // An unknown outcome retires a process, but the guarantees of a session outlast it.
      if (outcome !== 'info' || session !== undefined) pool.idle.push(process);
    };
  }

  #noteRead(f: string, ending: Ending = {}): void {
    if ('value' in ending) this.#valueless.set(f, undefined);
    const fields = Object.keys(ending);
    if (this.#valueless.has(f) || fields.length === 0) return;
    const problem = `"${f}" ends with { ${fields.join(', ')} }, so it counts as nil. Pass its result as in end('ok', { value })`;
    this.#valueless.set(f, located(userLocationOf(new Error()), problem));
  }
}

/** Calls of one session that overlap have no order, so the later one starts a session of its own. */
function addProcess(pool: ProcessPool, session: Process | undefined): Process {
  const number = pool.size++;
  if (session === undefined) return number;
  return number === 0 ? session : `${session} (${number + 1})`;
}
