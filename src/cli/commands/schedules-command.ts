import { isDeepStrictEqual } from 'node:util';
import { Command } from 'commander';
import type { Json } from '../../durable/web/json.ts';
import { EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { roundingProblemIn } from '../../support/json-text.ts';
import { shortened } from '../../support/text.ts';
import type { JsonSchedule, ScheduleName, ScheduleRequest } from '../../tools/inspector/api/operator.ts';
import { scheduleProblemOf } from '../../tools/inspector/api/schedule-text.ts';
import { printItems } from '../actors/read-commands.ts';
import { addSubcommand, type Run, type Work } from '../actors/subcommand.ts';
import { note, print, printJson, type Terminal } from '../actors/terminal.ts';
import { nameText } from '../actors/wording.ts';
import { USAGE_OUTPUT } from '../output/usage-errors.ts';

const CHANGES = {
  pause: ['Start no further run. Active runs continue.', 'is paused'],
  resume: ['End a pause, without making up for its occurrences.', 'is resumed'],
  run: ['Start a run now, even during a pause or beside an active one.', 'has started'],
  set: [
    'Create or replace a schedule, as in \'{"machine":"backUp","cron":"0 2 * * *"}\'. Needs --url.',
    'is set',
  ],
  update: ['Change only the given fields, as in \'{"cron":"0 3 * * *"}\'. Needs --url.', 'is updated'],
  delete: ['Delete a schedule, but not its runs.', 'is deleted'],
} as const;
type Change = keyof typeof CHANGES;

/** The commands that take JSON, each with the name of that argument. */
const JSON_ARGUMENTS: Partial<Record<Change, 'definition' | 'changes'>> = {
  set: 'definition',
  update: 'changes',
};
const FIELDS = ['machine', 'input', 'cron', 'timeZone', 'overlaps'] as const;
const VALUE_LENGTH_MAX = 1000;

/** `synod schedules`: commands for the schedules of a system. */
export function schedulesCommand(
  setExitStatus: (status: number) => void,
  terminal: Terminal = process,
): Command {
  const parent = new Command('schedules')
    .description('Show, set, update, pause, resume, run and delete schedules.')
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
  for (const action of Object.keys(CHANGES) as Change[]) {
    const name = JSON_ARGUMENTS[action];
    addSubcommand(
      group,
      new Command(action)
        .description(CHANGES[action][0])
        .arguments(name ? `<schedule> <${name}>` : '<schedule>'),
      (_, [schedule = '', text = '']) =>
        change(action, { schedule, ...(name && { [name]: jsonIn(text, name) }) }),
    );
  }
  return parent;
}

function list(request: Partial<ScheduleName>): Work {
  return async (run) => {
    const heading = ['SCHEDULE', 'MACHINE', 'CRON', 'NEXT', 'LAST', 'STATUS', 'PROBLEM'];
    const printed = await printItems(run, heading, run.operator.schedules(request, run.signal), (one) => [
      nameText(one.id),
      nameText(one.machine),
      `${one.cron} ${one.timeZone}`,
      one.isPaused ? 'paused' : run.times.clock(one.nextAt),
      run.times.clock(one.lastRun?.at),
      one.lastRun?.status ?? '-',
      scheduleProblemOf(one) ?? '',
    ]);
    if (printed === 0) note(run.terminal, 'There are no schedules.');
    return EXIT_OK;
  };
}

function change(action: Change, request: ScheduleRequest): Work {
  return async (run) => {
    const { operator, terminal, isJson, hasMachines } = run;
    const { schedule } = request;
    const isRedefining = action === 'set' || action === 'update';
    if (isRedefining && !hasMachines)
      throw new UsageError(
        `${action} needs --url, because only your application can check the machine and the input`,
      );
    if (isDeepStrictEqual(request.changes, {}))
      throw new UsageError(`the changes must name at least one field: ${FIELDS.join(', ')}`);
    const before = isRedefining ? await find(run, schedule) : undefined;
    const started = await operator.changeSchedule(isRedefining ? 'set' : action, request);
    const words = [nameText(schedule), CHANGES[action][1], ...Object.values(started).map(nameText)];
    if (isJson) await printJson(terminal, { schedule, action, ...started });
    else await print(terminal, [`The schedule ${words.join(' ')}.`]);
    const after = isRedefining ? await find(run, schedule) : undefined;
    for (const line of before && after ? replacementsOf(request, before, after) : []) note(terminal, line);
    if (after?.misreading) note(terminal, `Warning: ${after.misreading}.`);
    return EXIT_OK;
  };
}

/** Resolves with undefined after any error, because a user may be allowed to change a schedule, but not to read it. */
async function find({ operator, signal }: Run, schedule: string): Promise<JsonSchedule | undefined> {
  try {
    for await (const one of operator.schedules({ schedule }, signal)) return one;
  } catch {
    signal.throwIfAborted();
  }
  return undefined;
}

/**
 * Describes the fields that a request has replaced. The values come from separate reads before and after the
 * change. If someone else changes the same field at the same moment, the output can show that person's value.
 */
function replacementsOf({ changes }: ScheduleRequest, before: JsonSchedule, after: JsonSchedule): string[] {
  // Any other field that differs was changed by a concurrent update.
  const written = FIELDS.filter((field) => changes === undefined || field in (changes as object));
  return written.flatMap((field) => {
    const [old, current] = [before, after].map((one) => JSON.stringify(one[field]) ?? 'none');
    if (old === current) return [];
    return [
      `Replaced ${field}: ${shortened(old!, VALUE_LENGTH_MAX)} -> ${shortened(current!, VALUE_LENGTH_MAX)}`,
    ];
  });
}

function jsonIn(text: string, name: string): Json {
  const problem = roundingProblemIn(text, true);
  if (problem !== undefined) throw new UsageError(problem);
  try {
    return JSON.parse(text);
  } catch {
    throw new UsageError(`the ${name} must be JSON, such as '{"machine":"backUp","cron":"0 2 * * *"}'`);
  }
}
