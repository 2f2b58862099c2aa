import type { Address, Message } from '../../../../actors/core/address.ts';
import { nodeOf } from '../../../../actors/core/address.ts';
import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { ProgramCluster, type RequestOptions } from '../../../cluster/programs/program-cluster.ts';
import { referenceTo } from '../../../cluster/programs/start-program.ts';
import { BadOptionError } from '../../../errors.ts';
import { type Call, type EndCall, HistoryRecorder } from '../../checks/history.ts';
import { checkLinearizability } from '../../checks/linearizability/linearizability.ts';
import { RECOVERY_MS_MAX } from '../protocols/experiment-defaults.ts';
import type { System, SystemOptions } from '../system.ts';
import { expectOk, type Violation } from '../violation.ts';
import { instrumentedProgram } from '../watch/instrumented-program.ts';
import { ViolationRecorder } from '../watch/violation-recorder.ts';
import { AbandonableOperation } from './abandonable-operation.ts';
import { tolerates } from './assumptions.ts';
import { ClusterStates } from './cluster-states.ts';
import type { ClientExchange, ClusterState, ProtocolDefinition, WorkloadClient } from './definition.ts';
import { hasEventually, invariantChecker, unmetIn } from './properties.ts';
import { Recipients } from './recipients.ts';

const CLIENTS_DEFAULT = 3;
/** The longest pause of a client between two operations. */
const PAUSE_MS_MAX = 40;
/** How long the predicates of `eventually` must stay true. */
const STABLE_MS = 1000;
/** How often an operation checks whether it waits for a node that has stopped permanently. */
const PATIENCE_MS = 100;
const BLOCKED =
  'after a crash, some requests to running nodes had no response, and ended as `info`. To require a response, use responses() in eventually';

/** Runs the program, the workload and the checks of a {@link ProtocolDefinition} in a simulated world. */
export class ProgramSystem implements System {
  readonly host: SimulatedHost;
  readonly cluster: ProgramCluster;
  readonly nodes: readonly string[];
  readonly violations = new ViolationRecorder();
  readonly counts = { operations: 0, calls: 0 };
  readonly #definition: ProtocolDefinition;
  readonly #instrumented: ReturnType<typeof instrumentedProgram> | undefined;
  readonly #recorder = new HistoryRecorder();
  readonly #recipients: Recipients;
  readonly #states: ClusterStates;
  readonly #exchanges: ClientExchange[] = [];
  /** Under `crashStop`, the current operation of each client. */
  readonly #operations = new Map<number, AbandonableOperation>();
  #wasBlocked = false;
  #watching: Disposable | undefined;
  readonly #clients: readonly WorkloadClient[];
  readonly #idleProcesses: number[] = [];
  #processes = 0;
  #checkInvariants = () => {};
  #mustBeSettled = false;
  #working: Promise<unknown> | undefined;
  #isFinishing = false;

