import type { TraceContext } from '../../../support/tracing/span-context.ts';
import { NO_ATTEMPTS } from '../../logic/retry/progress.ts';
import { labelOf } from '../../logic/steps/definition.ts';
import { capacityOfJob } from '../../logic/steps/room.ts';
import type { StepName, StepsContext, StoredStep } from '../../logic/steps/types.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { idOf } from '../../messages/addresses.ts';
import { INIT } from '../../messages/child-events.ts';
import type { JobPlace, JobSummary, State } from '../../messages/executor-messages.ts';
import { attemptIdOf } from '../../messages/executor-messages.ts';
import { stateTextOf } from '../../messages/summary.ts';
import { TRACE_CONTEXT } from '../../messages/trace-context.ts';
import type { SavedInstance, SavedMachine, SavedPlace } from '../saved-machine.ts';
import { DATA_BYTES_MAX } from '../user-data.ts';
import { type Claimed, claimOf, placeOf } from './claims.ts';

/** The number of the child that runs the attempts of a job's step. */
const CHILD = 1;

/** The `start` of a job that has a declared queue. */
export interface JobStart {
  readonly actor: ActorKey;
  readonly job: JobSummary & JobPlace;
  readonly input: unknown;
  readonly nowMs: number;
  /** See `DeliverTask`. */
  readonly acceptedMs: number | undefined;
  readonly isRepeat: boolean;
  readonly isObserved: boolean;
  readonly trace?: TraceContext | undefined;
}

/**
 * Returns the state that the function of a job would report after its first macrostep, without running that. A waiting job
 * therefore has no stored form of its own, and every reader and deploy treats it as that function.
 * @param pack Adds the version, and may throw.
 */
export function queuedStateOf(start: JobStart, pack: (saved: SavedInstance) => Uint8Array): State {
  const { actor, job, nowMs, acceptedMs = nowMs, isRepeat, isObserved } = start;
  const { name, queue, key, priority } = job;
  const request: Claimed = {
    step: name,
    queue,
    key,
    priority,
    mayHaveRun: isRepeat,
    isJob: true,
    concurrencyMax: Number.POSITIVE_INFINITY,
    rate: undefined,
    total: undefined,
    limitName: undefined,
  };
  const place = placeOf(request, { ticket: attemptIdOf(CHILD, 1), sinceMs: acceptedMs });
  const snapshot = pack(savedOf(start, place));
  return {
    snapshot,
    dueMs: undefined,
    output: undefined,
    notifications: isObserved ? [{ kind: 'snapshot', data: undefined }] : [],
    type: INIT,
    value: stateTextOf(name),
    claims: [claimOf(request, place, () => queue)],
    capacity: capacityOfJob(DATA_BYTES_MAX - snapshot.byteLength, idOf(actor)),
    isQueuedJob: true,
  };
}

function savedOf({ job, input, nowMs, trace }: JobStart, place: SavedPlace): SavedInstance {
  const { name, id, signature } = job;
  const stepName: StepName = id === undefined ? { kind: 'step', name } : { kind: 'step', name, id };
  const child = labelOf(stepName);
  const step: StoredStep = { ...stepName, status: 'running', startedAt: Math.floor(nowMs), child };
  const snapshot: SavedMachine = {
    status: 'active',
    value: name,
    context: { input, steps: [step], events: [] } satisfies StepsContext,
    output: undefined,
    error: undefined,
    children: {
      [child]: { snapshot: NO_ATTEMPTS, src: 'step', systemId: undefined, syncSnapshot: undefined },
    },
    historyValue: {},
    entered: [nowMs],
    isFunction: true,
    signature,
  };
  return {
    snapshot,
    timers: [],
    lastChild: CHILD,
    lastTimer: 0,
    children: [[[child], CHILD]],
    places: [place],
    ...(trace && { traces: { timers: [], children: [[CHILD, TRACE_CONTEXT.encode(trace)]] } }),
  };
}
