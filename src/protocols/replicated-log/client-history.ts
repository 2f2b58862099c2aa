import type { Clock } from '../../../actors/core/world.ts';
import { EventTimes } from '../../tools/checks/event-times.ts';
import type { Call, EndCall, HistoryEvent, Process } from '../../tools/checks/history.ts';
import { checkLinearizability, History, HistoryRecorder } from '../../tools/checks/index.ts';
import { expectOk } from '../../tools/simulation/violation.ts';

/** The calls of all clients. If the cluster is restored from a copy, its history goes back with it. */
export class ClientHistory {
  readonly #recorder: HistoryRecorder;
  readonly #timesMs: number[] = [];
  /** The indexes of the events that a restore has undone. */
  readonly #undone = new Set<number>();

  constructor(clock: Clock) {
    this.#recorder = new HistoryRecorder(() => this.#timesMs.push(clock.now()));
  }

  /** The number of events so far. */
  get length(): number {
    return this.#timesMs.length;
  }

  get calls(): number {
    return this.#recorder.history.operations.length;
  }

  invoke(call: Call): EndCall {
    return this.#recorder.invoke(call);
  }

  /**
   * Undoes the events after the first `length`. A call that was in flight then gets an unknown outcome, and so does
   * a later one that its client may send again.
   */
  goBack(length: number, mayBeResent: (process: Process) => boolean): void {
    for (const [index, { type, process }] of this.#recorder.history.events.entries())
      if (index >= length && !(type === 'invoke' && mayBeResent(process))) this.#undone.add(index);
  }

  /** @throws Violation if the history since the last restore, and before its copy, is not linearizable. */
  check(): void {
    const { history, times } = this.surviving();
    expectOk('linearizable', checkLinearizability(history, 'kv'), times);
  }

  /** Returns the events that no restore has undone, and their times. */
  surviving(): { readonly history: History; readonly times: EventTimes } {
    let atMs = 0;
    const times = new EventTimes(() => atMs);
    const events: HistoryEvent[] = [];
    for (const [index, event] of this.#recorder.history.events.entries()) {
      if (this.#undone.has(index)) continue;
      events.push(event);
      atMs = this.#timesMs[index]!;
      times.note();
    }
    return { history: new History(events), times };
  }
}
