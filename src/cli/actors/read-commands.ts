import { Command, Option } from 'commander';
import { messageOf } from '../../../actors/platform/thread-errors.ts';
import { DEAD_LETTER_REASONS } from '../../durable/messages/dead-letters.ts';
import type { ActorFilter, DeadLetterFilter } from '../../durable/operating/types.ts';
import { EXIT_OK } from '../../support/exit-status.ts';
import type { Json } from '../../tools/inspector/api/json-values.ts';
import type { ActorName, JsonHistoryEntry } from '../../tools/inspector/api/operator.ts';
import { descriptionLines } from './description.ts';
import { type FilterArguments, filterOf, withFilterOptions } from './filter-arguments.ts';
import { addSubcommand, type CommandGroup, type Run, type Work } from './subcommand.ts';
import { printTable } from './table.ts';
import { note, print, printJson } from './terminal.ts';
import { checkingMachine, noteNoMatch, warnOfUnknownNames } from './unknown-names.ts';
import {
  actorsText,
  ageText,
  errorText,
  eventText,
  nameText,
  payloadText,
  stateText,
  statusText,
} from './wording.ts';

/** Adds the commands that change nothing. */
export function addReadCommands(group: CommandGroup): void {
  const filtered = (name: string, description: string, work: (filter: ActorFilter) => Work) =>
    addSubcommand<FilterArguments>(
      group,
      withFilterOptions(new Command(name).description(description)),
      (options) => work(filterOf(options)),
    );
  const named = (name: string, description: string, work: (actor: ActorName) => Work) =>
    addSubcommand(
      group,
      new Command(name).description(description).arguments('<machine> <id>'),
      (_, [machine = '', id = '']) =>
        (run) =>
          checkingMachine(run, machine, work({ machine, id })(run)),
    );
  filtered('list', 'List actors, in no particular order.', list);
  filtered('count', 'Count actors by machine, status and state.', count);
  named('show', "Show an actor's state, error, timers, invocations and context.", show);
  named('history', 'List the events that an actor has processed, oldest first.', history);
  addSubcommand<DeadLetterFilter>(
    group,
    new Command('dead-letters')
      .description('List the most recent events that were not processed, oldest first.')
      .optionsGroup('Filter:')
      .option('--machine <name>', 'only events for actors of this machine')
      .option('--id <id>', 'only events for actors with this id')
      .addOption(
        new Option('--reason <reason>', 'only events with this reason').choices(DEAD_LETTER_REASONS),
      ),
    ({ machine, id, reason }) => deadLetters({ machine, id, reason } as DeadLetterFilter),
  );
}

function list(filter: ActorFilter): Work {
  return async (run) => {
    const heading = ['MACHINE', 'ID', 'STATUS', 'STATE', 'ENTERED', 'AGE'];
    const printed = await printItems(run, heading, run.operator.list(filter, run.signal), (actor) => [
      nameText(actor.machine),
      nameText(actor.id),
      statusText(actor),
      stateText(actor.value),
      run.times.clock(actor.enteredAt),
      ageText(actor.enteredAt),
    ]);
    if (printed === 0) await noteNoMatch(run, filter);
    return EXIT_OK;
  };
}

function count(filter: ActorFilter): Work {
  return async (run) => {
    const { terminal } = run;
    const counts = await run.operator.count(filter, run.signal);
    const { total, byStatus, groups } = counts;
    if (run.isJson) {
      await printJson(terminal, counts);
    } else {
      const width = Math.max('COUNT'.length, String(total).length);
      await printTable(terminal, ['MACHINE', 'STATUS', 'STATE', 'COUNT'.padStart(width)], groups, (group) => [
        nameText(group.machine),
        statusText(group),
        stateText(group.value),
        String(group.count).padStart(width),
      ]);
      const { active, done, error } = byStatus;
      const paused = groups.reduce((sum, group) => sum + (group.isPaused ? group.count : 0), 0);
      const ofThem = paused === 0 ? '' : ` (${paused} paused)`;
      await print(terminal, [
        `${actorsText(total)}: ${active} active${ofThem}, ${done} done, ${error} error`,
      ]);
      if (total > 0 && !filter.isStranded) await noteStranded(run, filter);
    }
    if (total === 0) await noteNoMatch(run, filter);
    return EXIT_OK;
  };
}

/** A stranded actor keeps its status, so the counts alone would hide that it makes no progress. */
async function noteStranded({ operator, terminal, signal }: Run, filter: ActorFilter): Promise<void> {
  try {
    const { total } = await operator.count({ ...filter, isStranded: true }, signal);
    if (total > 0) note(terminal, `Stranded: ${actorsText(total)}. See \`synod actors list --stranded\`.`);
  } catch (error) {
    if (signal.aborted) throw error;
    // This count is unavailable during a deploy. The printed counts still hold, so the command does not fail.
    note(terminal, `The stranded actors could not be counted: ${messageOf(error)}`);
  }
}

function show(name: ActorName): Work {
  return async ({ operator, terminal, times, signal, isJson }) => {
    const actor = await operator.show(name, signal);
    if (isJson) {
      await printJson(terminal, actor);
      return EXIT_OK;
    }
    // Only the history has the error of an actor that waits for a restart.
    let lastError: Json | undefined;
    if (actor.restartAt !== undefined)
      for await (const { error } of operator.history(name, signal))
        if (error !== undefined) lastError = error;
    await print(terminal, descriptionLines(actor, times, lastError));
    return EXIT_OK;
  };
}

function history(name: ActorName): Work {
  return async (run) => {
    const heading = ['TIME', 'AGE', 'EVENT', 'STATE', 'DETAILS'];
    const printed = await printItems(run, heading, run.operator.history(name, run.signal), (entry) => [
      run.times.clock(entry.at),
      ageText(entry.at),
      eventText({ type: entry.event.type }, entry.child),
      stateText(entry.value),
      `${problemOf(entry)}  ${payloadText(entry.event)}`.trim(),
    ]);
    if (printed === 0) note(run.terminal, 'The actor has no recorded history.');
    return EXIT_OK;
  };
}

function problemOf({ error, handledError }: JsonHistoryEntry): string {
  if (error !== undefined) return errorText(error);
  return handledError ? `handled: ${handledError.message}` : '';
}

function deadLetters(filter: DeadLetterFilter): Work {
  return async (run) => {
    const heading = ['TIME', 'AGE', 'MACHINE', 'ID', 'REASON', 'EVENT'];
    const printed = await printItems(run, heading, run.operator.deadLetters(filter, run.signal), (letter) => [
      run.times.clock(letter.at),
      ageText(letter.at),
      nameText(letter.machine),
      nameText(letter.id),
      letter.reason,
      eventText(letter.event),
    ]);
    if (printed > 0) return EXIT_OK;
    note(run.terminal, 'No dead letters match.');
    if (filter.machine !== undefined) await warnOfUnknownNames(run, { machine: filter.machine });
    return EXIT_OK;
  };
}

/** Prints a table or JSON lines, and returns the number of items. */
export async function printItems<Item>(
  { terminal, isJson }: Run,
  heading: readonly string[],
  items: AsyncIterable<Item>,
  rowOf: (item: Item) => readonly string[],
): Promise<number> {
  if (!isJson) return printTable(terminal, heading, items, rowOf);
  let printed = 0;
  for await (const item of items) {
    await printJson(terminal, item);
    printed += 1;
  }
  return printed;
}
