import { types } from 'node:util';
import { addressOf } from '../../../../actors/core/address.ts';
import type { NodeState } from '../../../../actors/core/node.ts';
import { loadProgram, type Program, type ProgramContext } from '../../../../actors/core/program.ts';
import type { KeepsDone } from '../../../../actors/core/world.ts';
import { referenceTo } from '../../../cluster/programs/start-program.ts';
import { changedFields } from '../../../traces/show-contents.ts';
import { tolerates } from '../../simulation/user-protocol/assumptions.ts';
import type { ClusterSource } from '../../simulation/user-protocol/cluster-states.ts';
import { ClusterStates } from '../../simulation/user-protocol/cluster-states.ts';
import { CodeNotes } from '../../simulation/user-protocol/code-notes.ts';
import type { Assumptions, ProtocolDefinition } from '../../simulation/user-protocol/definition.ts';
import { BadProtocolError, located, userLocationOf } from '../../simulation/user-protocol/mistakes.ts';
import {
  hasEventually,
  holdsIn,
  invariantChecker,
  unmetIn,
} from '../../simulation/user-protocol/properties.ts';
import { Recipients } from '../../simulation/user-protocol/recipients.ts';
import { UnseededWatch } from '../../simulation/user-protocol/unseeded.ts';
import type { Violation } from '../../simulation/violation.ts';
import {
  applyInstruments,
  changedRoles,
  changedStart,
  type Instrument,
} from '../../simulation/watch/instrumented-program.ts';
import type {
  ModelOperation,
  PossibleFaults,
  Progress,
  ProtocolModel,
  StateCopy,
  UserProtocolModel,
} from '../protocol-model.ts';
import { ClientOperations } from './client-operations.ts';
import { RealTimerWatch } from './real-timers.ts';
import { StateCopies } from './state-copies.ts';
import { UntrackedError } from './tracked.ts';
import { UncheckableError } from './uncheckable.ts';

/** For each bound, the faults of the simulator that have the same effect. */
const FAULTS = {
  crashes: ['crash', 'bomb', 'mid-turn', 'half-flush'],
  cuts: ['loss', 'cut', 'partition'],
  reorders: ['reordering', 'duplication', 'late'],
} as const;

function namesOf(nodes: number): string[] {
  return Array.from({ length: nodes }, (_, node) => String(node));
}

/** Returns the bounds that follow from a definition: one fault of each kind that the protocol claims to tolerate. */
export function defaultBoundsOf(
  definition: ProtocolDefinition,
  nodes: number = Math.min(...(definition.sizes ?? [3])),
): Record<'nodes' | 'operations' | keyof typeof FAULTS, number> {
  const boundOf = (bound: keyof typeof FAULTS): number => Number(tolerates(definition, FAULTS[bound]));
  const operations = new ClientOperations(definition, namesOf(nodes)).all.length;
  return {
    nodes,
    operations,
    crashes: boundOf('crashes') * (definition.assumes?.crashStop ?? 1),
    cuts: boundOf('cuts'),
    reorders: boundOf('reorders'),
  };
}

/** Describes a protocol from `defineProtocol` for one exploration. */
export function protocolModelOf(
  definition: ProtocolDefinition,
  nodes: number,
  instruments: readonly Instrument[],
  readsTime: boolean,
): ProtocolModel {
  const user = new UserProtocol(definition, namesOf(nodes), instruments, readsTime);
  return {
    name: definition.name,
    user,
    program: () => referenceTo(definition),
    operations: (count) => user.operations(count),
    // The copies of states already count times from the present.
    moments: [],
    describe: (object) => (types.isDate(object) ? ['date', object.getTime()] : undefined),
    claims: () => [],
    watchers: () => [],
    prepare: () => [],
    isLeading: () => true,
  };
}

class UserProtocol implements UserProtocolModel {
  readonly remembers: boolean;
  readonly faults: PossibleFaults;
  readonly assumes: Assumptions;
  readonly keepsDone: KeepsDone;
  readonly hasEventually: boolean;
  readonly hasModel: boolean;
  readonly deadlockFree: boolean;
  readonly constraint: UserProtocolModel['constraint'];
  readonly unreached: Set<string>;
  readonly #definition: ProtocolDefinition;
  readonly #nodes: readonly string[];
  readonly #instruments: readonly Instrument[];
  readonly #operations: ClientOperations;
  readonly #copies: StateCopies;
  readonly #recipients: Recipients;
  readonly #code = new CodeNotes();
  readonly #states: ClusterStates;
  #realTimer: string | undefined;
  #callbackError: UncheckableError | undefined;
  #hasAskedForTime = false;
  readonly readsTime: boolean;
  hasAllOperations = true;

