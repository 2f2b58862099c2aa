import type { StateValue } from 'xstate';
import { runningChildrenOf, type SavedInstance, type SavedMachine } from '../data/saved-machine.ts';
import { functionsIn } from '../data/step-event.ts';
import { fromStored } from '../data/stored-snapshot.ts';
import type { UserData } from '../data/user-data.ts';
import { decodeDeclaration } from '../executor/definitions/declarations.ts';
import { storedWaitOf } from '../logic/responses.ts';
import type { Attempts } from '../logic/retry/progress.ts';
import type { RetryProgress } from '../logic/retry/with-retry.ts';
import type { StepsContext } from '../logic/steps/types.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { namesOf, uniqueName } from '../messages/addresses.ts';
import type { DeadLetterNotice } from '../messages/dead-letters.ts';
import { attemptIdOf } from '../messages/executor-messages.ts';
import type { Step } from '../messages/history.ts';
import type { ListedActor, PackedDescription } from '../messages/inquiries.ts';
import { actorStatusOf, stateValueOf } from '../messages/summary.ts';
import type {
  ActorDescription,
  ActorSummary,
  AwaitedActor,
  DeadLetter,
  HistoryEntry,
  InvocationDescription,
  RecordedEvent,
  TimelineStep,
  TimerDescription,
} from './types.ts';

// Converts the results of inquiries into the values that users receive. A value whose codec is missing stays in
// its encoded form, so that these functions also work in a process that does not have the machines.

export function summaryOf({ machine, id, status, state, enteredAt }: ListedActor): ActorSummary {
  return {
    machine,
    id,
    value: stateValueOf(state),
    status: actorStatusOf(status),
    isPaused: status === 'paused',
    enteredAt,
  };
}

export function historyEntryOf(data: UserData, step: Step): HistoryEntry {
  const { atMs: at, state, details: { child, error, handledError } = {} } = step;
  return {
    at,
    event: eventOf(data, step),
    ...(child && { child }),
    value: stateValueOf(state),
    ...(error && { error: data.unpack(error, true) }),
    ...(handledError && { handledError }),
  };
}

function eventOf(data: UserData, { type, details: { operation } = {} }: Step): RecordedEvent {
  if (operation === undefined) return { type };
  if (operation.kind === 'start') return { type, input: data.unpack(operation.data, true) };
  return { ...data.eventOf(operation, true), type };
}

export function deadLetterOf(data: UserData, { operation, reason, atMs: at }: DeadLetterNotice): DeadLetter {
  const { machine, id } = operation;
  return { at, machine, id, event: data.eventOf(operation, true) as RecordedEvent, reason };
}

/** Decodes a description, whose steps have the properties of {@link TimelineStep}. */
export function descriptionOf(data: UserData, key: ActorKey, packed: PackedDescription): ActorDescription {
  const { summary, snapshot, error, failedStep, isStranded, restartAt, mailboxDepth } = packed;
  const stored = snapshot && fromStored(data.unpack(snapshot, true));
  const saved = stored?.snapshot as SavedMachine | undefined;
  const isDone = summary.status === 'done';
  const facts = {
    waits: new Map(packed.waits),
    permits: permitsOf(stored, packed),
    interruptions: interruptionsOf(stored, packed),
  };
  const delays = saved && stored!.timers.length > 0 ? namedDelaysOf(saved) : undefined;
  const callees = saved === undefined ? [] : calleesOf(saved).map(namesOf);
  return {
    ...summaryOf({ ...namesOf(key), ...summary }),
    context: saved?.context,
    output: saved?.output,
    error: data.unpack(error, true),
    failedEvent: failedStep && eventOf(data, failedStep),
    isStranded,
    restartAt,
    timers: (isDone ? [] : (stored?.timers ?? []))
      .toSorted((a, b) => a.dueMs - b.dueMs)
      .map(({ event, dueMs, source }) => ({
        event: event as RecordedEvent,
        dueAt: Math.ceil(dueMs),
        ...delays?.get(JSON.stringify([source, event.type])),
        ...(source.length > 0 && { child: source }),
      })),
    invocations: isDone || saved === undefined ? [] : [...invocationsOf(stored!, facts)],
    ...(saved?.isFunction && functionOf(saved, stored!.version, facts)),
    ...(packed.caller && { caller: namesOf(packed.caller) }),
    ...(callees.length > 0 && { callees }),
    mailboxDepth,
  };
}

