import { type ActorKey, keyOf, namesOf } from '../../messages/addresses.ts';
import type { ActorStatus } from '../../messages/summary.ts';
import type { RetentionSettings } from '../../settings.ts';
import type { Intake } from '../delivery/intake.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { byTime } from '../state/index-scans.ts';
import { type Expiring, Sweeper, type SweeperOptions } from '../storage/sweeper.ts';

interface Ended extends Expiring {
  readonly key: ActorKey;
}

interface RetentionOptions extends SweeperOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly runner: Runner;
  readonly intake: Intake;
}

/** Starts removing finished and failed actors, as far as the settings ask for it. */
export function startRetention(options: RetentionOptions, { doneMs, failedMs }: RetentionSettings): void {
  const [done, failed] = [startSweeper(options, 'done', doneMs), startSweeper(options, 'error', failedMs)];
  options.index.onEnded = (key, { status, enteredAt }) =>
    (status === 'done' ? done : failed)?.note({ key, sinceMs: enteredAt });
}

/** Stops the actors that have had a status for a certain time, which deletes their data. */
function startSweeper(
  options: RetentionOptions,
  status: ActorStatus,
  keptMs: number,
): Sweeper<Ended> | undefined {
  if (keptMs === Number.POSITIVE_INFINITY) return undefined;
  const { directory, index, runner, intake, reads } = options;
  const sweeper = new Sweeper<Ended>(options, {
    keptMs,
    *stored(enteredAt) {
      const from = { kind: 'time', enteredAt, indexedId: '' } as const;
      for (const { actor } of byTime(reads.journal, index.groups({ status }), undefined, from))
        yield { key: keyOf(actor), sinceMs: actor.enteredAt };
    },
    probe: ({ key }) => directory.probe(key),
    remove({ key }, nowMs) {
      const actor = directory.find(key);
      if (actor === undefined) return;
      // An unloaded mailbox may hold a `retry` or a `stop`.
      if (actor.mailbox.length > 0) runner.advance(actor);
      const { summary, stops } = actor;
      if (summary?.status === status && summary.enteredAt + keptMs <= nowMs && stops === 0)
        intake.accept({ kind: 'stop', ...namesOf(key) });
    },
  });
  sweeper.sweep();
  return sweeper;
}
