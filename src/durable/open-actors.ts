import { randomUUID } from 'node:crypto';
import type { AnyStateMachine, EventObject } from 'xstate';
import {
  callback,
  checkOption,
  checkOptions,
  having,
  optionsOf,
  required,
} from '../../actors/support/options.ts';
import type { Client } from '../client/client.ts';
import { CLIENT } from '../client/client-options.ts';
import { connectActors } from './backends/replicated/connect-actors.ts';
import type { StartOptions, WaitOptions } from './client/types.ts';
import type { AttributeValues } from './executor/module/attributes.ts';
import type { DeadLetterReason } from './messages/dead-letters.ts';
import type { ActorFilter, ActorOperations, AttributeFilter } from './operating/types.ts';
import type { MachineApplication } from './programs/from-machine.ts';
import type { QueueOperations } from './queues/queue-reference.ts';
import type { EnqueueOptions, Job } from './queues/types.ts';
import type { ActorReference } from './references/actor-reference.ts';

/**
 * A client for the actors of a machine that runs as a cluster application. Returned by {@link openActors}.
 */
export interface MachineActors<Machine extends AnyStateMachine, Values = AttributeValues>
  extends Omit<ActorOperations<string, ActorFilter<string, AttributeFilter<Values>>>, 'list'>,
    QueueOperations {
  /**
   * Starts an actor, and resolves with a reference to it once a majority of the nodes has stored the start.
   * It is safe to retry: if the id already exists, the call returns that actor. A function must have the same input.
   */
  start(options: StartOptions<Machine>): Promise<ActorReference<Machine>>;
  /** Starts an actor for each job, like `enqueue` of an actor system. */
  enqueue(
    jobs: readonly Job<Machine>[],
    options?: Omit<EnqueueOptions, 'transaction'>,
  ): Promise<ActorReference<Machine>[]>;
  /** Returns a reference to an actor without checking that the actor exists. */
  get(id: string): ActorReference<Machine>;
  /** Yields the ids of the actors that match a filter, in no particular order. */
  list(filter?: ActorFilter<string, AttributeFilter<Values>>, options?: WaitOptions): AsyncGenerator<string>;
}

/** Options for {@link openActors}. */
export interface OpenActorsOptions {
  /** Called when an actor's machine throws. By default, the failure is emitted as a process warning. */
  readonly onActorFailed?: (id: string, error: unknown, willRestart: boolean) => void;
  /** Called with each event that was not processed, and the reason. */
  readonly onDeadLetter?: (id: string, event: EventObject, reason: DeadLetterReason) => void;
}

const APPLICATION = required(having('an application created by `fromMachine`', 'apply', 'program'));
const OPTIONS = optionsOf<OpenActorsOptions>({ onActorFailed: callback, onDeadLetter: callback });

/**
 * Returns a client for the actors of an application created by {@link fromMachine}. Calls follow the leader
 * across failovers, and each is applied at most once. Closing `client` rejects pending calls with
 * `ClosedError` and completes all subscriptions.
 *
 * A call to an actor times out after 10 s by default, whatever the `timeoutMs` of `client`. To change that limit, pass
 * `timeoutMs` to the call.
 *
 * @throws BadOptionError if an argument is invalid.
 *
 * @example
 * await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: orders });
 * const actors = openActors(await cluster.client(), orders);
 * const order = await actors.start({ id: 'o-17', input: { item: 'book' } });
 * await order.send({ type: 'pay', card: '4242' });
 */
export function openActors<Machine extends AnyStateMachine, Values = AttributeValues>(
  client: Client,
  application: MachineApplication<Machine, Values>,
  options?: OpenActorsOptions,
): MachineActors<Machine, Values> {
  checkOption(CLIENT, client, 'client');
  checkOption(APPLICATION, application, 'application');
  checkOptions(OPTIONS, options);
  const { name, machine, code } = application;
  const { onActorFailed, onDeadLetter } = options ?? {};
  // The application has a single machine, which is registered under the application's name.
  const key = name as never;
  const actors = connectActors<Record<string, Machine>>(client, {
    application: name,
    machines: { [name]: machine },
    clientId: randomUUID(),
    codecs: code.codecs,
    schemas: code.schemas,
    settings: application,
    onActorFailed: onActorFailed && (({ id }, error, restarts) => onActorFailed(id, error, restarts)),
    onDeadLetter: onDeadLetter && (({ id }, event, reason) => onDeadLetter(id, event, reason)),
  });
  const withMachine = (filter: ActorFilter<string, object> | undefined): ActorFilter =>
    (filter?.attributes === undefined
      ? filter
      : { ...filter, machine: filter.machine ?? name }) as ActorFilter;
  return {
    start: (start) => actors.start(key, start as never),
    enqueue: (jobs, wait) => actors.enqueue(key, jobs as never, wait),
    queue: (queue) => actors.queue(queue),
    queues: (wait) => actors.queues(wait),
    get: (id) => actors.get(key, id) as ActorReference<Machine>,
    async *list(filter, wait) {
      for await (const { id } of actors.reader.list(withMachine(filter), wait)) yield id;
    },
    count: (filter, wait) => actors.reader.count(withMachine(filter), wait),
    deadLetters: (filter, wait) => actors.reader.deadLetters(filter, wait),
    retry: (filter, retry) => actors.retry(withMachine(filter), retry),
    cancel: (filter, cancel) => actors.cancel(withMachine(filter), cancel),
    pause: (filter, pause) => actors.pause(withMachine(filter), pause),
    resume: (filter, resume) => actors.resume(withMachine(filter), resume),
  };
}
