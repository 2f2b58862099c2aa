import type { Clock } from '../../../../actors/core/world.ts';
import { BadOptionError } from '../../../errors.ts';
import { EventTimes } from '../../checks/event-times.ts';
import { type Call, type EndCall, type Ending, type History, HistoryRecorder } from '../../checks/history.ts';
import { endingFor } from '../../checks/linearizability/custom-model.ts';
import type { ProtocolDefinition } from './definition.ts';
import { BadProtocolError, located, userLocationOf } from './mistakes.ts';

/** The operations of the models whose result is a value. */
export const READS: readonly string[] = ['read', 'get'];

/** Fewer calls of one kind may all have timed out by chance. */
const UNENDED_MIN = 5;

/** Records the calls that a workload reports with `invoke`. */
export class CallRecorder {
  /** The number of calls so far. */
  count = 0;
  readonly #model: ProtocolDefinition['model'];
  readonly #recorder: HistoryRecorder;
  readonly #idleProcesses: number[] = [];
  /** The time of each event of the history, if there is a clock. */
  readonly times: EventTimes | undefined;
  /** The number of calls, by their `f`. */
  readonly #invoked = new Map<string, number>();
  readonly #ended = new Set<string>();
  /** By `f`: the note on a result without a `value`, or undefined once one has had it. */
  readonly #valueless = new Map<string, string | undefined>();
  #processes = 0;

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

  /** A process of a history has at most one open operation, and is retired by an unknown outcome. */
  invoke(call: Omit<Call, 'process'>): EndCall {
    if (this.#model === undefined)
      throw new BadOptionError(
        'model',
        undefined,
        "'register', 'kv' or your own model if the workload calls invoke",
      );
    this.count += 1;
    const process = this.#idleProcesses.pop() ?? this.#processes++;
    const end = this.#recorder.invoke({ ...call, process });
    this.#invoked.set(call.f, (this.#invoked.get(call.f) ?? 0) + 1);
    return (outcome, ending) => {
      const isBare = ending !== undefined && typeof ending !== 'object';
      // The history would lack the result, so a wrong one could pass.
      if (isBare && outcome === 'ok' && !['write', 'put'].includes(call.f)) {
        const problem = `the result of "${call.f}" is not an object. Pass it as in end('ok', { value }) or end('ok', { applied })`;
        throw new BadProtocolError(located(userLocationOf(new Error()), problem));
      }
      if (outcome === 'ok' && READS.includes(call.f)) this.#noteRead(call.f, ending);
      end(outcome, endingFor(this.#model, ending));
      this.#ended.add(call.f);
      if (outcome !== 'info') this.#idleProcesses.push(process);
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
