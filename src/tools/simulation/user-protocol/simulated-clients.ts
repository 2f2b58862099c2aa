import type { Address, Message } from '../../../../actors/core/address.ts';
import { nodeOf } from '../../../../actors/core/address.ts';
import { pause } from '../../../../actors/core/world.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import type { ProgramCluster, RequestOptions } from '../../../cluster/programs/program-cluster.ts';
import { CLIENTS_DEFAULT, RECOVERY_MS_MAX } from '../experiment-defaults.ts';
import { AbandonableOperation } from './abandonable-operation.ts';
import { mayAbandon } from './assumptions.ts';
import { CallRecorder } from './call-recorder.ts';
import type { ClientExchange, ProtocolDefinition, WorkloadClient } from './definition.ts';
import type { Recipients } from './recipients.ts';

/** The longest pause of a client between two operations, except in a short run. */
const PAUSE_MS_MAX = 40;
/** How often an operation checks whether it waits for a node that has stopped permanently. */
const PATIENCE_MS = 100;

interface SimulatedClientsOptions {
  readonly seed: number;
  readonly pauseMsMax?: number | undefined;
  readonly host: SimulatedHost;
  readonly cluster: ProgramCluster;
  readonly recipients: Recipients;
}

/** The clients that run a protocol's workload in a simulated world. */
export class SimulatedClients {
  readonly calls: CallRecorder;
  readonly exchanges: ClientExchange[] = [];
  /** The requests that have neither a response nor an error yet. */
  readonly waiting = new Set<ClientExchange>();
  /** The number of operations that have ended. */
  completed = 0;
  /** The number of those operations that were abandoned. */
  abandoned = 0;
  /** If set, an operation that waits only for other nodes is abandoned. */
  healthy: readonly string[] | undefined;
  /** Whether operations were abandoned that may have been waiting for running nodes. */
  wasBlocked = false;
  readonly #definition: ProtocolDefinition;
  readonly #host: SimulatedHost;
  readonly #cluster: ProgramCluster;
  readonly #recipients: Recipients;
  readonly #pauseMsMax: number;
  readonly #clients: readonly WorkloadClient[];
  /** Under `crashStop` or `slowWorld`, the current operation of each client. */
  readonly #operations = new Map<number, AbandonableOperation>();
  #isStopping = false;

  constructor(
    definition: ProtocolDefinition,
    { seed, pauseMsMax = PAUSE_MS_MAX, host, cluster, recipients }: SimulatedClientsOptions,
  ) {
    this.#pauseMsMax = pauseMsMax;
    this.#definition = definition;
    this.#host = host;
    this.#cluster = cluster;
    this.#recipients = recipients;
    this.calls = new CallRecorder(definition, host.clock);
    const { clients = CLIENTS_DEFAULT } = definition;
    this.#clients = Array.from({ length: clients }, (_, client) => this.#createClient(seed, client));
  }

  /** Resolves when the last operation after {@link stop} has ended. */
  run(): Promise<unknown> {
    const loops = this.#clients.map(async (client) => {
      while (!this.#isStopping) {
        await this.#operate(client);
        // No time is left for a pause.
        if (this.wasBlocked) return;
        await pause(this.#host.clock, client.random.next() * this.#pauseMsMax);
      }
    });
    return Promise.all(loops);
  }

  stop(): void {
    this.#isStopping = true;
  }

  /** Lets each client perform one operation. */
  runOnce(): Promise<unknown> {
    return Promise.all(this.#clients.map((client) => this.#operate(client)));
  }

  async #operate(client: WorkloadClient): Promise<void> {
    if (mayAbandon(this.#definition)) await this.#operateUntilAbandoned(client);
    else await this.#definition.workload(client);
    this.completed += 1;
  }

  async #operateUntilAbandoned(client: WorkloadClient): Promise<void> {
    const operation = new AbandonableOperation();
    this.#operations.set(client.client, operation);
    const watch = (): void => {
      operation.abandonIfHopeless(this.#respondingNodes);
      cancel = this.#host.clock.after(PATIENCE_MS, watch);
    };
    let cancel = this.#host.clock.after(PATIENCE_MS, watch);
    try {
      const counted = operation.abandoned.then(() => {
        this.abandoned += 1;
      });
      await Promise.race([this.#definition.workload(client), counted]);
    } finally {
      cancel();
      this.#operations.delete(client.client);
    }
  }

  /** The nodes from which a response can still be expected. */
  get #respondingNodes(): readonly string[] {
    const nodes = this.#definition.assumes?.crashStop ? this.#host.running : this.#host.nodes;
    return nodes.filter((node) => this.healthy?.includes(node) ?? true);
  }

  /** A running node may wait for one that has stopped permanently, which is indistinguishable from a bug. */
  abandonBeforeDeadline(): Disposable | undefined {
    if (!this.#definition.assumes?.crashStop || this.#host.running.length === this.#host.nodes.length)
      return undefined;
    const cancel = this.#host.clock.after((this.#definition.recoveryMsMax ?? RECOVERY_MS_MAX) - 1, () => {
      this.wasBlocked = true;
      for (const operation of this.#operations.values()) operation.abandon();
    });
    return { [Symbol.dispose]: cancel };
  }

  #request<Response extends object>(
    client: number,
    to: Address,
    request: Message,
    options?: RequestOptions,
  ): Promise<Message & Response> {
    this.#recipients.note({ to, message: request }, true);
    const responded = this.#cluster.request<Response>(to, request, options);
    const exchange: ClientExchange = { to, request, response: undefined };
    const index = this.exchanges.push(exchange) - 1;
    this.waiting.add(exchange);
    responded.then(
      (response) => {
        this.waiting.delete(exchange);
        this.exchanges[index] = { to, request, response };
      },
      // The workload receives the error.
      () => this.waiting.delete(exchange),
    );
    const operation = this.#operations.get(client);
    return operation?.waitFor(responded, nodeOf(to), Number.isFinite(options?.timeoutMs)) ?? responded;
  }

  #createClient(seed: number, client: number): WorkloadClient {
    return {
      client,
      nodes: this.#host.nodes,
      random: derivedRandom(seed, 'client', String(client)),
      request: (to, message, options) => this.#request(client, to, message, options),
      invoke: (call) => this.calls.invoke(call, client),
    };
  }
}
