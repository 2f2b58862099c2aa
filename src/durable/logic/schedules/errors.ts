import { SynodError } from '../../../../actors/support/errors.ts';

export class ScheduleBlockedError extends SynodError {
  constructor(schedule: string, cause: string) {
    super('SYNOD_SCHEDULE_BLOCKED', `the schedule '${schedule}' cannot start its run, because ${cause}`);
  }

  static ofMachine(schedule: string, machine: string): ScheduleBlockedError {
    return new ScheduleBlockedError(
      schedule,
      `the machines module does not export '${machine}'. Deploy that machine, or change or delete the schedule`,
    );
  }

  static ofClock(schedule: string, error: string): ScheduleBlockedError {
    return new ScheduleBlockedError(
      schedule,
      `its process rejects its times (${error}). Upgrade Node.js there, or change the schedule`,
    );
  }
}

export class CronChangedError extends SynodError {
  constructor(name: string, step: string, expression: string) {
    super(
      'SYNOD_CRON_CHANGED',
      `the sleep '${step}' of '${name}' has started under another cron expression than '${expression}', and keeps its due time. ` +
        'For a recurring job whose times can change, use system.schedule (docs/actors/schedules.md)',
    );
  }
}

export class CronMisreadError extends SynodError {
  constructor(subject: string, explanation: string) {
    super('SYNOD_CRON_MISREAD', `${subject} may not run when you expect: ${explanation}`);
  }
}

export class ScheduleSkippingError extends SynodError {
  constructor(schedule: string, count: number, run: { readonly machine: string; readonly id: string }) {
    super(
      'SYNOD_SCHEDULE_SKIPPING',
      `the schedule '${schedule}' has skipped ${count} occurrences in a row, because its run ${run.machine} '${run.id}' is still active. ` +
        'Resume or cancel that run, give it a timeout, or set `overlaps`',
    );
  }
}

export class ScheduleRewoundError extends SynodError {
  constructor(schedule: string, nowMs: number, nextMs: number) {
    const [now, next] = [nowMs, nextMs].map((ms) => new Date(ms).toISOString());
    super(
      'SYNOD_SCHEDULE_REWOUND',
      `the clock has gone back to ${now} since the schedule '${schedule}' last read it. The schedule continues at ${next}, ` +
        'and does not repeat the occurrences that it has started early. Check the time synchronization of this host',
    );
  }
}
