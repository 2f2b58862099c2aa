import type { AnyStateMachine } from 'xstate';
import {
  abortSignal,
  anything,
  checkOption,
  checkOptions,
  flag,
  milliseconds,
  optionsOf,
  required,
} from '../../../actors/support/options.ts';
import { describeValue } from '../../../actors/support/wording.ts';
import { Requests } from '../../client/requests.ts';
import type { CallScope } from '../../cluster/call-scope.ts';
import { BadOptionError } from '../../errors.ts';
import { ActorClient, type ActorClientOptions } from '../client/actor-client.ts';
import { CALL_MS, limitsOf, TRANSACTION_RULE } from '../client/call-limits.ts';
import type { MachineName, MachineOf, StartOptions, WaitOptions } from '../client/types.ts';
import { ACTOR_ID } from '../logic/addressing.ts';
import type { Count, Counted } from '../messages/client-messages.ts';
import type { Inquire, Inquired, Measured } from '../messages/inquiries.ts';
import { INQUIRY } from '../messages/inquiries.ts';
import type { Measurement } from '../messages/measurements.ts';
import { MEASUREMENT } from '../messages/measurements.ts';
import type { StartOperation } from '../messages/operations/start.ts';
import { ActorReader } from '../operating/actor-reader.ts';
import { LiveShard } from '../operating/live-shard.ts';
import { changeAll } from '../operating/pause.ts';
import { DELETE_OPTIONS, type DeleteOptions, removeActor } from '../operating/remove.ts';
import { retryActors } from '../operating/retry.ts';
import type {
  ActorFilter,
  CancelCounts,
  PauseAllOptions,
  PauseCounts,
  ResumeCounts,
  RetryAllOptions,
  RetryCounts,
} from '../operating/types.ts';
import { type EnqueueSettings, enqueue } from '../queues/enqueue.ts';
import { QueueReader } from '../queues/queue-reader.ts';
import { QueueReference } from '../queues/queue-reference.ts';
import type { EnqueueOptions, Job, QueueDescription } from '../queues/types.ts';
import { ScheduleClient } from '../schedules/schedule-client.ts';
import { ActorReference, type ReadStale } from './actor-reference.ts';
import { ScheduleReference } from './schedule-reference.ts';

const START_OPTIONS = required(
  optionsOf<StartOptions<AnyStateMachine>>({
    id: ACTOR_ID,
    input: anything,
    keepExisting: flag,
    timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY),
    signal: abortSignal,
    transaction: TRANSACTION_RULE,
  }),
);

/** A reference to an actor of the machine that `Module` exports as `Name`. */
export type Reference<Module, Name extends keyof Module> = ActorReference<MachineOf<Module, Name>>;

export interface ActorsOptions extends ActorClientOptions, EnqueueSettings {
  readonly calls: CallScope;
  /** Set only in a replicated system. */
  readonly readStale?: ReadStale;
}

/** Starts, looks up and lists actors across all shards. */
export class Actors<Module = Record<string, AnyStateMachine>> {
  readonly client: ActorClient;
  readonly reader: ActorReader;
  readonly #options: ActorsOptions;
  readonly #queues: QueueReader;
  readonly #schedules: ScheduleClient;
  readonly #requests: Requests<Inquired | Counted | Measured>;
  #isClosed = false;

