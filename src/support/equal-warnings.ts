import type { Cancel } from '../../actors/core/world.ts';
import { realClock } from '../../actors/platform/real-time.ts';
import { SynodError, type Warning } from '../../actors/support/errors.ts';
import { emitWarning } from '../../actors/support/inert.ts';

/** How long repetitions are counted before their number is printed. It doubles for as long as they continue. */
const PERIOD_MS = { first: 5000, max: 300_000 };

interface Kind {
  /** The repetitions that have not been reported, and the last of them. */
  count: number;
  last: Warning;
  cancelTimer: Cancel;
}

/** The printers that have unreported repetitions. */
const counting = new Set<EqualWarnings>();

/** Reports the repetitions of all printers now, because the process may be about to exit. */
export function flushEqualWarnings(): void {
  for (const printer of counting) printer.flush();
}

/** Emits the first of several equal warnings immediately, and the number of the others later. */
export class EqualWarnings {
  readonly #kinds = new Map<string, Kind>();

  /** @param key The same for all warnings that differ only in their actor. */
  emit(key: string, warning: Warning): void {
    const kind = this.#kinds.get(key);
    if (kind === undefined) {
      emitWarning(warning);
      this.#kinds.set(key, { count: 0, last: warning, cancelTimer: this.#reportAfter(key, PERIOD_MS.first) });
      return;
    }
    kind.count += 1;
    kind.last = warning;
    if (counting.size === 0) process.on('beforeExit', flushEqualWarnings);
    counting.add(this);
  }

  /** Reports all repetitions now. */
  flush(): void {
    for (const kind of this.#kinds.values()) {
      kind.cancelTimer();
      report(kind);
    }
    this.#kinds.clear();
    this.#stopCounting();
  }

  #reportAfter(key: string, periodMs: number): Cancel {
    const due = (): void => {
      const kind = this.#kinds.get(key)!;
      if (kind.count === 0) this.#kinds.delete(key);
      else kind.cancelTimer = this.#reportAfter(key, Math.min(2 * periodMs, PERIOD_MS.max));
      report(kind);
      if (this.#kinds.size === 0) this.#stopCounting();
    };
    return realClock.after(periodMs, due, false);
  }

  #stopCounting(): void {
    if (counting.delete(this) && counting.size === 0) process.off('beforeExit', flushEqualWarnings);
  }
}

function report(kind: Kind): void {
  const { count, last } = kind;
  kind.count = 0;
  if (count === 1) emitWarning(last);
  if (count > 1)
    emitWarning(
      new SynodError(
        last.code as `SYNOD_${string}`,
        `${count} more warnings were equal. The last one: ${last.message}`,
      ),
    );
}
