import { describeCall, type Evidence } from '../recorder/evidence.ts';
import type { Call, Observed, Update } from '../recorder/history.ts';
import { isThrowing } from '../recorder/recorder-machine.ts';
import type { ActorInvariant } from './invariant.ts';

/**
 * An observer receives consecutive snapshots, except after `resync`, which only a crash, a failover or a
 * handover may cause. The observer eventually catches up with the actor and is notified when the actor terminates. The
 * same applies to the predicate of `waitFor` and to `output`.
 */
export const subscribersSeeEverySnapshot: ActorInvariant = {
  name: 'Subscribers see every snapshot',
  *violations(evidence) {
    for (const call of evidence.history.calls) {
      const check = call.kind === 'output' ? checkOutput : checkUpdates;
      if (call.kind !== 'output' && call.kind !== 'subscribe' && call.kind !== 'waitFor') continue;
      for (const violation of check(evidence, call)) yield `${describeCall(call)} ${violation}`;
    }
  },
};

function* checkUpdates(evidence: Evidence, call: Call): Iterable<string> {
  const { history } = evidence;
  let last: Observed | undefined;
  let end: Update | undefined;
  let isResynchronizing = false;
  for (const update of call.updates) {
    if (end !== undefined && update.kind !== 'close') yield `received ${update.kind} after ${end.kind}`;
    const isDisrupted = history.mayHaveGapsBy(update.at.ms);
    if (update.kind === 'resync') {
      if (!isDisrupted) yield 'was resynchronized, although nothing had crashed or failed over';
      isResynchronizing = true;
    } else if (update.kind === 'next') {
      // The predicate of `waitFor` has no `resync` callback.
      const mayHaveGap = isResynchronizing || (call.kind === 'waitFor' && isDisrupted);
      if (last !== undefined && !follows(last, update.snapshot, mayHaveGap))
        yield `received ${describe(update.snapshot)} after ${describe(last)}`;
      last = update.snapshot;
      isResynchronizing = false;
    } else {
      end ??= update;
    }
  }
  if (end === undefined) yield* checkOpen(evidence, call, last);
  else if (end.kind !== 'close') yield* checkEnd(evidence, call, last, end);
}

function follows({ context: last }: Observed, { context: next }: Observed, mayHaveGap: boolean): boolean {
  if (next.incarnation !== last.incarnation) return mayHaveGap;
  return mayHaveGap ? next.log.length >= last.log.length : next.log.length === last.log.length + 1;
}

function* checkOpen({ history }: Evidence, call: Call, last: Observed | undefined): Iterable<string> {
  const final = history.finals.get(call.actor);
  if (final?.status !== 'active') yield `is still open, although the actor is ${final?.status ?? 'removed'}`;
  else if (last === undefined || describe(last) !== describe(final))
    yield `has ${last === undefined ? 'no snapshot' : describe(last)}, but the actor is at ${describe(final)}`;
}

function* checkEnd(
  evidence: Evidence,
  call: Call,
  last: Observed | undefined,
  end: Update,
): Iterable<string> {
  if (last === undefined) return;
  const { history } = evidence;
  const { incarnation, log } = last.context;
  const final = history.finals.get(call.actor);
  if (final?.context.incarnation === incarnation) {
    if (final.status === 'active') yield `ended with ${end.kind}, although the actor is running`;
    if (call.kind === 'subscribe' && (end.kind === 'error') !== (final.status === 'error'))
      yield `ended with ${end.kind}, although the actor's status is ${final.status}`;
    if (final.status === 'done' && last.status !== 'done') yield 'ended without the final snapshot';
  }
  // After a gap, a removed actor has no current snapshot to resynchronize with.
  if (history.mayHaveGapsBy(end.at.ms)) return;
  if (end.kind === 'error' && end.error.code === 'SYNOD_NO_SUCH_ACTOR')
    yield 'failed with SYNOD_NO_SUCH_ACTOR after it had received a snapshot';
  for (const [entry, [run]] of evidence.actions) {
    const event = evidence.calls.get(entry)?.event;
    if (
      run?.incarnation === incarnation &&
      !log.includes(entry) &&
      !(event !== undefined && isThrowing(event))
    )
      yield `ended without the snapshot after ${entry}`;
  }
}

function* checkOutput(evidence: Evidence, { actor, responded, error, output }: Call): Iterable<string> {
  const final = evidence.history.finals.get(actor);
  if (responded === undefined && final?.status !== 'active')
    yield `is still waiting, although the actor is ${final?.status ?? 'removed'}`;
  if (responded === undefined || error !== undefined) return;
  // The output is the name of the incarnation.
  const isFinished = evidence.callsByActor
    .get(actor)!
    .some(({ id, event }) => event?.type === 'finish' && evidence.incarnationOf(id) === output);
  if (output === undefined || !isFinished) yield `resolved with ${output}, which has not finished`;
}

function describe({ context: { log, incarnation } }: Observed): string {
  return `entry ${log.length} of ${incarnation}`;
}