/** Removes the properties of steps that only the HTTP API reports. */
export function withoutTimeline(actor: ActorDescription): ActorDescription {
  return { ...withPlainSteps(actor), invocations: actor.invocations.map(withPlainSteps) };
}

function withPlainSteps<Owner extends { readonly steps?: readonly TimelineStep[] }>(owner: Owner): Owner {
  if (owner.steps === undefined) return owner;
  return { ...owner, steps: owner.steps.map(({ callee, permittedAt, ...step }) => step) };
}

function calleesOf(root: SavedMachine): ActorKey[] {
  const steps = [...functionsIn(root)].flatMap(({ saved }) => (saved.context as StepsContext).steps);
  return [
    ...new Map(
      steps.flatMap(({ callee }) => (callee ? [[uniqueName(callee), callee] as const] : [])),
    ).values(),
  ];
}

/** Whether each waiting invocation waits for an output, by its address. */
type Waits = ReadonlyMap<string, boolean>;

interface Permit {
  readonly phase: 'waiting' | 'running';
  readonly grantedMs?: number | undefined;
  readonly process?: string | undefined;
}

/** What a snapshot does not say about its running children. */
interface ChildFacts {
  readonly waits: Waits;
  /** By the snapshot of a child that needs a permit. */
  readonly permits: ReadonlyMap<object, Permit | undefined>;
  /** By the snapshot of a running child. */
  readonly interruptions: ReadonlyMap<object, number | undefined>;
}

/** The shard has no request for the place of a paused or stranded actor, and an older snapshot has no places. */
function permitsOf(
  stored: SavedInstance | undefined,
  { waiting = [], running = [] }: PackedDescription,
): ChildFacts['permits'] {
  const placed = [...waiting, ...(stored?.places ?? []).map(({ ticket }) => ticket)];
  const byAttemptId = new Map<string, Permit>([
    ...placed.map((attemptId) => [attemptId, { phase: 'waiting' }] as const),
    ...running.map(
      ([attemptId, grantedMs, process]) => [attemptId, { phase: 'running', grantedMs, process }] as const,
    ),
  ]);
  if (stored === undefined || byAttemptId.size === 0) return new Map();
  return mapChildren(stored, (child, { retry }) => byAttemptId.get(attemptIdOf(child, retry?.attempt ?? 1)));
}

function interruptionsOf(
  stored: SavedInstance | undefined,
  packed: PackedDescription,
): ChildFacts['interruptions'] {
  if (stored === undefined || packed.interruptions === undefined) return new Map();
  const counts = new Map(packed.interruptions);
  return mapChildren(stored, (child) => counts.get(child));
}

/** Returns a value for the snapshot of each running child. */
function mapChildren<Value>(
  stored: SavedInstance,
  valueFor: (child: number, snapshot: Partial<Attempts>) => Value,
): Map<object, Value> {
  const numbers = new Map(stored.children?.map(([path, number]) => [JSON.stringify(path), number]));
  return new Map(
    Array.from(runningChildrenOf(stored.snapshot as SavedMachine), ({ child: { snapshot }, path }) => [
      snapshot,
      valueFor(numbers.get(JSON.stringify(path)) ?? 0, snapshot as Partial<Attempts>),
    ]),
  );
}

function interruptionsIn(snapshot: object, facts: ChildFacts): { interruptions: number } | undefined {
  const { interruptions: saved = 0 } = snapshot as Partial<Attempts>;
  const interruptions = Math.max(saved, facts.interruptions.get(snapshot) ?? 0);
  return interruptions === 0 ? undefined : { interruptions };
}

