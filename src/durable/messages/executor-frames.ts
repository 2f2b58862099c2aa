import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { START_RECORD } from './attempts/attempt-starts.ts';
import { PACKED_EMIT } from './emitted-events.ts';
import type { HolderTask } from './executor-messages.ts';
import {
  CAPACITY,
  type Claim,
  type Load,
  type MachineHistory,
  type MachineSummary,
  RESERVATIONS,
  type Report,
  type ReportFrame,
  type Retry,
  type State,
  type StateNotification,
  type Task,
  type TaskFrame,
} from './executor-messages.ts';
import type { Format } from './format.ts';
import { type Encoded, listOf, mapOf, PLAIN, tupleOf, unconverted, variantsOf } from './format.ts';
import { TOTALS } from './measurements.ts';
import type { InputOperation } from './operations/input.ts';
import { OPERATION, operationFormat } from './operations.ts';
import type { JobLabel } from './queues.ts';
import { TRACE_CONTEXT } from './trace-context.ts';
import { DEPLOYED_VERSION, VERSION_HISTORY } from './versions.ts';

// Packs the messages between a shard and its executors.

/**
 * The version of these frames. With partitions, they pass between hosts, so raise it with every change that
 * the other side cannot ignore. A leader then leaves out the executors of other releases.
 */
export const FRAME_VERSION = 14;

const FOR_ACTOR = { activation: PLAIN, sequence: PLAIN } as const;
const FOR_NO_ACTOR = { unused1: { filler: 0 }, unused2: { filler: 0 } } as const;
export const LOAD: Format<Load> = mapOf<Load>({
  history: VERSION_HISTORY,
  reservations: RESERVATIONS,
  retry: tupleOf<Retry>({
    isSkipping: PLAIN,
    input: operationFormat(),
    failedCallees: PLAIN,
    goneCallees: PLAIN,
    repairedCallees: PLAIN,
  }),
  trace: TRACE_CONTEXT,
  starts: listOf(START_RECORD),
});
const TASKS = listOf(
  variantsOf<Task>({
    load: { ...FOR_ACTOR, load: LOAD, rank: PLAIN },
    deliver: {
      ...FOR_ACTOR,
      operation: operationFormat(),
      origin: PLAIN,
      isObserved: PLAIN,
      afterTimersMs: PLAIN,
      childFloor: PLAIN,
      isAcknowledged: PLAIN,
      isRepeat: PLAIN,
      rank: PLAIN,
      acceptedMs: PLAIN,
    },
    index: { ...FOR_ACTOR, key: PLAIN, snapshot: PLAIN, checksQueues: PLAIN },
    stop: FOR_ACTOR,
    unload: FOR_ACTOR,
    pause: FOR_ACTOR,
    resume: { ...FOR_ACTOR, isCancelQueued: PLAIN },
    receipt: FOR_ACTOR,
    start: { ...FOR_ACTOR, child: PLAIN },
    permit: { ...FOR_ACTOR, attemptId: PLAIN, rank: PLAIN, hasRate: PLAIN, queue: PLAIN },
    borrow: { ...FOR_ACTOR, attemptId: PLAIN, queue: PLAIN, hasRate: PLAIN, untilMs: PLAIN },
    forLoan: { ...FOR_ACTOR, task: unconverted<HolderTask>() },
    release: { ...FOR_NO_ACTOR, count: PLAIN, partitions: PLAIN },
    exempt: FOR_ACTOR,
    promote: FOR_ACTOR,
    hold: FOR_NO_ACTOR,
    listAttempts: FOR_NO_ACTOR,
    settle: { ...FOR_NO_ACTOR, detaches: PLAIN },
    drain: { ...FOR_NO_ACTOR, withinMs: PLAIN, detaches: PLAIN },
    verdict: { wanted: PLAIN, interrupted: PLAIN, isReceipt: PLAIN },
    abandon: { isClosing: PLAIN },
    describe: {
      ...FOR_NO_ACTOR,
      histories: listOf(tupleOf<MachineHistory>({ machine: PLAIN, history: VERSION_HISTORY })),
    },
  }),
);

