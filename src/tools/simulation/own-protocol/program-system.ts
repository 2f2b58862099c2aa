import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import { referenceTo } from '../../../cluster/programs/start-program.ts';
import { BadOptionError } from '../../../errors.ts';
import { type Call, type EndCall, HistoryRecorder } from '../../checks/history.ts';
import { checkLinearizability } from '../../checks/linearizability/linearizability.ts';
import type { System, SystemOptions } from '../system.ts';
import { expectOk, type Violation } from '../violation.ts';
import { instrumentedProgram } from '../watch/instrumented-program.ts';
import { ViolationRecorder } from '../watch/violation-recorder.ts';
import type { ProtocolDefinition, WorkloadClient } from './definition.ts';
import { invariantChecker } from './invariant-checker.ts';
import { Recipients } from './recipients.ts';

const CLIENTS_DEFAULT = 3;
/** The longest pause of a client between two operations. */
const PAUSE_MS_MAX = 40;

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
  #watching: Disposable | undefined;
  readonly #clients: readonly WorkloadClient[];
  readonly #idleProcesses: number[] = [];
  #processes = 0;
  #checkInvariants = () => {};
  #working: Promise<unknown> | undefined;
  #isFinishing = false;

  constructor(
    definition: ProtocolDefinition,
    { seed, nodes, world, instruments }: Pick<SystemOptions, 'seed' | 'nodes' | 'world' | 'instruments'>,
  ) {
    this.#definition = definition;
    this.nodes = nodes;
    this.#recipients = new Recipients(nodes);
    const program = referenceTo(definition);
    this.#instrumented =
      instruments.length === 0 ? undefined : instrumentedProgram(program, instruments, { isComplete: true });
    this.host = new SimulatedHost({
      ...world,
      nodes,
      program: this.#instrumented?.reference ?? program,
      damaged: 'refuse',
      onTurn: (node) => {
        this.violations.runCheck(this.#checkInvariants);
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
    const check = invariantChecker(this.#definition, this.nodes, roles);
    this.#checkInvariants = () => check((node) => this.host.stateOf(node));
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
        await pause(this.host.clock, client.random.next() * PAUSE_MS_MAX);
      }
    });
    this.#working = this.violations.watch(Promise.all(loops));
  }

  async finish(): Promise<void> {
    this.#isFinishing = true;
    await this.#working;
  }

  /** The content of a program is unknown. The invariants and the history reveal any loss of data. */
  async atRest(): Promise<string> {
    return '';
  }

  /** The nodes have recovered once each client has completed another operation. */
  async recovered(): Promise<void> {
    await Promise.all(this.#clients.map((client) => this.#operate(client)));
  }

  async judge(): Promise<void> {
    const { model } = this.#definition;
    if (model !== undefined) expectOk('linearizability', checkLinearizability(this.#recorder.history, model));
  }

  diagnose(violation: Violation): void {
    const doubt = this.#recipients.check(violation);
    if (doubt !== undefined && violation.invariant === 'liveness') violation.message += `\n${doubt}`;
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

  async #operate(client: WorkloadClient): Promise<void> {
    await this.#definition.workload(client);
    this.counts.operations += 1;
  }

  #createClient(seed: number, client: number): WorkloadClient {
    return {
      client,
      nodes: this.nodes,
      random: derivedRandom(seed, 'client', String(client)),
      request: (to, message, options) => {
        this.#recipients.note({ to, message }, true);
        return this.cluster.request(to, message, options);
      },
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