function waitsForOf(snapshot: object, waits: Waits): { waitsFor: AwaitedActor } | undefined {
  const wait = storedWaitOf(snapshot);
  if (wait === undefined) return undefined;
  const [address, target] = wait;
  const result = waits.get(address) ? 'output' : 'reply';
  return { waitsFor: { ...namesOf(target), ...(waits.has(address) && { result }) } };
}

function functionOf(
  saved: SavedMachine,
  version: string | undefined,
  facts: ChildFacts,
): Pick<ActorDescription, 'steps' | 'version'> {
  return { steps: stepsOf(saved, facts), ...(version !== undefined && { version }) };
}

function stepsOf({ context, children = {} }: SavedMachine, facts: ChildFacts): TimelineStep[] {
  const { waits, permits } = facts;
  return (context as StepsContext).steps.map(
    ({
      child,
      order,
      insertedAtOrder,
      isAhead,
      isDetached,
      idempotencyKey,
      keyDigest,
      codeDigest,
      dataDigest,
      namesakes,
      callee,
      kept,
      isHandled,
      isInterrupted,
      ...rest
    }) => {
      const step = isDetached && !isAhead ? { ...rest, isDetached } : rest;
      const snapshot = child === undefined ? {} : (children[child]?.snapshot ?? {});
      if (step.kind !== 'step')
        return {
          ...step,
          ...waitsForOf(snapshot, waits),
          ...(callee && { callee: namesOf(callee) }),
        };
      const permit = permits.get(snapshot);
      const { retry } = snapshot as Partial<Attempts>;
      const phase = retry?.isBackingOff ? 'backingOff' : (permit?.phase ?? 'running');
      return {
        attempts: retry?.attempt ?? 1,
        ...(step.status === 'running' && { phase }),
        ...(permit?.process && { process: permit.process }),
        ...(typeof permit?.grantedMs === 'number' && { permittedAt: Math.floor(permit.grantedMs) }),
        ...interruptionsIn(snapshot, facts),
        ...(retry?.lastError && { lastError: retry.lastError }),
        ...step,
      };
    },
  );
}

type NamedDelay = Pick<TimerDescription, 'delayMs' | 'schedule'>;

/**
 * Returns what the names of the active delays stand for, by the machine's path and the event type. The stored
 * declarations are used because the exported machines lack the delays from `provide`.
 */
function namedDelaysOf(root: SavedMachine): Map<string, NamedDelay> {
  const found = new Map<string, NamedDelay>();
  const add = (path: readonly string[], { declared = [] }: SavedMachine): void => {
    for (const { id, delays } of declared.map(decodeDeclaration))
      for (const { key, duration } of delays) {
        const name = JSON.stringify([path, `xstate.after.${key}.${id}`]);
        if (duration.startsWith('c')) found.set(name, { schedule: duration.slice(1) });
        else if (Number.isNaN(Number(key)) && Number.isFinite(Number(duration)))
          found.set(name, { delayMs: Number(duration) });
      }
  };
  add([], root);
  for (const { path, child } of runningChildrenOf(root)) add(path, child.snapshot);
  return found;
}

function* invocationsOf(stored: SavedInstance, facts: ChildFacts): Iterable<InvocationDescription> {
  for (const { key, child, path } of runningChildrenOf(stored.snapshot as SavedMachine)) {
    const { src, snapshot } = child;
    const {
      attempt = 1,
      isBackingOff = false,
      lastError,
    } = (snapshot as { retry?: RetryProgress }).retry ?? {};
    yield {
      id: child.unlistedId ?? key,
      path,
      src: typeof src === 'string' ? src : undefined,
      attempt,
      isBackingOff,
      ...interruptionsIn(snapshot, facts),
      ...(facts.permits.get(snapshot)?.phase === 'waiting' && { isWaitingForPermit: true }),
      ...waitsForOf(snapshot, facts.waits),
      lastError,
      ...(snapshot.value !== undefined && { value: snapshot.value as StateValue, context: snapshot.context }),
      ...(snapshot.isFunction && functionOf(snapshot, snapshot.version, facts)),
    };
  }
}
