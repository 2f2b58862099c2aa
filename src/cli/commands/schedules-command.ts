import { Command } from 'commander';
import { EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { roundingProblemIn } from '../../support/json-text.ts';
import type { ScheduleAction, ScheduleName } from '../../tools/inspector/api/operator.ts';
import { scheduleProblemOf } from '../../tools/inspector/api/schedule-text.ts';
import type { Json } from '../../web/json.ts';
import { printItems } from '../actors/read-commands.ts';
import { addSubcommand, type Work } from '../actors/subcommand.ts';
import { note, print, printJson, type Terminal } from '../actors/terminal.ts';
import { clockText, nameText } from '../actors/wording.ts';
import { USAGE_OUTPUT } from '../output/usage-errors.ts';

const CHANGES = {
  pause: ['Start no further run. Active runs continue.', 'is paused'],
  resume: ['End a pause, without making up for its occurrences.', 'is resumed'],
  run: ['Start a run now, even during a pause or beside an active one.', 'has started'],
  set: ['Create or change a schedule, as in \'{"machine":"backUp","cron":"0 2 * * *"}\'.', 'is set'],
  delete: ['Delete a schedule, but not its runs.', 'is deleted'],
} as const;

/** `synod schedules`: commands for the schedules of a system. */
export function schedulesCommand(
  setExitStatus: (status: number) => void,
  terminal: Terminal = process,
): Command {
  const parent = new Command('schedules')
    .description('Show, set, pause, resume, run and delete schedules.')
    .configureOutput(USAGE_OUTPUT)
    .exitOverride();
  const group = { parent, terminal, setExitStatus };
  addSubcommand(
    group,
    new Command('list')
      .description('List the schedules with their next and their last run.')
      .arguments('[schedule]'),
    (_, [schedule]) => list(schedule === undefined ? {} : { schedule }),
  );
  for (const action of Object.keys(CHANGES) as ScheduleAction[])
    addSubcommand(
      group,
      new Command(action)
        .description(CHANGES[action][0])
        .arguments(action === 'set' ? '<schedule> <definition>' : '<schedule>'),
      (_, [schedule = '', text]) =>
        change(action, { schedule, ...(text !== undefined && { definition: definitionIn(text) }) }),
    );
  return parent;
}

function list(request: Partial<ScheduleName>): Work {
  return async (run) => {
    const heading = ['SCHEDULE', 'MACHINE', 'CRON', 'NEXT', 'LAST', 'STATUS', 'PROBLEM'];
    const printed = await printItems(run, heading, run.operator.schedules(request, run.signal), (one) => [
      nameText(one.id),
      nameText(one.machine),
      `${one.cron} ${one.timeZone}`,
      one.isPaused ? 'paused' : clockText(one.nextAt),
      clockText(one.lastRun?.at),
      one.lastRun?.status ?? '-',
      scheduleProblemOf(one) ?? '',
    ]);
    if (printed === 0) note(run.terminal, 'There are no schedules.');
    return EXIT_OK;
  };
}

function change(action: ScheduleAction, request: ScheduleName): Work {
  return async ({ operator, terminal, isJson, hasMachines }) => {
    const { schedule } = request;
    if (action === 'set' && !hasMachines)
      throw new UsageError(
        'set needs --url, because only your application can check the machine and the input',
      );
    const started = await operator.changeSchedule(action, request);
    const words = [nameText(schedule), CHANGES[action][1], ...Object.values(started).map(nameText)];
    if (isJson) await printJson(terminal, { schedule, action, ...started });
    else await print(terminal, [`The schedule ${words.join(' ')}.`]);
    return EXIT_OK;
  };
}

function definitionIn(text: string): Json {
  const problem = roundingProblemIn(text, true);
  if (problem !== undefined) throw new UsageError(problem);
  try {
    return JSON.parse(text);
  } catch {
    throw new UsageError('the definition must be JSON, such as \'{"machine":"backUp","cron":"0 2 * * *"}\'');
  }
}
