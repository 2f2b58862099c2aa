import { labelOf } from '../../durable/logic/steps/definition.ts';
import type { AwaitedActor, InvocationDescription } from '../../durable/operating/types.ts';
import type { Json } from '../../tools/inspector/api/json-values.ts';
import type { JsonDescription, JsonStep } from '../../tools/inspector/api/operator.ts';
import {
  interruptionsText,
  stepText,
  waitText,
  withoutInternals,
} from '../../tools/inspector/api/step-text.ts';
import { aligned } from './table.ts';
import type { Times } from './times.ts';
import { actorText, errorLines, eventText, nameText, stateText, statusText } from './wording.ts';

/** Formats the result of `synod actors show`. */
export function descriptionLines(described: JsonDescription, times: Times, lastError?: Json): string[] {
  const actor = withoutInternals(described);
  const { failedEvent, restartAt, error } = actor;
  const status = statusText(actor);
  const facts = [
    ['Actor', actorText(actor)],
    ['Status', actor.isStranded ? `${status}, stranded: its snapshot does not fit the code` : status],
    ['State', stateText(actor.value)],
    ...(actor.version === undefined ? [] : [['Version', nameText(actor.version)]]),
    ...(actor.caller === undefined ? [] : [['Caller', actorText(actor.caller)]]),
    ['Entered', times.withAge(actor.enteredAt)],
    ['Mailbox', String(actor.mailboxDepth)],
    ...(failedEvent === undefined ? [] : [['Failed event', eventText(failedEvent)]]),
    ...(restartAt === undefined ? [] : [['Restart', times.withAge(restartAt)]]),
  ];
  const timers = actor.timers.map(({ dueAt, event, child, ...delay }) => [
    times.withAge(dueAt),
    eventText(event, child, delay),
  ]);
  const invocations = actor.invocations.map(
    ({ path, src, attempt, isBackingOff, isWaitingForPermit, waitsFor, lastError, value, ...counts }) => [
      path.map(nameText).join('/'),
      nameText(src ?? '-'),
      value === undefined
        ? (awaitedText(waitsFor) ??
          `${isBackingOff ? 'waiting for ' : ''}attempt ${attempt}${isWaitingForPermit ? ', waiting for a permit' : ''}${interruptionsText(counts)}`)
        : stateText(value),
      lastError === undefined ? '' : `last error: ${lastError.message}`,
    ],
  );
  const suspended = actor.isPaused
    ? ' (waiting until the actor is resumed)'
    : status === 'error'
      ? ' (suspended)'
      : '';
  return [
    ...aligned(facts),
    ...section('Error', error === undefined ? [] : errorLines(error)),
    ...section('Last error', lastError === undefined ? [] : errorLines(lastError)),
    ...section(`Timers${suspended}`, aligned(timers)),
    ...section(`Invocations${suspended}`, aligned(invocations)),
    ...[...actor.invocations, ...retriedSteps(actor)].flatMap(({ path, lastError }) =>
      section(
        `Last error of ${path.map(nameText).join('/')}`,
        lastError?.stack ? errorLines({ $error: { name: 'Error', ...lastError } }) : [],
      ),
    ),
    ...section('Steps', stepLines(times, actor.steps)),
    ...actor.invocations.flatMap(({ path, steps }) =>
      section(`Steps of ${path.map(nameText).join('/')}`, stepLines(times, steps)),
    ),
    ...section('Context', jsonLines(actor.context)),
    ...section('Output', jsonLines(actor.output)),
  ];
}

function retriedSteps(actor: JsonDescription): Pick<InvocationDescription, 'path' | 'lastError'>[] {
  return [{ ...actor, path: [] }, ...actor.invocations].flatMap(({ path, steps = [] }) =>
    steps
      .filter(({ status }) => status === 'running')
      .map((step) => ({ path: [...path, labelOf(step)], lastError: step.lastError })),
  );
}

function stepLines(times: Times, steps: readonly JsonStep[] = []): string[] {
  return aligned(
    steps.map((step) => {
      const { name, status, problem } = stepText(step);
      const { startedAt, endedAt, dueAt, waitsFor, callee } = step;
      const due = dueAt === undefined ? '' : `due ${times.withAge(dueAt)}`;
      return [
        times.withAge(startedAt),
        name,
        status,
        endedAt === undefined ? (awaitedText(waitsFor) ?? due) : `${endedAt - startedAt} ms`,
        [endedAt !== undefined && callee && actorText(callee), problem].filter(Boolean).join(', '),
      ];
    }),
  );
}

function awaitedText(actor: AwaitedActor | undefined): string | undefined {
  return actor && `${waitText(actor)} ${actorText(actor)}`;
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
}

function jsonLines(value: Json | undefined): string[] {
  return value === undefined ? [] : JSON.stringify(value, null, 2).split('\n');
}
