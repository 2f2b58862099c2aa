import { type ActorKey, keyOf, machineOf, namesOf } from '../../messages/addresses.ts';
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
export function startRetention(options: RetentionOptions, settings: RetentionSettings): void {
  const own = new Map(Object.entries(settings.machines ?? {}));
  const start = (status: ActorStatus, field: 'doneMs' | 'failedMs'): ((ended: Ended) => void) => {
    const keptMsOf = (machine: string): number => own.get(machine)?.[field] ?? settings[field];
    const sweepers = new Map<number, Sweeper<Ended> | undefined>();
    for (const keptMs of new Set([settings[field], ...Array.from(own.keys(), keptMsOf)]))
      sweepers.set(
        keptMs,
        startSweeper(options, status, keptMs, (machine) => keptMsOf(machine) === keptMs),
      );
    return (ended) => sweepers.get(keptMsOf(machineOf(ended.key)))?.note(ended);
  };
  const [done, failed] = [start('done', 'doneMs'), start('error', 'failedMs')];
  options.index.onEnded = (key, { status, enteredAt }) =>
    (status === 'done' ? done : failed)({ key, sinceMs: enteredAt });
}

/** Stops the actors that have had a status for a certain time, which deletes their data. */
function startSweeper(
  options: RetentionOptions,
  status: ActorStatus,
  keptMs: number,
  isSwept: (machine: string) => boolean,
): Sweeper<Ended> | undefined {
  if (keptMs === Number.POSITIVE_INFINITY) return undefined;
  const { directory, index, runner, intake, reads } = options;
  const sweeper = new Sweeper<Ended>(options, {
    keptMs,
    *stored(enteredAt) {
      const from = { kind: 'time', enteredAt, indexedId: '' } as const;
      const groups = index.groups({ status }).filter(({ machine }) => isSwept(machine));
      for (const { actor } of byTime(reads.journal, groups, undefined, from))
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