const CLAIMS = listOf(
  tupleOf<Claim>({
    attemptId: PLAIN,
    semaphore: PLAIN,
    concurrencyMax: PLAIN,
    demand: mapOf(),
    mayHaveRun: PLAIN,
    sinceMs: PLAIN,
    label: tupleOf<JobLabel>({ name: PLAIN, step: PLAIN, key: PLAIN }),
    isJob: PLAIN,
  }),
);
const STATE = tupleOf<State>({
  snapshot: PLAIN,
  dueMs: PLAIN,
  output: PLAIN,
  notifications: listOf(tupleOf<StateNotification>({ kind: PLAIN, data: PLAIN })),
  type: PLAIN,
  value: PLAIN,
  claims: CLAIMS,
  hasLosses: PLAIN,
  terms: PLAIN,
  hasPromises: PLAIN,
  json: PLAIN,
  capacity: CAPACITY,
  isFull: PLAIN,
  isCancelled: PLAIN,
  remote: listOf(mapOf()),
  ended: PLAIN,
  isQueuedJob: PLAIN,
  handledError: mapOf(),
});
const OF_ACTOR = { activation: PLAIN } as const;
const WITH_STATE = { ...OF_ACTOR, state: STATE } as const;
const SENT = { operation: OPERATION, reason: PLAIN } as const;
const PAUSE = { ...OF_ACTOR, claims: CLAIMS, mayUnload: PLAIN, hasObstacle: PLAIN } as const;
const FAILURE = {
  ...OF_ACTOR,
  error: PLAIN,
  lastChild: PLAIN,
  reservations: RESERVATIONS,
  timer: operationFormat<InputOperation>(),
  failedStart: PLAIN,
  ignoresCancel: PLAIN,
  exhausted: operationFormat<InputOperation>(),
} as const;
const MACHINE_SUMMARY = tupleOf<MachineSummary>({
  machine: PLAIN,
  version: DEPLOYED_VERSION,
  fingerprint: PLAIN,
  attributes: PLAIN,
  isFunction: PLAIN,
  job: unconverted(),
  jobQueue: PLAIN,
});
const REPORT_FRAME = tupleOf<ReportFrame>({
  epoch: PLAIN,
  reports: listOf(
    variantsOf<Report>({
      loaded: WITH_STATE,
      stepped: WITH_STATE,
      fired: WITH_STATE,
      joined: { ...OF_ACTOR, type: PLAIN, value: PLAIN, handledError: mapOf() },
      interrupted: OF_ACTOR,
      skipped: { ...OF_ACTOR, error: PLAIN },
      stopped: OF_ACTOR,
      serviceHeld: OF_ACTOR,
      adapting: OF_ACTOR,
      emitted: { ...OF_ACTOR, dropped: PLAIN, events: listOf(PACKED_EMIT), wantsReceipt: PLAIN },
      started: { ...OF_ACTOR, attemptId: PLAIN },
      attempt: { ...OF_ACTOR, change: PLAIN, record: START_RECORD },
      detached: { ...OF_ACTOR, number: PLAIN, path: PLAIN, child: PLAIN, attempt: PLAIN },
      holderStatus: { status: mapOf(), loan: PLAIN },
      paused: PAUSE,
      resumed: PAUSE,
      threw: FAILURE,
      failed: FAILURE,
      indexed: { ...OF_ACTOR, terms: PLAIN, json: PLAIN },
      unreadable: { ...OF_ACTOR, error: PLAIN },
      arrived: { ...OF_ACTOR, incarnation: PLAIN, operation: operationFormat() },
      sent: SENT,
      unsent: SENT,
      sentMany: { frame: PLAIN },
      waiting: { sequence: PLAIN },
      warning: { code: PLAIN, message: PLAIN },
      machines: { machines: listOf(MACHINE_SUMMARY), queues: unconverted(), perProcess: unconverted() },
      attributeNames: { machine: PLAIN, names: PLAIN },
      earlierVersion: { machine: PLAIN, version: PLAIN },
      totals: { totals: TOTALS },
      released: { partitions: PLAIN },
      attempts: { attempts: PLAIN },
      settled: {},
      drained: {},
    }),
  ),
});

/** A `stop` is sent as an empty batch, whose epoch lies between the stopped one and any later one. */
const STOP_OFFSET = 0.5;

export function packTasks(frame: TaskFrame): Uint8Array<ArrayBuffer> {
  return pack(
    frame.kind === 'stop'
      ? [frame.epoch + STOP_OFFSET, 0, []]
      : [frame.epoch, frame.durable, TASKS.encode(frame.tasks)],
  );
}

export function unpackTasks(bytes: Uint8Array): TaskFrame {
  const [epoch, durable, tasks] = unpack(bytes) as readonly [number, number, Encoded<readonly Task[]>];
  if (!Number.isInteger(epoch)) return { kind: 'stop', epoch: epoch - STOP_OFFSET };
  return { kind: 'tasks', epoch, durable, tasks: TASKS.decode(tasks) };
}

export function packReports(frame: ReportFrame): Uint8Array<ArrayBuffer> {
  return pack(REPORT_FRAME.encode(frame));
}

export function unpackReports(bytes: Uint8Array): ReportFrame {
  return REPORT_FRAME.decode(unpack(bytes) as Encoded<ReportFrame>);
}
