import { BadOptionError } from '../../../errors.ts';
import { type Call, type EndCall, type History, HistoryRecorder } from '../../checks/history.ts';
import type { ProtocolDefinition } from './definition.ts';

/** Records the calls that a workload reports with `invoke`. */
export class CallRecorder {
  /** The number of calls so far. */
  count = 0;
  readonly #model: ProtocolDefinition['model'];
  readonly #recorder = new HistoryRecorder();
  readonly #idleProcesses: number[] = [];
  #processes = 0;

  constructor({ model }: ProtocolDefinition) {
    this.#model = model;
  }

  get history(): History {
    return this.#recorder.history;
  }

  /** A process of a history has at most one open operation, and is retired by an unknown outcome. */
  invoke(call: Omit<Call, 'process'>): EndCall {
    if (this.#model === undefined)
      throw new BadOptionError('model', undefined, "'register' or 'kv' if the workload calls invoke");
    this.count += 1;
    const process = this.#idleProcesses.pop() ?? this.#processes++;
    const end = this.#recorder.invoke({ ...call, process });
    return (outcome, ending) => {
      end(outcome, ending);
      if (outcome !== 'info') this.#idleProcesses.push(process);
    };
  }
}
