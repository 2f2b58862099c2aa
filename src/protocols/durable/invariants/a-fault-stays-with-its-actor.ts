import { describeCall, type Evidence } from '../recorder/evidence.ts';
import type { Call, CallError, Failure } from '../recorder/history.ts';
import { isThrowing, parseThrown } from '../recorder/recorder-machine.ts';
import type { ActorInvariant } from './invariant.ts';

/** A failure on a caller's event counts until the actor has run this long since a restart. */
const STEADY_MS = 10_000;
/** The maximum rate of a node's clock relative to the callers' clock. */
const DRIFT = 1.2;

/**
 * An event that throws changes nothing, is reported once, and is not retried. Its actor restarts or fails
 * according to the supervision settings. Every error and every dead letter has a cause in the same actor.
 */
export const aFaultStaysWithItsActor: ActorInvariant = {
  name: 'A fault stays with its actor',
  *violations(evidence) {
    yield* failureReports(evidence);
    yield* throwingEvents(evidence);
    yield* supervision(evidence);
    yield* causes(evidence);
  },
};

function* failureReports({ history, failures, calls }: Evidence): Iterable<string> {
  const describe = ({ actor, error, restarts }: Failure): string =>
    `the failure of ${actor} (${error.message}; restarts: ${restarts})`;
  for (const failure of failures) {
    const thrown = parseThrown(failure.error.message);
    if (thrown === undefined || calls.get(thrown.incarnation)?.actor !== failure.actor)
      yield `${describe(failure)} was not caused by its machine`;
  }
  const expected = failures.map(describe);
  for (const [system, reports] of history.reports) {
    const received = Map.groupBy(reports.failures, describe);
    for (const [failure, { length }] of received) {
      if (length > 1) yield `system ${system} received ${failure} ${length} times`;
      if (!expected.includes(failure))
        yield `system ${system} received ${failure}, but the first system did not`;
    }
    if (!reports.isComplete) continue;
    for (const failure of expected)
      if (!received.has(failure)) yield `system ${system} did not receive ${failure}`;
  }
}

function* throwingEvents(evidence: Evidence): Iterable<string> {
  const { history, failures, positions, actions } = evidence;
  const byEntry = Map.groupBy(failures, ({ error }) => parseThrown(error.message)?.entry ?? '');
  for (const call of history.calls) {
    if (call.event === undefined || !isThrowing(call.event)) continue;
    const description = describeCall(call);
    if (positions.has(call.id)) yield `${description} was not rolled back`;
    const reported = byEntry.get(call.id) ?? [];
    const hasThrown = evidence.hasThrown(call.id);
    if (reported.length !== (hasThrown ? 1 : 0))
      yield `${description} caused ${reported.length} failures, but has ${hasThrown ? 'a' : 'no'} dead letter with the reason "threw"`;
    if (reported[0]?.restarts !== true) continue;
    const { incarnation } = parseThrown(reported[0].error.message)!;
    const resumesMs = call.called.ms + history.limits.backOffMs / DRIFT - 1;
    for (const later of evidence.callsByActor.get(call.actor)!) {
      const [run] = actions.get(later.id) ?? [];
      const isQueued = later.sender === call.sender && later.called.order > call.called.order;
      if (
        isQueued &&
        run?.incarnation === incarnation &&
        run.atMs < resumesMs &&
        !history.wasDisruptedBy(run.atMs)
      )
        yield `${describeCall(later)} did not wait for the back-off after ${description}`;
    }
  }
}

function* supervision({ history, failures, calls }: Evidence): Iterable<string> {
  const { restartsMax } = history.limits;
  const byIncarnation = Map.groupBy(failures, ({ error }) => parseThrown(error.message)?.incarnation ?? '');
  for (const [incarnation, reported] of byIncarnation) {
    const restarts = reported.filter((failure) => failure.restarts).length;
    const finalFailures = reported.length - restarts;
    const description = `incarnation ${incarnation} restarted ${restarts} times`;
    if (finalFailures > 1) yield `incarnation ${incarnation} failed permanently ${finalFailures} times`;
    if (finalFailures > 0 && restarts < restartsMax)
      yield `${description} before it failed permanently; restartsMax is ${restartsMax}`;
    const spanMs = reported.at(-1)!.atMs - (calls.get(incarnation)?.called.ms ?? 0);
    // A delay or a promise fails only once here, and its success resets the count unless an event has failed too.
    const first = reported.findIndex(({ error }) => calls.has(parseThrown(error.message)?.entry ?? ''));
    const counted = first < 0 ? 0 : reported.slice(first).filter((failure) => failure.restarts).length;
    if (restartsMax === 0 ? restarts > 0 : counted > restartsMax && spanMs < STEADY_MS / DRIFT)
      yield `${description} within ${spanMs} ms; restartsMax is ${restartsMax}`;
  }
  for (const [actor, final] of history.finals) {
    if (final === undefined) continue;
    const hasFailed =
      byIncarnation.get(final.context.incarnation)?.some(({ restarts }) => !restarts) ?? false;
    if (hasFailed !== (final.status === 'error'))
      yield `${actor} has the status ${final.status}, but was ${hasFailed ? '' : 'not '}reported as permanently failed`;
  }
}

function* causes(evidence: Evidence): Iterable<string> {
  const { history, failures, deadLetters } = evidence;
  for (const [actor, calls] of evidence.callsByActor) {
    const wasStopped = calls.some(({ kind }) => kind === 'stop');
    const hasFinished = calls.some(({ id, event }) => event?.type === 'finish' && evidence.actions.has(id));
    const hasFailed = failures.some((failure) => failure.actor === actor && !failure.restarts);
    const mayBeFull = history.calls.length > history.limits.mailboxMax;
    const reasons: Readonly<Record<string, boolean>> = {
      noActor: wasStopped,
      stopped: wasStopped,
      ended: hasFinished || hasFailed,
      failed: hasFailed,
      full: mayBeFull,
      rejected: wasStopped || hasFinished || hasFailed || mayBeFull,
    };
    const hasCause = (call: Call, { code, message }: CallError): boolean => {
      if (code === 'SYNOD_TIMEOUT') return true;
      if (code === 'SYNOD_NO_SUCH_ACTOR') return wasStopped;
      if (code === 'SYNOD_ACTOR_ENDED') return wasStopped || hasFinished || hasFailed;
      if (code === 'SYNOD_MAILBOX_FULL') return mayBeFull && call.event !== undefined;
      if (code === 'SYNOD_ACTOR_FAILED') return hasFailed || evidence.hasThrown(call.id);
      // As in XState, an observer receives the machine's own error.
      return call.kind === 'subscribe' && hasFailed && parseThrown(message) !== undefined;
    };
    for (const call of calls) {
      const error = call.error ?? call.updates.find((update) => update.kind === 'error')?.error;
      if (error !== undefined && !hasCause(call, error))
        yield `${describeCall(call)} failed without a cause: ${error.code}: ${error.message}`;
    }
    for (const [entry, [letter]] of deadLetters) {
      if (letter?.actor !== actor) continue;
      const event = evidence.calls.get(entry)?.event;
      const isCaused =
        letter.reason === 'threw' ? event !== undefined && isThrowing(event) : reasons[letter.reason];
      if (isCaused !== true) yield `${entry} to ${actor} is a dead letter (${letter.reason}) without a cause`;
    }
  }
}
