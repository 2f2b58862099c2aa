import type { ActorRecord } from '../../data/actor-record.ts';
import { eventTypeOf } from '../../data/event-type.ts';
import { runningChildrenOf, type SavedInstance, type SavedMachine } from '../../data/saved-machine.ts';
import { storedSnapshotOf } from '../../data/stored-snapshot.ts';
import { isResponse } from '../../logic/responses.ts';
import { invocationNumberOf } from '../../messages/addresses.ts';
import { isSnapshotOfChild } from '../../messages/child-events.ts';
import { EVENT_CAUSE, outcomeCause, timerCause } from '../../messages/executor-messages.ts';
import { isEvent, type MachineOperation } from '../../messages/operations.ts';

/*
 * Decides whether the failures of an actor are consecutive. A restart repeats the initialization, the delays and the
 * invocations, so such a failure counts until its cause is no longer pending, however slowly it recurs. An event is
 * not repeated, so only time can tell that the actor has recovered from it.
 */

const STEADY_MS = 10_000;
/** The names of causes are stored. */
const INITIALIZATION_CAUSE = 'i';
const PROGRESS_PREFIX = 'p';

/** Notes a failure, and resets the count of restarts if the actor has recovered from all earlier ones. */
export function noteFailure(record: ActorRecord, failed: MachineOperation | undefined, nowMs: number): void {
  const cause = causeOf(record, failed);
  const isSteady = nowMs - record.restartMs > STEADY_MS;
  const earlier =
    record.restarts === 0 || (isSteady && cause === EVENT_CAUSE)
      ? []
      : (record.restartCauses ?? [EVENT_CAUSE]);
  const pending = earlier.length === 0 ? [] : pendingCauses(record);
  const open = earlier.filter((other) => pending.includes(other) || (!isSteady && expires(other)));
  if (open.length === 0) record.restarts = 0;
  record.restartCauses = [...new Set([...open, cause])];
}

function causeOf(record: ActorRecord, failed: MachineOperation | undefined): string {
  if (failed === undefined) return progressCause(record);
  if (failed.kind === 'start') return INITIALIZATION_CAUSE;
  if (isEvent(failed))
    return isResponse(failed) ? outcomeCause(invocationNumberOf(failed.path)) : EVENT_CAUSE;
  if (failed.kind === 'timer') return timerCause(failed.timer);
  if (failed.kind === 'input' || isSnapshotOfChild({ type: eventTypeOf(failed) }))
    return progressCause(record);
  const { sender, receiver = 0 } = failed.parties;
  return outcomeCause(sender ?? receiver);
}

/** Names a failure in code that has no outcome, such as a callback. It is pending until any macrostep succeeds. */
function progressCause({ steps }: ActorRecord): string {
  return `${PROGRESS_PREFIX}${steps}`;
}

function expires(cause: string): boolean {
  return cause === EVENT_CAUSE || cause.startsWith(PROGRESS_PREFIX);
}

function pendingCauses(record: ActorRecord): string[] {
  if (record.snapshot === undefined) return [INITIALIZATION_CAUSE, progressCause(record)];
  const saved: SavedInstance = storedSnapshotOf(record.snapshot.bytes) ?? { snapshot: {}, timers: [] };
  const running = new Set(
    Array.from(runningChildrenOf(saved.snapshot as SavedMachine), ({ path }) => JSON.stringify(path)),
  );
  return [
    progressCause(record),
    ...saved.timers.map(({ number }) => timerCause(number)),
    ...(saved.children ?? []).flatMap(([path, number]) =>
      running.has(JSON.stringify(path)) ? outcomeCause(number) : [],
    ),
  ];
}
