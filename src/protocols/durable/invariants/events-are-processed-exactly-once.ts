import { describeCall, type Evidence, wasRejected } from '../recorder/evidence.ts';
import type { Call } from '../recorder/history.ts';
import { isPure, isThrowing, noteOf } from '../recorder/recorder-machine.ts';
import type { ActorInvariant } from './invariant.ts';

/**
 * Every event is either processed exactly once, rejected with an error to its sender, kept by a failed actor, or
 * reported as a dead letter. Every connected system receives each dead letter once.
 */
export const eventsAreProcessedExactlyOnce: ActorInvariant = {
  name: 'Events are processed exactly once',
  *violations(evidence) {
    yield* duplicates(evidence);
    yield* outcomes(evidence);
    yield* deadLetterReports(evidence);
  },
};

function* duplicates({ latest, positions, actions, snapshots }: Evidence): Iterable<string> {
  for (const [incarnation, { context }] of latest) {
    for (const [index, entry] of context.log.entries()) {
      const position = positions.get(entry)!;
      if (position.incarnation !== incarnation || position.length !== index + 1)
        yield `${entry} was processed twice; incarnation ${incarnation} has the log ${context.log}`;
    }
  }
  for (const [entry, runs] of actions) {
    const incarnations = new Set(runs.map(({ incarnation }) => incarnation));
    if (incarnations.size > 1) yield `${entry} was processed by the incarnations ${[...incarnations]}`;
  }
  for (const { call, snapshot } of snapshots) {
    const { incarnation, log } = snapshot.context;
    const fullLog = latest.get(incarnation)!.context.log;
    if (log.some((entry, index) => entry !== fullLog[index]))
      yield `${describeCall(call)} saw the log ${log}, which is not a prefix of ${fullLog}`;
  }
}

function* outcomes(evidence: Evidence): Iterable<string> {
  for (const call of evidence.history.calls) {
    const { id, event, error, recipient } = call;
    if (event === undefined) continue;
    const isProcessed = !isThrowing(event) && evidence.incarnationOf(id) !== undefined;
    if (isProcessed && wasRejected(call))
      yield `${describeCall(call)} was rejected with ${error?.code}, but was processed`;
    const mustShow = error === undefined && !(isPure(event) && mayHaveBeenStopped(evidence, call));
    yield* outcomeOf(evidence, describeCall(call), id, call.actor, isProcessed, mustShow);
    if (recipient === undefined) continue;
    const note = noteOf(id);
    const isNoteProcessed = evidence.incarnationOf(note) !== undefined;
    if (!isProcessed && (isNoteProcessed || evidence.deadLetters.has(note)))
      yield `${note} was sent, although ${describeCall(call)} was not processed`;
    const description = `${note} from ${call.actor} to ${recipient}`;
    yield* outcomeOf(evidence, description, note, recipient, isNoteProcessed, isProcessed);
  }
}

/**
 * Returns whether a call may have reached an incarnation that was later stopped. A pure event leaves no trace
 * in that case.
 */
function mayHaveBeenStopped({ history, calls }: Evidence, { actor, called }: Call): boolean {
  const start = calls.get(history.finals.get(actor)?.context.incarnation ?? '');
  return start?.responded === undefined || start.error !== undefined || start.responded.order > called.order;
}

function* outcomeOf(
  evidence: Evidence,
  description: string,
  entry: string,
  actor: string,
  isProcessed: boolean,
  wasAccepted: boolean,
): Iterable<string> {
  const [letter] = evidence.deadLetters.get(entry) ?? [];
  if (isProcessed && letter !== undefined)
    yield `${description} was processed, but is also a dead letter (${letter.reason})`;
  const wasDeleted = evidence.callsByActor.get(actor)?.some(({ kind }) => kind === 'stop');
  if (wasAccepted && letter?.reason === 'failed' && !wasDeleted)
    yield `${description} was accepted, but the failure of ${actor} has made it a dead letter`;
  const isKept = evidence.history.finals.get(actor)?.status === 'error';
  if (wasAccepted && !isProcessed && letter === undefined && !isKept)
    yield `${description} was accepted, but was neither processed nor reported as a dead letter`;
  const receiver = isProcessed ? evidence.calls.get(evidence.incarnationOf(entry)!)?.actor : letter?.actor;
  if (receiver !== undefined && receiver !== actor)
    yield `${description} reached the wrong actor, ${receiver}`;
}

function* deadLetterReports({ history, deadLetters }: Evidence): Iterable<string> {
  for (const [system, reports] of history.reports) {
    const received = new Set<string>();
    for (const { entry, reason } of reports.deadLetters) {
      if (entry === undefined) continue;
      if (received.has(entry)) yield `system ${system} received the dead letter ${entry} twice`;
      if (deadLetters.get(entry)?.[0]?.reason !== reason)
        yield `system ${system} received the dead letter ${entry} (${reason}), but the first system did not`;
      received.add(entry);
    }
    if (!reports.isComplete) continue;
    for (const entry of deadLetters.keys())
      if (!received.has(entry)) yield `system ${system} did not receive the dead letter ${entry}`;
  }
}
