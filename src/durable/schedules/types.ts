import type { AnyStateMachine } from 'xstate';
import type { MachineName, MachineOf } from '../client/types.ts';
import type { Job } from '../queues/types.ts';

/** When a schedule starts its runs. */
export interface ScheduleTimes {
  /** Minute, hour, day, month and weekday, optionally preceded by the second, as in `0 2 * * *`. */
  readonly cron: string;
  /** An IANA time zone, such as `Europe/Berlin`. Defaults to `UTC`. */
  readonly timeZone?: string | undefined;
  /**
   * Whether to start a run while the previous one is active. By default, such an occurrence is skipped.
   *
   * At each occurrence, Synod checks the last scheduled run, and up to 100 runs that `runNow` has started
   * since. It skips the occurrence if one of them is active. Synod warns with `SYNOD_SCHEDULE_SKIPPING` after
   * 3 skips in a row, then after 30, after 300, and so on.
   */
  readonly overlaps?: boolean | undefined;
}

/** The argument of `schedule.set`: the name of an exported machine, the input of each run, and the times. */
export type ScheduleDefinition<
  Module = Record<string, AnyStateMachine>,
  Name extends MachineName<Module> = MachineName<Module>,
> = ScheduleTimes & { readonly machine: Name } & Omit<Job<MachineOf<Module, Name>>, 'id'>;

/** The argument of `schedule.update`: the fields of a definition that change. */
export type ScheduleChanges = Partial<ScheduleDefinition>;

/** A run that a schedule has started. */
export interface ScheduledRun {
  readonly id: string;
  /** Its due time, or the time of `runNow`, in milliseconds since the Unix epoch. */
  readonly at: number;
  /** Set if the schedule has another machine by now. */
  readonly machine?: string;
}

/** The result of `schedule.describe()`. */
export interface ScheduleDescription {
  readonly id: string;
  readonly machine: string;
  readonly input: unknown;
  readonly cron: string;
  readonly timeZone: string;
  readonly overlaps?: true;
  readonly isPaused: boolean;
  /** The next occurrence, in milliseconds since the Unix epoch. Undefined during a pause. */
  readonly nextAt: number | undefined;
  readonly lastRun: ScheduledRun | undefined;
  /**
   * Set if the latest `count` occurrences were skipped, the last of them because `activeRun` had not ended. The
   * field disappears when an occurrence starts a run again.
   */
  readonly skipped?: { readonly count: number; readonly lastAt: number; readonly activeRun: ScheduledRun };
  /** Set if `cron` or `timeZone` means something else in another scheduler. Says what to write instead. */
  readonly misreading?: string;
  /**
   * Set while the schedule cannot start its runs.
   *
   * If a deploy has removed the machine, the run that is due starts once the machine is back, or `set` names another.
   */
  readonly blocked?: { readonly code: string; readonly message: string };
}