  constructor(
    definition: ProtocolDefinition,
    { seed, nodes, world, instruments }: Pick<SystemOptions, 'seed' | 'nodes' | 'world' | 'instruments'>,
  ) {
    this.#definition = definition;
    this.nodes = nodes;
    this.#recipients = new Recipients(nodes);
    this.#states = new ClusterStates(definition, nodes);
    const program = referenceTo(definition);
    this.#instrumented =
      instruments.length === 0 ? undefined : instrumentedProgram(program, instruments, { isComplete: true });
    this.host = new SimulatedHost({
      ...world,
      nodes,
      program: this.#instrumented?.reference ?? program,
      damaged: 'refuse',
      keepsDone: this.#states.keepsDone,
      ordersDuplicates: !tolerates(definition, ['reordering', 'late']),
      // A duplicate must be timely too.
      ...(definition.assumes?.timelyMessages && { network: { ...world.network, reorderMsMax: 0 } }),
      onTurn: (node) => {
        this.violations.runCheck(this.#checkInvariants);
        if (this.#mustBeSettled) this.violations.runCheck(() => this.#checkSettled());
        world.onTurn?.(node);
      },
    });
    this.cluster = new ProgramCluster(this.host, {
      protocol: definition.name,
      requestPrefix: 'request',
      // The experiment reports a request that never completes as a violation of liveness.
      timeoutMs: Number.POSITIVE_INFINITY,
      onNodeEnded: (_node, error) => {
        if (error !== undefined) this.violations.record(error);
      },
    });
    const { clients = CLIENTS_DEFAULT } = definition;
    this.#clients = Array.from({ length: clients }, (_, client) => this.#createClient(seed, client));
  }

  async start(): Promise<void> {
    this.#watching = this.#recipients.watch();
    await this.cluster.start();
    const roles = Object.keys(await this.cluster.charts());
    const actors = this.nodes.flatMap((node) => this.host.stateOf(node)?.actors ?? []);
    this.#recipients.declare(
      roles,
      actors.map(({ address }) => address),
    );
    this.#states.declare(roles);
    const check = invariantChecker(this.#definition);
    this.#checkInvariants = () => check(this.#state);
    this.#checkInvariants();
  }

  crash(node: string): Promise<void> {
    return this.cluster.crash(Number(node));
  }

  restart(node: string): Promise<void> {
    return this.cluster.restart(Number(node));
  }

  async work(): Promise<void> {
    const loops = this.#clients.map(async (client) => {
      while (!this.#isFinishing) {
        await this.#operate(client);
        // No time is left for a pause.
        if (this.#wasBlocked) return;
        await pause(this.host.clock, client.random.next() * PAUSE_MS_MAX);
      }
    });
    this.#working = this.violations.watch(Promise.all(loops));
  }

  async finish(): Promise<void> {
    this.#isFinishing = true;
    using _ = this.#abandonBeforeDeadline();
    await this.#working;
  }

  async checkEventually(): Promise<void> {
    if (!hasEventually(this.#definition)) return;
    await pause(this.host.clock, this.#recoveryMsMax);
    this.#checkSettled();
    this.#mustBeSettled = true;
    await pause(this.host.clock, STABLE_MS);
    this.#mustBeSettled = false;
    this.#checkSettled();
  }

  /** The content of a program is unknown. The invariants and the history reveal any loss of data. */
  async atRest(): Promise<string> {
    return '';
  }

  /** The nodes have recovered once each client has completed another operation. */
  async recovered(): Promise<void> {
    using _ = this.#abandonBeforeDeadline();
    await Promise.all(this.#clients.map((client) => this.#operate(client)));
  }

  async judge(): Promise<void> {
    // No turn may have followed the last response.
    this.#checkInvariants();
    const { model } = this.#definition;
    if (model !== undefined) expectOk('linearizability', checkLinearizability(this.#recorder.history, model));
  }

  diagnose(violation: Violation): void {
    const doubt = this.#recipients.check(violation);
    if (doubt !== undefined && violation.invariant === 'liveness') violation.message += `\n${doubt}`;
    for (const note of this.#states.notes) violation.message += `\nnote: ${note}`;
  }

  get notes(): readonly string[] {
    return [...this.#states.notes, ...(this.#wasBlocked ? [BLOCKED] : [])];
  }

  async close(): Promise<void> {
    this.#watching?.[Symbol.dispose]();
    this.#isFinishing = true;
    await this.cluster[Symbol.asyncDispose]();
    this.#instrumented?.[Symbol.dispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #recoveryMsMax(): number {
    return this.#definition.recoveryMsMax ?? RECOVERY_MS_MAX;
  }

  get #state(): ClusterState {
    const { host } = this;
    return this.#states.of({
      isUp: (node) => host.running.includes(node),
      actorsOf: (node) => host.stateOf(node)?.actors ?? [],
      messages: () => host.pendingMessages,
      responses: () => this.#exchanges,
    });
  }

  #checkSettled(): void {
    const when = `more than ${this.#recoveryMsMax} ms (recoveryMsMax) after the last request`;
    const violation = unmetIn(this.#definition, this.#state, when);
    if (violation !== undefined) throw violation;
  }

  async #operate(client: WorkloadClient): Promise<void> {
    if (this.#definition.assumes?.crashStop) await this.#operateUntilAbandoned(client);
    else await this.#definition.workload(client);
    this.counts.operations += 1;
  }

  async #operateUntilAbandoned(client: WorkloadClient): Promise<void> {
    const operation = new AbandonableOperation();
    this.#operations.set(client.client, operation);
    const watch = (): void => {
      operation.abandonIfHopeless(this.host.running);
      cancel = this.host.clock.after(PATIENCE_MS, watch);
    };
    let cancel = this.host.clock.after(PATIENCE_MS, watch);
    try {
      await Promise.race([this.#definition.workload(client), operation.abandoned]);
    } finally {
      cancel();
      this.#operations.delete(client.client);
    }
  }

  /** A running node may wait for one that has stopped permanently, which is indistinguishable from a bug. */
  #abandonBeforeDeadline(): Disposable | undefined {
    if (!this.#definition.assumes?.crashStop || this.host.running.length === this.nodes.length)
      return undefined;
    const cancel = this.host.clock.after(this.#recoveryMsMax - 1, () => {
      this.#wasBlocked = true;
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
    const responded = this.cluster.request<Response>(to, request, options);
    const index = this.#exchanges.push({ to, request, response: undefined }) - 1;
    responded.then(
      (response) => {
        this.#exchanges[index] = { to, request, response };
      },
      // The workload receives the error.
      () => {},
    );
    const operation = this.#operations.get(client);
    return operation?.waitFor(responded, nodeOf(to), Number.isFinite(options?.timeoutMs)) ?? responded;
  }

  #createClient(seed: number, client: number): WorkloadClient {
    return {
      client,
      nodes: this.nodes,
      random: derivedRandom(seed, 'client', String(client)),
      request: (to, message, options) => this.#request(client, to, message, options),
      invoke: (call) => this.#invoke(call),
    };
  }

  /** A process of a history has at most one open operation, and is retired by an unknown outcome. */
  #invoke(call: Omit<Call, 'process'>): EndCall {
    if (this.#definition.model === undefined)
      throw new BadOptionError('model', undefined, "'register' or 'kv' if the workload calls invoke");
    this.counts.calls += 1;
    const process = this.#idleProcesses.pop() ?? this.#processes++;
    const end = this.#recorder.invoke({ ...call, process });
    return (outcome, ending) => {
      end(outcome, ending);
      if (outcome !== 'info') this.#idleProcesses.push(process);
    };
  }
}
