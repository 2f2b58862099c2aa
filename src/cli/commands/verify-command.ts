import { Command, Option } from 'commander';
import { realClock } from '../../../actors/platform/real-time.ts';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, UsageError } from '../../support/exit-status.ts';
import { knownValue } from '../../tools/checks/drawing.ts';
import { toJson } from '../../tools/checks/formats/read-history.ts';
import {
  type CheckLimits,
  checkLinearizability,
  checkSerializability,
  checkSessions,
  type Findings,
  type History,
  type HistoryVerdict,
  type Operation,
  readHistory,
} from '../../tools/checks/index.ts';
import { nameOfInput, readInput } from '../input.ts';
import { duration } from '../option-values.ts';

const MODELS = ['register', 'kv', 'transactions', 'sessions'] as const;
type Model = (typeof MODELS)[number];

const STATUS: Readonly<Record<HistoryVerdict, number>> = {
  ok: EXIT_OK,
  violated: EXIT_FAILED,
  unknown: EXIT_UNKNOWN,
};

interface VerifyArguments {
  readonly model: Model;
  readonly strict: boolean;
  readonly siblings: boolean;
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
      new Option('--model <name>', 'data model of the operations').choices(MODELS).makeOptionMandatory(),
    )
    .option('--strict', 'transactions: also require real-time order (strict serializability)', false)
    .option('--siblings', 'sessions: the store keeps concurrent puts to a key as siblings', false)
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

async function verify(path: string, options: VerifyArguments): Promise<number> {
  if (options.strict && options.model !== 'transactions')
    throw new UsageError(
      '--strict requires --model transactions. The other models always use real-time or session order',
    );
  if (options.siblings && options.model !== 'sessions')
    throw new UsageError('--siblings requires --model sessions. The other models have one value per key');
  const history = readHistory(nameOfInput(path), await readInput(path));
  // An empty history is valid for every system, so it would prove nothing.
  if (history.operations.length === 0)
    throw history.wrong(0, 'the history is empty: it contains no client operations');
  const findings = check(history, options);
  process.stdout.write(
    options.json ? `${JSON.stringify(toReport(history, options.model, findings))}\n` : draw(findings),
  );
  return STATUS[findings.verdict];
}

function check(history: History, { model, strict, siblings, timeLimit }: VerifyArguments): Findings {
  const limits: CheckLimits = { clock: realClock, timeLimitMs: timeLimit };
  switch (model) {
    case 'register':
    case 'kv':
      return checkLinearizability(history, model, limits);
    case 'transactions':
      return checkSerializability(history, { limits, realTime: strict });
    case 'sessions':
      return checkSessions(history, limits, { siblings });
  }
}

function draw({ verdict, violations, reason }: Findings): string {
  const found = violations.map(({ drawing }) => `\n${drawing}\n`);
  if (verdict === 'unknown') found.push(`\n${reason} was reached; no violation was found up to that point\n`);
  return `${verdict}\n${found.join('')}`;
}

function toReport(history: History, model: Model, { verdict, violations, reason }: Findings): object {
  return {
    verdict,
    ...(reason === undefined ? {} : { reason }),
    model,
    operations: history.operations.length,
    violations: violations.map(({ name, operations, drawing }) => ({
      name,
      operations: operations.map((operation) => toEntry(history, operation)),
      drawing,
    })),
  };
}

function toEntry(history: History, operation: Operation): object {
  const { process, f, key, outcome, invoked, completed } = operation;
  const isOpen = completed === Number.POSITIVE_INFINITY;
  return {
    process,
    f,
    ...(key === null ? {} : { key: toJson(key) }),
    value: toJson(knownValue(operation)),
    type: outcome,
    lines: [history.lineOf(invoked), ...(isOpen ? [] : [history.lineOf(completed)])],
  };
}
