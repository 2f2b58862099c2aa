import { BadOptionError, isSynodError } from '../../../../actors/support/errors.ts';
import {
  anything,
  checkOption,
  checkOptions,
  flag,
  optionsOf,
  type Rule,
  required,
  text,
  whole,
} from '../../../../actors/support/options.ts';
import { IDEMPOTENCY_KEY_RULE } from '../../../client/client-options.ts';
import type { ActorClient } from '../../../durable/client/actor-client.ts';
import { limitsOf } from '../../../durable/client/call-limits.ts';
import { ActorFailedError } from '../../../durable/client/errors.ts';
import { describeActor } from '../../../durable/client/outcomes.ts';
import type { WaitOptions } from '../../../durable/client/types.ts';
import { ACTOR_ID } from '../../../durable/logic/addressing.ts';
import type { StepsContext } from '../../../durable/logic/steps/types.ts';
import type { ActorKey } from '../../../durable/messages/addresses.ts';
import { namesOf } from '../../../durable/messages/addresses.ts';
import type { Reply } from '../../../durable/messages/client-messages.ts';
import type { Operation } from '../../../durable/messages/operations.ts';
import type { QueueLimits } from '../../../durable/messages/queues.ts';
import { SCHEDULE_MACHINE } from '../../../durable/messages/schedules.ts';
import { actorStatusOf, type GroupCount, stateValueOf } from '../../../durable/messages/summary.ts';
import type { ActorReader } from '../../../durable/operating/actor-reader.ts';
import { CallerCheck } from '../../../durable/operating/caller-check.ts';
import { cancelActor } from '../../../durable/operating/cancel.ts';
import { countsOf } from '../../../durable/operating/counts.ts';
import { inBatches } from '../../../durable/operating/for-each-actor.ts';
import { submitRetry } from '../../../durable/operating/retry.ts';
import type {
  ActorFilter,
  ActorSummary,
  DeadLetterFilter,
  InvocationDescription,
  RecordedEvent,
} from '../../../durable/operating/types.ts';
import type { QueueOperations } from '../../../durable/queues/queue-reference.ts';
import type { JobFilter, QueuedJob } from '../../../durable/queues/types.ts';
import type { ScheduleReference } from '../../../durable/references/schedule-reference.ts';
import { readSchedule, readSchedules } from '../../../durable/schedules/read-schedules.ts';
import type {
  ScheduleChanges,
  ScheduleDefinition,
  ScheduleDescription,
  ScheduledRun,
} from '../../../durable/schedules/types.ts';
import { eventCheck } from '../../../durable/web/requests.ts';
import { apiErrorOf, ReadOnlyError } from './errors.ts';
import { fromJson, type Json, type JsonObject, toJson } from './json-values.ts';
import { reasonOf } from './latest.ts';
import type {
  ActorName,
  GroupedCounts,
  JsonDeadLetter,
  JsonDescription,
  JsonEvent,
  JsonHistoryEntry,
  JsonQueue,
  JsonRun,
  JsonSchedule,
  JsonState,
  Operator,
  QueueAction,
  QueueName,
  RetryCandidate,
  ScheduleAction,
  ScheduleName,
  ScheduleRequest,
  SendRequest,
  SendResult,
  ValueLimit,
} from './operator.ts';

const NAME = { machine: required(text), id: ACTOR_ID };
const VALUE_BYTES = whole(100, 128 * 1024 * 1024);
const READ = required(optionsOf({ ...NAME, valueBytesMax: VALUE_BYTES }));
const SEND = required(optionsOf({ ...NAME, event: anything, idempotencyKey: IDEMPOTENCY_KEY_RULE }));
const RETRY = required(optionsOf({ ...NAME, skip: flag }));
const ACTOR = required(optionsOf(NAME));
const QUEUE = required(optionsOf({ queue: text }));
const SET_QUEUE = required(optionsOf({ queue: text, limits: required(anything) }));
const SCHEDULES = required(optionsOf({ schedule: text, valueBytesMax: VALUE_BYTES }));
const SCHEDULE = required(optionsOf({ schedule: required(text) }));
const SET_SCHEDULE = required(optionsOf({ schedule: required(text), definition: required(anything) }));
const UPDATE_SCHEDULE = required(optionsOf({ schedule: required(text), changes: required(anything) }));
const ACTOR_CODES: readonly string[] = ['SYNOD_ACTOR_FAILED', 'SYNOD_ACTOR_UNREADABLE', 'SYNOD_INVALID_DATA'];
const checkEvent = eventCheck('xstate.');

