import { setTimeout as sleep } from 'node:timers/promises';
import type { Address, Message } from '../../../../actors/core/address.ts';
import { addressOf, nodeOf, roleOf } from '../../../../actors/core/address.ts';
import { seededRandom } from '../../../../actors/core/world.ts';
import { estimateBytes } from '../../../../actors/encoding/plain-data.ts';
import { freshSeed } from '../../../../actors/platform/real-time.ts';
import type { RequestOptions } from '../../../cluster/programs/program-cluster.ts';
import { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import { TimeoutError } from '../../../errors.ts';
import type { EndCall } from '../../checks/history.ts';
import { CallRecorder } from '../../simulation/user-protocol/call-recorder.ts';
import type {
  ClientCall,
  ProtocolDefinition,
  WorkloadClient,
} from '../../simulation/user-protocol/definition.ts';
import type { StartOperation } from '../closed-loop.ts';

/** Runs a protocol's workload against real nodes, and records its calls. */
export class WorkloadClients {
  readonly calls: CallRecorder;
  completed = 0;
  /** The approximate size of the keys and values in the history. */
  recordedBytes = 0;
  readonly #definition: ProtocolDefinition;
  readonly #cluster: ProgramCluster;
  readonly #clients: WorkloadClient[] = [];
  /** The running operation of each client, which may outlast a measurement. */
  readonly #running = new Map<number, Promise<void>>();
  readonly #checkedRoles = new Map<string, Promise<void>>();
  /** The clients that have sent a request in their current call of the workload. */
  readonly #requesters = new Set<number>();
  #timedOut = 0;
  #isStopped = false;

  constructor(definition: ProtocolDefinition, cluster: ProgramCluster) {
    this.#definition = definition;
    this.#cluster = cluster;
    this.calls = new CallRecorder(definition);
  }

  /** The number of operations that are still running, or that a timeout has ended. */
  get unfinished(): number {
    return this.#requesters.size + this.#timedOut;
  }

  /** Returns the operations for a closed loop of `count` clients. As in the simulator, each has one at a time. */
  starterOf(count: number): StartOperation {
    const idle = Array.from({ length: count }, (_, client) => client);
    return async () => {
      const client = idle.pop()!;
      const running = this.#running.get(client) ?? this.#completeOne(client);
      this.#running.set(client, running);
      await running;
      this.#running.delete(client);
      idle.push(client);
    };
  }

  /** No request settles from now on, so a workload cannot mistake the closing of the cluster for a failed operation. */
  stop(): void {
    this.#isStopped = true;
  }

  async #completeOne(number: number): Promise<void> {
    this.#clients[number] ??= this.#createClient(number);
    for (;;) {
      this.#requesters.delete(number);
      try {
        await this.#definition.workload(this.#clients[number]);
      } catch (error) {
        if (!(error instanceof TimeoutError)) throw error;
        this.#timedOut += 1;
        continue;
      }
      if (this.#requesters.has(number)) break;
      // A call that sends nothing is no operation, and must not keep the responses of others from arriving.
      await this.#unlessStopped(sleep(1));
    }
    this.#requesters.delete(number);
    this.completed += 1;
  }

  #createClient(client: number): WorkloadClient {
    return {
      client,
      nodes: this.#cluster.nodes.map(String),
      // With a fixed seed, a run would repeat the values and the ids that the previous one has left in the cluster.
      random: seededRandom(freshSeed()),
      request: (to, message, options) => {
        this.#requesters.add(client);
        return this.#unlessStopped(this.#request(to, message, options));
      },
      invoke: (call) => this.#invoke(call, client),
    };
  }

  async #request<Response extends object>(
    to: Address,
    message: Message,
    options?: RequestOptions,
  ): Promise<Message & Response> {
    const role = addressOf(nodeOf(to), roleOf(to));
    if (!this.#checkedRoles.has(role))
      this.#checkedRoles.set(role, ProgramCluster.checkRole(this.#cluster, role));
    await this.#checkedRoles.get(role);
    return this.#cluster.request<Response>(to, message, { timeoutMs: Number.POSITIVE_INFINITY, ...options });
  }

  #invoke(call: ClientCall, client: number): EndCall {
    const end = this.calls.invoke(call, client);
    this.recordedBytes += estimateBytes(call.key) + estimateBytes(call.value);
    return (outcome, ending) => {
      end(outcome, ending);
      this.recordedBytes += estimateBytes(ending?.value);
    };
  }

  #unlessStopped<Result>(promise: Promise<Result>): Promise<Result> {
    return promise.finally(() => (this.#isStopped ? new Promise(() => {}) : undefined));
  }
}
