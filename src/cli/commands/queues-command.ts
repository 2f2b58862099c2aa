import { Command, Option } from 'commander';
import type { QueueWorker } from '../../durable/messages/queues.ts';
import { JOB_PHASES } from '../../durable/messages/queues.ts';
import type { JobFilter } from '../../durable/queues/types.ts';
import type { Json } from '../../durable/web/json.ts';
import { EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { roundingProblemIn } from '../../support/json-text.ts';
import { blockedText, INCOMPLETE_TEXT, limitsOfQueue } from '../../tools/inspector/api/limits-text.ts';
import type { JsonQueue, QueueAction, QueueName } from '../../tools/inspector/api/operator.ts';
import { printItems } from '../actors/read-commands.ts';
import { addSubcommand, type Work } from '../actors/subcommand.ts';
import { note, print, printJson, type Terminal } from '../actors/terminal.ts';
import { ageText, nameText } from '../actors/wording.ts';
import { integer } from '../option-values.ts';
import { USAGE_OUTPUT } from '../output/usage-errors.ts';

const CHANGES = {
  pause: ['Grant no further permit. Running jobs continue, and waiting ones keep their places.', 'is paused'],
  resume: ['End a pause.', 'is resumed'],
  set: [
    'Override limits until they are reset, as in \'{"total":{"concurrencyMax":40}}\'.',
    'has the new limits',
  ],
  reset: ['Return to the limits of the code.', 'has the limits of the code'],
} as const;

/** `synod queues`: commands for the queues of a running system. */
export function queuesCommand(
  setExitStatus: (status: number) => void,
  terminal: Terminal = process,
): Command {
  const parent = new Command('queues')
    .description('Show, pause and resume queues, or change their limits.')
    .configureOutput(USAGE_OUTPUT)
    .exitOverride();
  const group = { parent, terminal, setExitStatus };
  addSubcommand(
    group,
    new Command('list')
      .description('List the queues with their numbers of jobs and their limits.')
      .arguments('[queue]'),
    (_, [queue]) => list(queue === undefined ? {} : { queue }),
  );
  addSubcommand<JobFilter>(
    group,
    new Command('jobs')
      .description('List the jobs of a queue, by priority and arrival.')
      .arguments('<queue>')
      .addOption(new Option('--phase <phase>', 'only jobs in this phase').choices(JOB_PHASES))
      .option('--limit <count>', 'at most this many jobs', integer('--limit', 0)),
    ({ phase, limit }, [queue = '']) => jobs({ queue, phase, limit }),
  );
  addSubcommand(
    group,
    new Command('workers')
      .description('List the workers of a queue, each with its own limit.')
      .arguments('<queue>'),
    (_, [queue = '']) => workers({ queue }),
  );
  for (const action of Object.keys(CHANGES) as QueueAction[])
    addSubcommand(
      group,
      new Command(action)
        .description(CHANGES[action][0])
        .arguments(action === 'set' ? '<queue> <limits>' : '<queue>'),
      (_, [queue = '', limits]) =>
        change(action, { queue, ...(limits !== undefined && { limits: limitsIn(limits) }) }),
    );
  return parent;
}

function list(request: Partial<QueueName>): Work {
  return async (run) => {
    const heading = ['QUEUE', 'STATUS', 'WAITING', 'RUNNING', 'OLDEST', 'LIMITS'];
    const notes = new Set<string>();
    async function* queues(): AsyncGenerator<JsonQueue> {
      for await (const queue of run.operator.queues(request, run.signal)) {
        if (queue.isIncomplete) notes.add(INCOMPLETE_TEXT);
        if (queue.blocked) notes.add(blockedText(nameText(queue.name), queue.blocked));
        yield queue;
      }
    }
    const printed = await printItems(run, heading, queues(), (queue) => [
      nameText(queue.name),
      queue.isInline ? 'inline' : queue.isPaused ? 'paused' : 'active',
      String(queue.waiting),
      String(queue.running),
      ageText(queue.oldestWaitingSince),
      limitsOfQueue(queue)
        .map(({ text, isSet }) => (isSet ? `${text} (set)` : text))
        .join(', ') || 'none',
    ]);
    if (printed === 0) note(run.terminal, 'No queue is declared, and no inline limit has jobs.');
    for (const text of notes) note(run.terminal, text);
    return EXIT_OK;
  };
}

function jobs(request: QueueName & JobFilter): Work {
  return async (run) => {
    for await (const { isIncomplete } of run.operator.queues({ queue: request.queue }, run.signal))
      if (isIncomplete) note(run.terminal, INCOMPLETE_TEXT);
    const heading = ['MACHINE', 'ID', 'STEP', 'PHASE', 'KEY', 'PRIORITY', 'SINCE', 'AGE'];
    const printed = await printItems(run, heading, run.operator.jobs(request, run.signal), (job) => [
      ...[job.machine, job.id, job.step, job.phase ?? request.phase!, job.key ?? '-'].map(nameText),
      String(job.priority),
      run.times.clock(job.since),
      ageText(job.since),
    ]);
    if (printed === 0) note(run.terminal, 'No job matches.');
    return EXIT_OK;
  };
}

function workers(request: QueueName): Work {
  return async (run) => {
    async function* all(): AsyncGenerator<QueueWorker> {
      for await (const queue of run.operator.queues(request, run.signal)) yield* queue.workers ?? [];
    }
    const printed = await printItems(run, ['PROCESS', 'RUNNING', 'LIMIT'], all(), (worker) => [
      nameText(worker.process),
      String(worker.running),
      String(worker.concurrencyMax ?? 'none'),
    ]);
    if (printed === 0) note(run.terminal, 'No process has a limit of its own for this queue.');
    return EXIT_OK;
  };
}

function change(action: QueueAction, request: QueueName): Work {
  return async ({ operator, terminal, isJson }) => {
    await operator.steer(action, request);
    if (isJson) await printJson(terminal, { queue: request.queue, action });
    else await print(terminal, [`The queue ${nameText(request.queue)} ${CHANGES[action][1]}.`]);
    return EXIT_OK;
  };
}

function limitsIn(text: string): Json {
  const problem = roundingProblemIn(text, true);
  if (problem !== undefined) throw new UsageError(problem);
  try {
    return JSON.parse(text.replaceAll(/:\s*Infinity\b/g, ':{"$number":"Infinity"}'));
  } catch {
    throw new UsageError('the limits must be JSON, such as \'{"total":{"concurrencyMax":40}}\'');
  }
}
