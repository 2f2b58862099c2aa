import { Command } from 'commander';
import { checkOption } from '../../../actors/support/options.ts';
import { IDEMPOTENCY_KEY_RULE } from '../../client/client-options.ts';
import { BadOptionError } from '../../errors.ts';
import { EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { roundingProblemIn } from '../../support/json-text.ts';
import { apiErrorOf } from '../../tools/inspector/api/errors.ts';
import type { Json } from '../../tools/inspector/api/json-values.ts';
import { eventFromJson, readOnlyFolder } from '../../tools/inspector/api/local-operator.ts';
import type { ActorName, JsonEvent } from '../../tools/inspector/api/operator.ts';
import { type Change, changeMatching, outcomeText } from './bulk-change.ts';
import { type FilterArguments, filterOf, withFilterOptions } from './filter-arguments.ts';
import { withCommands } from './remedies.ts';
import { addSubcommand, type CommandGroup, type CommonArguments, type Work } from './subcommand.ts';
import { print, printJson } from './terminal.ts';
import { checkingMachine } from './unknown-names.ts';
import { actorText, nameText, stateText } from './wording.ts';

interface ChangeArguments extends FilterArguments {
  readonly all?: boolean;
  readonly yes?: boolean;
  readonly skip?: boolean;
  readonly idempotencyKey?: string;
}

/** Adds the commands that change one actor, or all actors that match a filter. */
export function addChangeCommands(group: CommandGroup): void {
  const send = new Command('send')
    .description('Send an event to one actor or to all that match a filter, and wait until it is processed.')
    .usage('[options] [machine id] <event>')
    .argument(
      '<operands...>',
      'machine and id unless a filter is given, then an event type or an event as JSON',
    )
    .option('--idempotency-key <key>', 'skip each actor that has already accepted the event with this key');
  addSubcommand<ChangeArguments>(group, withSelection(send), (options, operands) => {
    const event = eventIn(operands.at(-1)!);
    const { idempotencyKey } = options;
    checkOption(IDEMPOTENCY_KEY_RULE, idempotencyKey, '--idempotency-key');
    return workOf(options, operands.slice(0, -1), {
      outcome: 'sent',
      question: (actors) => `Send ${nameText(event.type)} to ${actors}?`,
      apply: (operator, actor) => operator.send({ ...actor, event, idempotencyKey }),
    });
  });

  const retry = new Command('retry')
    .description('Resume one failed actor, or all failed actors that match a filter.')
    .arguments('[machine] [id]')
    .option('--skip', 'drop the event that failed instead of processing it again');
  addSubcommand<ChangeArguments>(group, withSelection(retry), (options, operands) => {
    const { status = 'error', skip = false } = options;
    if (status !== 'error')
      throw new BadOptionError('status', status, "'error', because only failed actors can be retried");
    return workOf(options, operands, {
      outcome: skip ? 'skipped' : 'retried',
      only: { status },
      list: 'listForRetry',
      question: (actors) => `Retry ${actors}${skip ? ' and drop the events that failed' : ''}?`,
      apply: (operator, actor) => operator.retry({ ...actor, skip }),
    });
  });

  for (const [name, verb, isPaused, description] of [
    [
      'pause',
      'Pause',
      false,
      'Pause one actor or all that match a filter. They store events, but process none.',
    ],
    ['resume', 'Resume', true, 'Resume one paused actor, or all paused actors that match a filter.'],
  ] as const) {
    const command = new Command(name).description(description).arguments('[machine] [id]');
    addSubcommand<ChangeArguments>(group, withSelection(command), (options, operands) => {
      const { status = 'active', paused = isPaused } = options;
      if (status !== 'active')
        throw new BadOptionError('status', status, `'active', because only active actors can be ${name}d`);
      if (paused !== isPaused)
        throw new UsageError(`${name} cannot be used with --${paused ? '' : 'no-'}paused`);
      return workOf(options, operands, {
        outcome: `${name}d`,
        only: { status, isPaused },
        question: (actors) => `${verb} ${actors}?`,
        apply: (operator, actor) => operator[name](actor),
      });
    });
  }

  const cancel = new Command('cancel')
    .description(
      'Cancel one actor or all active actors that match a filter. Functions clean up, and then end.',
    )
    .arguments('[machine] [id]');
  addSubcommand<ChangeArguments>(group, withSelection(cancel), (options, operands) => {
    const { status = 'active' } = options;
    if (status !== 'active')
      throw new BadOptionError('status', status, "'active', because only active actors can be cancelled");
    return workOf(options, operands, {
      outcome: 'cancelled',
      only: { status },
      question: (actors) => `Cancel ${actors}?`,
      apply: (operator, actor) => operator.cancel(actor),
    });
  });

  const remove = new Command('delete')
    .description('Stop one actor or all that match a filter, and delete their state and history.')
    .arguments('[machine] [id]');
  addSubcommand<ChangeArguments>(group, withSelection(remove), (options, operands) =>
    workOf(options, operands, {
      outcome: 'stopped',
      question: (actors) => `Stop and permanently delete ${actors}?`,
      apply: (operator, actor) => operator.stop(actor),
    }),
  );

  const erase = new Command('erase')
    .description('Delete one actor or all that match a filter, with their dead letters and stored replies.')
    .arguments('[machine] [id]');
  addSubcommand<ChangeArguments>(group, withSelection(erase), (options, operands) =>
    workOf(options, operands, {
      outcome: 'erased',
      question: (actors) => `Permanently erase ${actors}, including dead letters and stored replies?`,
      apply: (operator, actor) => operator.erase(actor),
    }),
  );
}

function withSelection(command: Command): Command {
  command.option('-y, --yes', 'do not ask before changing the actors that match a filter');
  return withFilterOptions(command).option('--all', 'select actors without any other filter');
}

function workOf(options: ChangeArguments & CommonArguments, names: readonly string[], change: Change): Work {
  if (options.data !== undefined) throw readOnlyFolder();
  const filter = filterOf(options);
  const isFiltered = options.all === true || Object.keys(filter).length > 0;
  if (names.length !== (isFiltered ? 0 : 2))
    throw new UsageError('give either a machine and an id, or a filter such as --machine NAME or --all');
  if (!isFiltered) return changeOne({ machine: names[0]!, id: names[1]! }, change);
  const selection = { ...filter, ...change.only };
  return (run) => changeMatching(run, selection, change, options.yes === true);
}

function changeOne(actor: ActorName, { outcome, apply }: Change): Work {
  return async (run) => {
    const { operator, terminal, signal, isJson } = run;
    let isPaused: true | undefined;
    try {
      const applying = async () => (await apply(operator, actor))?.isPaused;
      isPaused = await checkingMachine(run, actor.machine, applying());
    } catch (error) {
      if (isJson)
        await printJson(terminal, { ...actor, outcome: 'failed', error: withCommands(apiErrorOf(error)) });
      throw error;
    }
    // The state reveals an event that was ignored. The event was sent even if the state cannot be read.
    const now =
      outcome === 'sent' && !isPaused
        ? await operator.show({ ...actor, valueBytesMax: 100 }, signal).catch(() => undefined)
        : undefined;
    const state = now === undefined ? '' : `, now in state ${stateText(now.value)}`;
    const waits = isPaused ? '. The actor is paused, so the event waits until it is resumed' : '';
    await (isJson
      ? printJson(terminal, { ...actor, outcome, isPaused, value: now?.value })
      : print(terminal, [`${actorText(actor)}: ${outcomeText(outcome)}${state}${waits}`]));
    return EXIT_OK;
  };
}

function eventIn(text: string): JsonEvent {
  const json = /^\s*[{["]/.test(text) ? text : JSON.stringify({ type: text });
  let event: Json;
  try {
    event = JSON.parse(json);
  } catch {
    // The parser's message quotes the text, which may contain secrets.
    throw new UsageError('the event is not valid JSON');
  }
  const problem = roundingProblemIn(json, true);
  if (problem !== undefined) throw new UsageError(problem);
  const { type } = event as Partial<JsonEvent>;
  if (typeof type !== 'string' || type === '')
    throw new UsageError(
      'the event must be a type such as cancel, or JSON such as {"type":"pay","cents":100}',
    );
  // Rejects an invalid event before the user is asked to confirm.
  eventFromJson(event);
  return event as JsonEvent;
}