  constructor(options: ActorsOptions) {
    this.#options = options;
    this.#requests = new Requests(options.gateway, options.name);
    this.client = new ActorClient(options, this.#requests);
    const { gateway, calls, nodes, machines } = options;
    const { connections, data } = this.client;
    const shards = nodes.map(
      (node, index) =>
        new LiveShard({
          node,
          gateway,
          calls,
          requests: this.#requests,
          session: connections[index]!.session,
        }),
    );
    this.#queues = new QueueReader(shards);
    this.reader = new ActorReader({ shards, data, machines, warn: this.client.warn, clock: gateway.clock });
    this.#schedules = new ScheduleClient({
      client: this.client,
      reader: this.reader,
      makeId: options.makeId,
      checkMachine: (machine) => {
        // The command line has no machines.
        if (this.machineNames.length > 0) this.#checkMachine(machine);
      },
    });
  }

  /** Starts an actor unless the id already exists. Resolves with a reference once the start is stored. */
  start<Name extends MachineName<Module>>(
    machine: Name,
    options: StartOptions<MachineOf<Module, Name>>,
  ): Promise<Reference<Module, Name>> {
    return this.#options.calls.run('the request to start an actor', async () => {
      checkOptions(START_OPTIONS, options);
      const { id, input, timeoutMs = CALL_MS, signal, transaction, keepExisting } = options;
      this.#checkMachine(machine);
      const operation = this.client.startOf([machine, id], input, keepExisting);
      if (transaction !== undefined) await this.client.writeIn(transaction, [operation], signal);
      else this.client.accepted(operation, await this.client.submit(operation, { timeoutMs, signal }));
      return this.#referenceToStarted(machine, operation, transaction !== undefined);
    });
  }

  enqueue<Name extends MachineName<Module>>(
    machine: Name,
    jobs: readonly Job<MachineOf<Module, Name>>[],
    options?: EnqueueOptions,
  ): Promise<Reference<Module, Name>[]> {
    return this.#options.calls.run('the request to enqueue jobs', async () => {
      this.#checkMachine(machine);
      const starts = await enqueue(this.client, this.#options, machine, jobs, options);
      const isInInbox = options?.transaction !== undefined || this.#options.writeToInbox !== undefined;
      return starts.map((start) => this.#referenceToStarted(machine, start, isInInbox));
    });
  }

  queue(name: string): QueueReference {
    return new QueueReference(name, this.client, this.#queues);
  }

  queues(options?: WaitOptions): Promise<QueueDescription[]> {
    return this.#queues.describeAll(options);
  }

  schedule(id: string): ScheduleReference<Module> {
    const { machines, readStale } = this.#options;
    return new ScheduleReference(
      id,
      this.#schedules,
      (key) => new ActorReference(key, machines[key[0]]!, this.client, this.reader, readStale),
    );
  }

  /** Returns a reference to an actor without checking that the actor exists. */
  get<Name extends MachineName<Module>>(machine: Name, id: string): Reference<Module, Name> {
    return this.#referenceTo(
      machine,
      id,
      '. To erase an actor of a removed machine, call system.erase(machine, id)',
    );
  }

  /** A start in the inbox cannot report a conflict to its caller, so the reference reports it instead of an output. */
  #referenceToStarted<Name extends MachineName<Module>>(
    machine: Name,
    { id, inputDigest, keepsExisting }: StartOperation,
    isInInbox: boolean,
  ): Reference<Module, Name> {
    return this.#referenceTo(machine, id, '', isInInbox && !keepsExisting ? inputDigest : undefined);
  }

  #referenceTo<Name extends MachineName<Module>>(
    machine: Name,
    id: string,
    remedy = '',
    inputDigest?: string,
  ): Reference<Module, Name> {
    const { machines, readStale } = this.#options;
    this.#checkMachine(machine, remedy);
    checkOption(ACTOR_ID, id, 'id');
    return new ActorReference(
      [machine, id],
      machines[machine] as MachineOf<Module, Name>,
      this.client,
      this.reader,
      readStale,
      inputDigest,
    );
  }

  #checkMachine(machine: string, remedy = ''): void {
    const { machines } = this.#options;
    if (typeof machine === 'string' && Object.hasOwn(machines, machine)) return;
    const names = Object.keys(machines).join("', '");
    const hint = Object.hasOwn(machines, 'default')
      ? ' (a default export has no other name; use a named export)'
      : '';
    const problem = `expected the name of an exported machine: '${names}'${hint}; received ${describeValue(machine)}`;
    throw new BadOptionError('machine', machine, '', `machine: ${problem}${remedy}`);
  }

  /** Erases an actor, even if its machine is not exported. */
  async erase(machine: string, id: string, options?: DeleteOptions): Promise<void> {
    checkOption(ACTOR_ID, machine, 'machine');
    checkOption(ACTOR_ID, id, 'id');
    if (!Object.hasOwn(this.machines, machine))
      await this.reader.checkErasable(machine, limitsOf(options, DELETE_OPTIONS));
    await removeActor(this.client, { kind: 'erase', machine, id }, options);
  }

  /** Retries the failed actors that match a filter. */
  retry(filter: ActorFilter, options?: RetryAllOptions): Promise<RetryCounts> {
    return retryActors(this.client, this.reader, filter, options);
  }

  cancel(filter: ActorFilter, options?: PauseAllOptions<CancelCounts>): Promise<CancelCounts> {
    return changeAll(this.client, this.reader, 'cancel', filter, options);
  }

  pause(filter: ActorFilter, options?: PauseAllOptions<PauseCounts>): Promise<PauseCounts> {
    return changeAll(this.client, this.reader, 'pause', filter, options);
  }

  resume(filter: ActorFilter, options?: PauseAllOptions<ResumeCounts>): Promise<ResumeCounts> {
    return changeAll(this.client, this.reader, 'resume', filter, options);
  }

  /** Resolves with the counters of each shard, which are undefined if it does not respond in time. */
  counters(timeoutMs: number, extras?: Pick<Count, 'withAttempts'>): Promise<(Counted | undefined)[]> {
    const request = (id: number): Count => ({ type: 'count', id, ...extras });
    return Promise.all(
      this.#options.nodes.map((node) => this.#requests.ask(node, request, 'counted', timeoutMs)),
    );
  }

  /** Resolves with the shards that do not respond in time. */
  async silentShards(timeoutMs: number): Promise<string[]> {
    const counters = await this.counters(timeoutMs);
    return this.#options.nodes.filter((_, index) => counters[index] === undefined);
  }

  /** Resolves with the metrics of each shard: undefined if it does not respond in time, and null if it is not wanted. */
  measure(
    timeoutMs: number,
    isWanted = (_shard: string) => true,
  ): Promise<(Measurement | undefined | null)[]> {
    const request = (id: number): Inquire => ({
      type: 'inquire',
      id,
      inquiry: INQUIRY.encode({ kind: 'measure' }),
    });
    return Promise.all(
      this.#options.nodes.map(async (node) => {
        if (!isWanted(node)) return null;
        const response = this.#isClosed
          ? undefined
          : await this.#requests.ask(node, request, 'measured', timeoutMs);
        // The shard may have moved meanwhile.
        if (!isWanted(node)) return null;
        return response && MEASUREMENT.decode(response.measurement);
      }),
    );
  }

  /** The machines by name. Empty if this process does not have them. */
  get machines(): Readonly<Record<string, AnyStateMachine>> {
    return this.#options.machines;
  }

  get machineNames(): string[] {
    return Object.keys(this.#options.machines);
  }

  /** @throws ClosedError if the system is closed. */
  assertOpen(what: string): void {
    this.#options.calls.assertOpen(what);
  }

  /** Rejects pending calls and ends all subscriptions. */
  close(): void {
    this.#isClosed = true;
    this.client.close();
    this.#requests.close();
  }
}
