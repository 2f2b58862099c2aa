import { inspect } from 'node:util';
import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import { referenceTo } from '../../../cluster/programs/start-program.ts';
import { excerpt } from '../../../support/text.ts';
import { checkerOf } from '../../checks/models.ts';
import { RECOVERY_MS_MAX } from '../experiment-defaults.ts';
import type { SlowWorldGoals, System, SystemOptions } from '../system.ts';
import { expectOk, type Violation } from '../violation.ts';
import { instrumentedProgram } from '../watch/instrumented-program.ts';
import { ViolationRecorder } from '../watch/violation-recorder.ts';
import { mayAbandon, tolerates } from './assumptions.ts';
import { ClusterStates } from './cluster-states.ts';
import { CodeNotes } from './code-notes.ts';
import type { ClusterState, ProtocolDefinition } from './definition.ts';
import { checkLocalFlood, FloodCheck } from './flood.ts';
import { blamingWorkload } from './mistakes.ts';
import { hasEventually, invariantChecker, unmetIn } from './properties.ts';
import { Recipients } from './recipients.ts';
import { SimulatedClients } from './simulated-clients.ts';
import { programGoals } from './slow-world-goals.ts';

/** How long the predicates of `eventually` must stay true. */
const STABLE_MS = 1000;
const BLOCKED =
  'after a crash, some requests to running nodes had no response, and ended as `info`. To require a response, use responses() in eventually';

/** Runs the program and the checks of a {@link ProtocolDefinition} in a simulated world. */
export class ProgramSystem implements System {
  readonly host: SimulatedHost;
  readonly cluster: ProgramCluster;
  readonly nodes: readonly string[];
  readonly violations = new ViolationRecorder();
  undecided: string | undefined;
  readonly #definition: ProtocolDefinition;
  readonly #instrumented: ReturnType<typeof instrumentedProgram> | undefined;
  readonly #recipients: Recipients;
  readonly #states: ClusterStates;
  readonly #clients: SimulatedClients;
  readonly #code = new CodeNotes();
  readonly #flood = new FloodCheck();
  #watches: readonly Disposable[] = [];
  #checkInvariants = () => {};
  #mustBeSettled = false;
  /** Why a node could not read a frame, which to the protocol looks like a loss. */
  #droppedFrame: string | undefined;
  #working: Promise<unknown> | undefined;

  constructor(
    definition: ProtocolDefinition,
    {
      seed,
      nodes,
      world,
      instruments,
      pauseMsMax,
    }: Pick<SystemOptions, 'seed' | 'nodes' | 'world' | 'instruments' | 'pauseMsMax'>,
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
      checkLocal: checkLocalFlood,
      ordersDuplicates: !tolerates(definition, ['reordering', 'late']),
      // A duplicate must be timely too.
      ...(definition.assumes?.timelyMessages && { network: { ...world.network, reorderMsMax: 0 } }),
      onTurn: (node) => {
        this.violations.runCheck(this.#checkInvariants);
        this.violations.runCheck(() => this.#flood.check(() => this.host.pendingMessages));
        if (this.#mustBeSettled) this.violations.runCheck(() => this.#checkSettled());
        world.onTurn?.(node);
      },
    });
    this.cluster = new ProgramCluster(this.host, {
      protocol: definition.name,
      messages: definition.messages,
      requestPrefix: 'request',
      // The experiment reports a request that never completes as a violation of liveness.
      timeoutMs: Number.POSITIVE_INFINITY,
      onWarning: (warning) => {
        if (warning.code === 'SYNOD_BAD_FRAME') this.#droppedFrame ??= warning.message;
      },
      onNodeEnded: (_node, error) => {
        if (error !== undefined) this.violations.record(error);
      },
    });
    this.#clients = new SimulatedClients(definition, {
      seed,
      pauseMsMax,
      host: this.host,
      cluster: this.cluster,
      recipients: this.#recipients,
    });
  }

  get counts(): Readonly<Record<string, number>> {
    return { operations: this.#clients.completed, calls: this.#clients.calls.count };
  }

  async start(): Promise<void> {
    this.#watches = [this.#recipients.watch(), this.#code.watch(), this.#flood.watch()];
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
    this.#working = this.violations.watch(this.#clients.run());
  }

  goalsIn(): SlowWorldGoals {
    return programGoals(this.#definition, this.host, this.#clients);
  }

  async finish(): Promise<void> {
    this.#clients.stop();
    using _ = this.#clients.abandonBeforeDeadline();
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
    using _ = this.#clients.abandonBeforeDeadline();
    await this.#clients.runOnce();
  }

  async judge(): Promise<void> {
    // No turn may have followed the last response.
    this.#checkInvariants();
    const { model } = this.#definition;
    if (model === undefined) return;
    const { calls } = this.#clients;
    const checker = checkerOf(model);
    const findings = blamingWorkload(() => checker.check(calls.history));
    this.undecided = findings.verdict === 'unknown' ? findings.reason : undefined;
    if (this.undecided !== undefined) return;
    expectOk(checker.property, { ...findings, violations: findings.violations.slice(0, 1) }, calls.times);
  }

  judgeUnfinished(): Promise<void> {
    return this.judge();
  }

  diagnose(violation: Violation): void {
    const doubt = this.#recipients.check(violation);
    if (violation.invariant === 'liveness')
      for (const { to, request } of this.#clients.waiting)
        violation.message += `\n${to} has not responded to ${excerpt(inspect(request, { breakLength: Number.POSITIVE_INFINITY }))}`;
    if (doubt !== undefined && violation.invariant === 'liveness') violation.message += `\n${doubt}`;
    if (this.#droppedFrame !== undefined) violation.message += `\nnote: ${this.#droppedFrame}`;
    const notes = [...this.#states.notes, ...this.#code.notes, ...this.#clients.calls.doubts];
    for (const note of notes) violation.message += `\nnote: ${note}`;
  }

  get notes(): readonly string[] {
    const ofCalls = mayAbandon(this.#definition) ? [] : this.#clients.calls.notes;
    return [
      ...this.#states.notes,
      ...this.#code.notes,
      ...this.#recipients.notes,
      ...ofCalls,
      ...(this.#clients.wasBlocked ? [BLOCKED] : []),
    ];
  }

  async close(): Promise<void> {
    for (const watch of this.#watches) watch[Symbol.dispose]();
    this.#clients.stop();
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
      responses: () => this.#clients.exchanges,
    });
  }

  #checkSettled(): void {
    const when = `more than ${this.#recoveryMsMax} ms (recoveryMsMax) after the last request`;
    const violation = unmetIn(this.#definition, this.#state, when);
    if (violation !== undefined) throw violation;
  }
}