  constructor(
    definition: ProtocolDefinition,
    nodes: readonly string[],
    instruments: readonly Instrument[],
    readsTime: boolean,
  ) {
    this.readsTime = readsTime;
    this.#definition = definition;
    this.#nodes = nodes;
    this.#instruments = instruments;
    this.remembers = typeof definition.invariants === 'function';
    // A bound that the user sets for a kind of fault that the protocol does not list allows all its forms.
    const anyCrash = !tolerates(definition, FAULTS.crashes);
    this.faults = {
      duplicates: tolerates(definition, ['duplication', 'late']) || !tolerates(definition, ['reordering']),
      overtakes: tolerates(definition, ['reordering', 'late']) || !tolerates(definition, ['duplication']),
      losesResponses: tolerates(definition, ['client-loss', 'client-cut', 'reordering']),
      racesResponses: definition.model !== undefined && nodes.length > 1,
      keepsUnflushed: anyCrash || tolerates(definition, ['mid-turn', 'half-flush']),
      stopsSending: anyCrash || tolerates(definition, ['bomb']),
      delays: tolerates(definition, ['delay', 'reordering', 'late', 'pause']),
      // Invariants may compare the times in contexts, which stand still during a pause.
      pauses: tolerates(definition, ['pause']) && !readsTime,
    };
    this.#states = new ClusterStates(definition, nodes);
    this.keepsDone = this.#states.keepsDone;
    this.assumes = definition.assumes ?? {};
    this.hasEventually = hasEventually(definition);
    this.hasModel = definition.model !== undefined;
    const { constraint } = definition;
    this.constraint =
      constraint && ((state) => holdsIn('the constraint', constraint, this.#states.of(state)));
    this.deadlockFree = definition.deadlockFree ?? true;
    this.unreached = new Set(Object.keys(definition.sometimes ?? {}));
    this.#operations = new ClientOperations(definition, nodes);
    this.#copies = new StateCopies(definition.times);
    this.#recipients = new Recipients(nodes);
  }

  get needsTime(): boolean {
    return this.readsTime && this.#definition.times === undefined;
  }

  operations(count: number): ModelOperation[] {
    const operations = this.#operations.first(count);
    this.hasAllOperations = count === this.#operations.all.length;
    for (const { to, message } of this.#operations.all.slice(0, count))
      for (const node of this.#nodes)
        this.#recipients.note({ to: to.includes('/') ? to : `${node}/${to}`, message }, true);
    return operations;
  }

  readonly load = async (given: ProgramContext): Promise<Program> => {
    const context = this.#watched(given);
    const program = await loadProgram(referenceTo(this.#definition), context);
    // The node reports an invalid program when it loads it.
    if (!Array.isArray(program?.start)) return program;
    const roles = Object.keys(program.roles ?? {});
    this.#states.declare(roles);
    this.#recipients.declare(
      roles,
      program.start.map(({ role }) => addressOf(context.node, role)),
    );
    const open = applyInstruments(program, this.#instruments, context);
    return { ...program, roles: changedRoles(open), start: changedStart(open) };
  };

  /** Returns an environment that notes whether the program depends on time. */
  #watched({ random, clock: { now }, ...rest }: ProgramContext): ProgramContext {
    const rejectTimer = (): never => {
      const problem = 'the model checker cannot compare callbacks. Use `after` or a delayed `raise`';
      this.#callbackError = new UncheckableError(located(userLocationOf(new Error()), problem));
      throw this.#callbackError;
    };
    const clock = { now, soon: rejectTimer, after: rejectTimer };
    this.#copies.declare({ random, clock });
    // States must differ by their time from the start, and not only after a role has first read the clock.
    const reading = (value: unknown): PropertyDescriptor => ({
      enumerable: true,
      get: () => {
        this.#hasAskedForTime = true;
        return value;
      },
    });
    return Object.defineProperties(
      { ...rest, random, clock },
      { clock: reading(clock), timeMs: reading(now) },
    );
  }

  run(code: () => void): void {
    using _ = this.#recipients.watch();
    using _code = this.#code.watch();
    using unseeded = new UnseededWatch();
    using timers = new RealTimerWatch();
    code();
    // The node takes an error in an action for a failure of the role.
    if (this.#callbackError !== undefined) throw this.#callbackError;
    if (this.#hasAskedForTime && !this.readsTime) throw new UntrackedError('time');
    this.#realTimer ??= timers.found;
    if (unseeded.found !== undefined) throw new BadProtocolError(unseeded.found);
    this.#recipients.checkTypes();
  }

  copy(state: NodeState, nowMs: number): StateCopy {
    return this.#copies.of(state, nowMs);
  }

  check(states: readonly ClusterSource[]): void {
    this.#recipients.check();
    const check = invariantChecker(this.#definition);
    for (const state of states) check(this.#states.of(state));
    const last = this.#states.of(states.at(-1)!);
    for (const name of this.unreached)
      if (holdsIn(`sometimes "${name}"`, this.#definition.sometimes![name]!, last))
        this.unreached.delete(name);
  }

  checkRecipients(): void {
    this.#recipients.check();
  }

  unmetIn(state: ClusterSource): Violation | undefined {
    return unmetIn(this.#definition, this.#states.of(state), 'after faults and new requests have stopped');
  }

  doubts(): string[] {
    return [
      ...this.#states.notes,
      ...this.#code.notes,
      ...(this.#realTimer === undefined ? [] : [this.#realTimer]),
    ];
  }

  changes(before: unknown, after: unknown, elapsedMs: number): string[] {
    // A time that has only grown older has not changed.
    return changedFields(this.#copies.of(before as NodeState, elapsedMs), after as NodeState);
  }

  violationIn(operations: readonly Progress[]): Violation | undefined {
    return this.#operations.violationIn(operations);
  }

  caveats(unanswered: readonly ModelOperation[]): string[] {
    const doubt = this.#recipients.check();
    const { invariants = {}, model } = this.#definition;
    const checksNothing =
      model === undefined && !this.remembers && !this.hasEventually && Object.keys(invariants).length === 0;
    return [
      ...(checksNothing
        ? ['the protocol has neither invariants nor a model, so only exceptions were detected']
        : []),
      ...unanswered.map(({ name }) => `no run had a response to ${name}`),
      ...Array.from(this.#copies.unusedTimes, (name) => `times: no context had a field named ${name}`),
      ...(doubt === undefined ? [] : [doubt]),
      ...(this.hasAllOperations || !this.deadlockFree
        ? []
        : ['some operations were left out, so deadlocks were not detected']),
      ...(this.readsTime
        ? ['roles read the clock only at timers, just before them, and after an hour without any']
        : []),
    ];
  }
}
