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
