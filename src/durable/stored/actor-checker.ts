import type { SavedMachine } from '../data/saved-machine.ts';
import type { StoredSnapshot } from '../data/stored-snapshot.ts';
import { type DryLoad, DryRun } from '../executor/activation/dry-run.ts';
import { AttributeFunctions } from '../executor/module/attributes.ts';
import type { UserCode } from '../executor/module/machines-module.ts';
import { machineIn } from '../executor/module/machines-module.ts';
import { NotExportedError, RefusedLoadError } from '../logic/errors.ts';
import { ScheduleBlockedError } from '../logic/schedules/errors.ts';
import { functionOf } from '../logic/steps/definition.ts';
import { describeThrown } from '../logic/thrown.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { idOf } from '../messages/addresses.ts';
import type { MachineHistory, Refusal } from '../messages/executor-messages.ts';
import { SCHEDULE_MACHINE, scheduleContextIn } from '../messages/schedules.ts';

/** A stored actor, as plain data. */
export interface CheckedActor {
  readonly application: string;
  /** Numbers the shards, or their parts. The actors of each are checked in a row. */
  readonly part: number;
  readonly histories: readonly MachineHistory[];
  readonly key: ActorKey;
  readonly incarnation: string;
  readonly snapshot: Uint8Array | undefined;
  readonly hasFailed: boolean;
  /** Set if loading the actor would probably end the thread. */
  readonly refusal?: Refusal | undefined;
}

/** Why actors would be stranded. The state and the version are null if they are unknown or missing. */
export interface Cause {
  readonly machine: string;
  readonly state: unknown;
  readonly version: string | null;
  readonly newVersion: string | null;
  readonly cause: string;
}

export interface Verdict {
  readonly outcome: DryLoad | Cause;
  /** The entries of `previous` that the actor needs. */
  readonly previous: readonly PreviousCode[];
}

/** An entry of a function's `previous`. */
export interface PreviousCode {
  /** The export name of the function, or else its location in the module. */
  readonly machine: string;
  readonly version: string | null;
}

type Needed = Parameters<DryRun['load']>[4];

/** Determines what loading a stored actor with new code would do. It starts nothing and runs no action. */
export class ActorChecker {
  readonly #code: UserCode;
  readonly #nowMs: number;
  readonly #warn: (warning: Error) => void;
  readonly #missing = new Set<string>();
  readonly #attributes: AttributeFunctions;
  #current: { readonly part: number; readonly dryRun: DryRun } | undefined;

  /** @param onWarning Called with each kind of problem that the `attributes` export has with a machine's actors, and for each missing machine of a schedule. */
  constructor(code: UserCode, nowMs: number, onWarning: (warning: Error) => void) {
    this.#code = code;
    this.#nowMs = nowMs;
    this.#warn = onWarning;
    this.#attributes = new AttributeFunctions(code, onWarning);
    this.#attributes.check();
  }

  /** The entries of `previous` in the exported functions. */
  get previous(): PreviousCode[] {
    return [...this.#code.machines].flatMap(([machine, logic]) =>
      (functionOf(logic)?.previous ?? []).map(({ version = null }) => ({ machine, version })),
    );
  }

  async check(actor: CheckedActor): Promise<Verdict> {
    const { part, histories, key, snapshot, hasFailed, refusal } = actor;
    if (this.#current?.part !== part)
      this.#current = { part, dryRun: new DryRun(this.#code, histories, this.#nowMs) };
    const { dryRun } = this.#current;
    const needed: Needed = [];
    const outcome = await this.#load(dryRun, actor, needed);
    const isReadable = snapshot !== undefined && refusal === undefined;
    const isStranded = !hasFailed && 'cause' in outcome;
    if (isReadable && !isStranded) dryRun.index(key, snapshot, this.#attributes);
    const codes = needed.map(({ name, version = null }) => ({ machine: name, version }));
    return { outcome, previous: [...new Map(codes.map((code) => [JSON.stringify(code), code])).values()] };
  }

  /** This is only a warning, because the new code may set the schedule when it starts. */
  #checkSchedule(id: string, stored: StoredSnapshot): void {
    const { machine } = scheduleContextIn(stored).definition;
    if (this.#code.machines.has(machine) || this.#missing.has(machine)) return;
    this.#missing.add(machine);
    this.#warn(ScheduleBlockedError.ofMachine(id, machine));
  }

  async #load(
    dryRun: DryRun,
    { key, incarnation, snapshot, refusal }: CheckedActor,
    needed: Needed,
  ): Promise<Verdict['outcome']> {
    const [name] = key;
    const machine = machineIn(this.#code, name);
    let stored: StoredSnapshot | undefined;
    let state: unknown = null;
    try {
      if (machine === undefined) throw new NotExportedError(name);
      if (snapshot === undefined) return { changes: [], isUndecided: false };
      if (refusal?.of === 'decoding') throw new RefusedLoadError(refusal);
      stored = dryRun.unpack(key, snapshot);
      state = (stored.snapshot as SavedMachine).value;
      if (name === SCHEDULE_MACHINE) this.#checkSchedule(idOf(key), stored);
      return await dryRun.load(key, incarnation, stored, refusal, needed);
    } catch (error) {
      const version = stored?.version ?? null;
      const newVersion = machine?.version ?? null;
      return { machine: name, state, version, newVersion, cause: describeThrown(error) };
    }
  }
}
