import { Command, InvalidArgumentError, Option } from 'commander';
import { realClock } from '../../../actors/platform/real-time.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import { type FileUrl, moduleExists, moduleUrlOf } from '../../../actors/support/module-files.ts';
import { checkOption } from '../../../actors/support/options.ts';
import { UsageError } from '../../support/exit-status.ts';
import { isPair } from '../../tools/checks/formats/event-list.ts';
import { readValueFor } from '../../tools/checks/formats/read-history.ts';
import { DocumentError } from '../../tools/checks/formats/text-scanner.ts';
import { type History, readHistory, type Value } from '../../tools/checks/index.ts';
import { MODEL, type SequentialModel } from '../../tools/checks/linearizability/sequential-models.ts';
import { type ConsistencyModel, checkerOf, MODEL_NAMES, type ModelName } from '../../tools/checks/models.ts';
import { nameOfInput, readInput } from '../input.ts';
import { duration } from '../option-values.ts';
import { drawFindings, findingsReport, STATUS_BY_VERDICT } from '../output/findings-report.ts';
import { writeOut } from '../output/streams.ts';

interface VerifyArguments {
  readonly model: ModelName | FileUrl;
  readonly initial?: string;
  readonly strict: boolean;
  readonly siblings: boolean;
  readonly perKey: boolean;
  readonly independent?: boolean;
  readonly timeLimit: number;
  readonly json: boolean;
}

/** `synod verify`: checks a recorded history against a consistency model. */
export function verifyCommand(setExitStatus: (status: number) => void): Command {
  return new Command('verify')
    .description(
      'Check a recorded history for consistency. Prints ok, violated or unknown, followed by any violations.',
    )
    .argument('<file>', 'history in EDN or JSON Lines; - for standard input')
    .addOption(
      new Option(
        '--model <name>',
        `data model of the operations: ${MODEL_NAMES.join(', ')}, or a module that exports "model"`,
      )
        .argParser(modelOrModule)
        .makeOptionMandatory(),
    )
    .option(
      '--initial <value>',
      'register, kv: the value before the first write, in the format of the history (default: nil)',
    )
    .option('--strict', 'transactions: also require real-time order (strict serializability)', false)
    .option('--siblings', 'sessions: the store keeps concurrent puts to a key as siblings', false)
    .option('--per-key', 'sessions: check the guarantees for each key separately', false)
    .option('--independent', 'values are the [key value] pairs of jepsen.independent')
    .option('--no-independent', 'values that are pairs contain no key')
    .addOption(
      new Option('--time-limit <time>', 'report unknown after this time: 90s, 10m, 2h')
        .argParser(duration('--time-limit'))
        .default(60_000, '1m'),
    )
    .option('--json', 'print the result as one JSON line', false)
    .action(async (path: string, options: VerifyArguments) => {
      setExitStatus(await verify(path, options));
    });
}

function modelOrModule(text: string): VerifyArguments['model'] {
  const known = MODEL_NAMES.find((name) => name === text);
  if (known !== undefined) return known;
  if (moduleExists(text)) return moduleUrlOf(text) as FileUrl;
  throw new InvalidArgumentError(`Allowed choices are ${MODEL_NAMES.join(', ')}, or the path of a module.`);
}

async function loadModel(url: FileUrl): Promise<SequentialModel> {
  const { model } = await importModule(url);
  checkOption(MODEL, model, `the export "model" of ${url}`);
  return model as SequentialModel;
}

async function verify(path: string, options: VerifyArguments): Promise<number> {
  if (options.strict && options.model !== 'transactions')
    throw new UsageError(
      '--strict requires --model transactions. The other models always use real-time or session order',
    );
  if (options.siblings && options.model !== 'sessions')
    throw new UsageError('--siblings requires --model sessions. The other models have one value per key');
  if (options.perKey && options.model !== 'sessions')
    throw new UsageError(
      '--per-key requires --model sessions. The kv model always checks each key separately',
    );
  if (options.initial !== undefined && options.model !== 'register' && options.model !== 'kv')
    throw new UsageError(
      '--initial requires --model register or kv. Transactions and sessions start without values, and your own model has its `initial`',
    );
  const text = await readInput(path);
  const history = read(nameOfInput(path), text, options);
  const checker = checkerOf(await modelOf(initialOf(text, options), options));
  const findings = checker.check(history, { clock: realClock, timeLimitMs: options.timeLimit });
  writeOut(
    options.json
      ? `${JSON.stringify(findingsReport(history, options.model, findings))}\n`
      : drawFindings(findings),
  );
  return STATUS_BY_VERDICT[findings.verdict];
}

function initialOf(historyText: string, { initial }: VerifyArguments): Value {
  if (initial === undefined) return null;
  // The shell has removed the quotes of `--initial ""`.
  if (initial === '') return '';
  try {
    return readValueFor(historyText, initial);
  } catch (error) {
    if (!(error instanceof DocumentError)) throw error;
    throw new UsageError(
      `--initial: ${error.message}. Write one value as in the history, such as 0, '"text"' or '[]'`,
    );
  }
}

function read(file: string, text: string, { model, independent }: VerifyArguments): History {
  // The names of operations say nothing about the arguments of a user's model.
  const isUnknown = independent === undefined && !MODEL_NAMES.some((name) => name === model);
  const history = readHistory(file, text, {
    independent: isUnknown ? false : independent,
  });
  const { operations } = history;
  // An empty history is valid for every system, so it would prove nothing.
  if (operations.length === 0)
    throw history.wrong(0, 'the history is empty: it contains no client operations');
  if (isUnknown && operations.every(({ key, argument }) => key === null && isPair(argument)))
    throw new UsageError(
      'every operation has a pair as its value. Pass --independent if the pairs are [key value], or --no-independent if your model takes them whole',
    );
  return history;
}

async function modelOf(
  initial: Value,
  { model, strict, siblings, perKey }: VerifyArguments,
): Promise<ConsistencyModel> {
  switch (model) {
    case 'register':
    case 'kv':
      return { name: model, initial };
    case 'transactions':
      return { name: model, realTime: strict };
    case 'sessions':
      return { name: model, siblings, perKey };
    default:
      return await loadModel(model);
  }
}