/** The actors of a running system, or of a data folder, which has no client. */
export interface OperatedActors extends Partial<QueueOperations> {
  readonly reader: ActorReader;
  readonly client?: ActorClient;
  schedule?(id: string): ScheduleReference;
}

/** Operates actors that this process can reach directly. Validates all arguments. */
export class LocalOperator implements Operator {
  readonly #actors: OperatedActors;

  constructor(actors: OperatedActors) {
    this.#actors = actors;
  }

  list(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<ActorSummary> {
    return this.#actors.reader.list(filter, waitOf(signal));
  }

  listForChange(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<ActorSummary> {
    rejectSchedules(filter);
    return this.#actors.reader.select(filter, waitOf(signal));
  }

  async *listForRetry(filter: ActorFilter, signal?: AbortSignal): AsyncGenerator<RetryCandidate> {
    const callerCheck = new CallerCheck(this.#actors.reader, this.#client.data, undefined);
    const candidateOf = async (actor: ActorSummary): Promise<RetryCandidate> => {
      const { handled, callees, awaited } = await callerCheck.check([actor.machine, actor.id]);
      return {
        ...actor,
        handled: handled && apiErrorOf(handled),
        callees: [...callees, ...awaited].map(namesOf),
      };
    };
    for await (const batch of inBatches(this.list(filter, signal)))
      yield* await Promise.all(batch.map(candidateOf));
  }

  async count(filter: ActorFilter, signal?: AbortSignal): Promise<GroupedCounts> {
    const merged = new Map<string, GroupCount>();
    for (const { machine, status, state, count } of await this.#actors.reader.groups(
      filter,
      waitOf(signal),
    )) {
      const name = JSON.stringify([machine, status, state]);
      merged.set(name, { machine, status, state, count: (merged.get(name)?.count ?? 0) + count });
    }
    const groups = [...merged.keys()].sort().map((name) => merged.get(name)!);
    return {
      ...countsOf(groups),
      groups: groups.map(({ machine, status, state, count }) => ({
        machine,
        status: actorStatusOf(status),
        isPaused: status === 'paused',
        value: stateValueOf(state),
        count,
      })),
    };
  }

  async show(request: ActorName & ValueLimit, signal?: AbortSignal): Promise<JsonDescription> {
    const key = keyOf(READ, request);
    const actor = await this.#actors.reader
      .describeWithTimeline(key, waitOf(signal))
      .catch(this.#explain(key));
    const { valueBytesMax } = request;
    const json = (value: unknown) => (value === undefined ? undefined : toJson(value, valueBytesMax));
    const stateOf = ({ context, steps }: Pick<InvocationDescription, 'context' | 'steps'>): JsonState => {
      if (steps === undefined) return { context: json(context) };
      const { input, events, state } = context as StepsContext;
      return {
        context: json({ input, events, ...(state !== undefined && { state }) }),
        steps: steps.map((step) => ({ ...step, output: json(step.output), error: json(step.error) })),
      };
    };
    return {
      ...(actor as Omit<typeof actor, 'steps'>),
      ...stateOf(actor),
      output: json(actor.output),
      error: actor.status === 'error' ? toJson(actor.error, valueBytesMax) : json(actor.error),
      failedEvent: actor.failedEvent && eventJson(actor.failedEvent, valueBytesMax),
      timers: actor.timers.map((timer) => ({ ...timer, event: eventJson(timer.event, valueBytesMax) })),
      invocations: actor.invocations.map((child) => Object.assign({}, child, stateOf(child))),
    };
  }

  async *history(request: ActorName & ValueLimit, signal?: AbortSignal): AsyncGenerator<JsonHistoryEntry> {
    const key = keyOf(READ, request);
    try {
      for await (const entry of this.#actors.reader.history(key, waitOf(signal))) {
        const { error, ...others } = entry;
        yield {
          ...others,
          event: eventJson(entry.event, request.valueBytesMax),
          ...('error' in entry && { error: toJson(error, request.valueBytesMax) }),
        };
      }
    } catch (error) {
      await this.#explain(key)(error);
    }
  }

  async *deadLetters(
    { valueBytesMax, ...filter }: DeadLetterFilter & ValueLimit,
    signal?: AbortSignal,
  ): AsyncGenerator<JsonDeadLetter> {
    checkOption(VALUE_BYTES, valueBytesMax, 'valueBytesMax');
    let isEmpty = true;
    for await (const letter of this.#actors.reader.deadLetters(filter, waitOf(signal))) {
      isEmpty = false;
      yield { ...letter, event: eventJson(letter.event, valueBytesMax) };
    }
    // The name is checked last, because an event for an unknown machine is a dead letter too.
    if (isEmpty && filter.machine !== undefined) await this.#checkMachine(filter.machine);
  }

  async send(request: SendRequest): Promise<SendResult> {
    const client = this.#client;
    const key = changedKeyOf(SEND, request);
    const { machine, id, event, idempotencyKey } = request;
    const value = eventFromJson(event);
    const data = client.pack(key, 'event', value);
    const isPaused = await this.#isPaused(key);
    const sent = {
      kind: isPaused ? 'send' : 'ask',
      machine,
      id,
      data,
      path: [],
      ...(client.lacksSchemas && { isUnchecked: true as const }),
    } as const;
    const awaits = isPaused ? 'acceptance' : 'processing';
    const operation =
      idempotencyKey === undefined ? sent : client.withKey(sent, value, idempotencyKey, awaits);
    await call(client, operation).catch(this.#explain(key));
    return isPaused ? { isPaused } : {};
  }

  async retry(request: ActorName & { readonly skip?: boolean }): Promise<void> {
    const client = this.#client;
    const key = changedKeyOf(RETRY, request);
    const operation: Operation = { kind: 'retry', ...namesOf(key), isSkipping: request.skip ?? false };
    await submitRetry(client, this.#actors.reader, operation, {})
      .then((reply) => checkReply(client, operation, reply))
      .catch(this.#explain(key));
  }

  async cancel(request: ActorName): Promise<void> {
    const client = this.#client;
    const key = changedKeyOf(ACTOR, request);
    await cancelActor(client, { kind: 'cancel', machine: request.machine, id: request.id }).catch(
      this.#explain(key),
    );
  }

  pause(request: ActorName): Promise<void> {
    return this.#change('pause', request);
  }

  resume(request: ActorName): Promise<void> {
    return this.#change('resume', request);
  }

  async stop(request: ActorName): Promise<void> {
    const client = this.#client;
    const key = changedKeyOf(ACTOR, request);
    await this.#actors.reader.describe(key).catch(this.#explain(key));
    await call(client, { kind: 'stop', machine: request.machine, id: request.id });
  }

  erase(request: ActorName): Promise<void> {
    return this.#change('erase', request);
  }

  async *queues(request: Partial<QueueName>, signal?: AbortSignal): AsyncGenerator<JsonQueue> {
    checkOptions(QUEUE, request);
    const [{ queue }, wait] = [request, waitOf(signal)];
    const found =
      queue === undefined
        ? await this.#queues.queues(wait)
        : [await this.#queues.queue(queue).describe(wait)];
    for (const one of found) yield { ...one, overrides: one.overrides && toJson(one.overrides) };
  }

  jobs({ queue, ...filter }: QueueName & JobFilter, signal?: AbortSignal): AsyncIterable<QueuedJob> {
    return this.#queues.queue(queue).list(filter, waitOf(signal));
  }

  async steer(action: QueueAction, request: QueueName & { readonly limits?: Json }): Promise<void> {
    checkOptions(action === 'set' ? SET_QUEUE : QUEUE, request);
    const queue = this.#queues.queue(request.queue);
    await (action === 'set'
      ? queue.set(fromJson(request.limits!, 'limits') as QueueLimits)
      : queue[action]());
  }

  async *schedules(
    request: Partial<ScheduleName> & ValueLimit,
    signal?: AbortSignal,
  ): AsyncGenerator<JsonSchedule> {
    checkOptions(SCHEDULES, request);
    const { reader } = this.#actors;
    const wait = waitOf(signal);
    const withOutcome = async (run: ScheduledRun, machine: string): Promise<JsonRun> => {
      const { status, ...problems } = await reader.problemsOf([run.machine ?? machine, run.id], wait);
      return {
        ...run,
        ...(status && { status }),
        ...('error' in problems && { message: reasonOf(problems.error) }),
      };
    };
    const jsonOf = async (one: ScheduleDescription): Promise<JsonSchedule> => ({
      ...one,
      input: one.input === undefined ? undefined : toJson(one.input, request.valueBytesMax),
      lastRun: one.lastRun && (await withOutcome(one.lastRun, one.machine)),
    });
    if (request.schedule !== undefined)
      yield jsonOf((await readSchedule(reader, request.schedule, wait)).description);
    else
      for await (const batch of inBatches(readSchedules(reader, wait)))
        yield* await Promise.all(batch.map(jsonOf));
  }

  async changeSchedule(action: ScheduleAction, request: ScheduleRequest): Promise<Partial<ActorName>> {
    const isUpdate = action === 'set' && request?.changes !== undefined;
    checkOptions(isUpdate ? UPDATE_SCHEDULE : action === 'set' ? SET_SCHEDULE : SCHEDULE, request);
    const schedule = this.#actors.schedule?.(request.schedule);
    if (schedule === undefined) throw readOnlyFolder();
    if (action === 'run') return schedule.runNow().then(({ machine, id }) => ({ machine, id }));
    // A mistyped id must not look like a success.
    if (action === 'delete') await schedule.describe();
    if (isUpdate) await schedule.update(fromJson(request.changes!, 'changes') as ScheduleChanges);
    else if (action === 'set')
      await schedule.set(fromJson(request.definition!, 'definition') as ScheduleDefinition);
    else await schedule[action]();
    return {};
  }

  get #queues(): QueueOperations {
    if (this.#actors.queue !== undefined) return this.#actors as QueueOperations;
    const message = '--data: queues need a running system. Start it, and use --url, --postgres or --connect';
    throw new BadOptionError('data', undefined, '', message);
  }

  async #change(kind: 'pause' | 'resume' | 'erase', request: ActorName): Promise<void> {
    const client = this.#client;
    const key = changedKeyOf(ACTOR, request);
    if (kind === 'erase') await this.#actors.reader.checkErasable(request.machine, limitsOf(undefined));
    await call(client, { kind, machine: request.machine, id: request.id }).catch(this.#explain(key));
  }

  /** A missing actor is not an error here, because an idempotency key outlives its actor. */
  async #isPaused(key: ActorKey): Promise<boolean> {
    try {
      return (await this.#actors.reader.describe(key)).isPaused;
    } catch (error) {
      if (isSynodError(error) && error.code === 'SYNOD_NO_SUCH_ACTOR') return false;
      throw error;
    }
  }

  /** Returns a handler that rethrows an error, but reports an unknown machine in place of a missing actor. */
  #explain([machine]: ActorKey): (error: unknown) => Promise<never> {
    return async (error) => {
      if (isSynodError(error) && error.code === 'SYNOD_NO_SUCH_ACTOR') await this.#checkMachine(machine);
      throw error;
    };
  }

  /** @throws BadOptionError if this process has the machines, and neither they nor any actor have the name. */
  async #checkMachine(machine: string): Promise<void> {
    await this.#actors.reader.groups({ machine, limit: 0 });
  }

  get #client(): ActorClient {
    const { client } = this.#actors;
    if (client === undefined) throw readOnlyFolder();
    return client;
  }
}

/** @throws BadOptionError unless the JSON is an event that an operator may send. */
export function eventFromJson(json: Json): RecordedEvent {
  const event = fromJson(json, 'event') as RecordedEvent;
  checkEvent(event);
  return event;
}

export function readOnlyFolder(): ReadOnlyError {
  return new ReadOnlyError('a folder given with --data', 'Start the system, and use --url or --connect');
}

/** Reports any error that a machine throws as a failure of the actor, so that it is not mistaken for a bad request. */
async function call(client: ActorClient, operation: Operation): Promise<void> {
  checkReply(client, operation, await client.submit(operation, limitsOf(undefined)));
}

function checkReply(client: ActorClient, operation: Operation, reply: Reply): void {
  const error = client.errorOf(operation, reply);
  if (error === undefined) return;
  const isThrown = reply?.kind === 'failed' && isSynodError(error) && !ACTOR_CODES.includes(error.code);
  throw isThrown ? new ActorFailedError(describeActor([operation.machine, operation.id]), error) : error;
}

function keyOf(rule: Rule, request: ActorName): ActorKey {
  checkOptions(rule, request);
  return [request.machine, request.id];
}

function changedKeyOf(rule: Rule, request: ActorName): ActorKey {
  const key = keyOf(rule, request);
  rejectSchedules(request);
  return key;
}

/** An application may allow the actions on actors to a user whom it refuses those on schedules. */
export function rejectSchedules(target: Pick<ActorFilter, 'machine'> | undefined): void {
  if (target?.machine !== SCHEDULE_MACHINE) return;
  throw new BadOptionError(
    'machine',
    target.machine,
    'one of your machines. Schedules have their own commands',
  );
}

function waitOf(signal: AbortSignal | undefined): WaitOptions | undefined {
  return signal && { signal };
}

/** The type of an event is never truncated. */
function eventJson({ type, ...payload }: RecordedEvent, bytesMax: number | undefined): JsonEvent {
  return { type, ...(toJson(payload, bytesMax) as JsonObject) };
}
