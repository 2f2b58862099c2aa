import type { Application } from '../application/application.ts';
import type { SwitchChunk } from '../sessions/command.ts';
import type { VersionsInForce } from '../state-records.ts';

/** The `version` of an application's code, or null if the code has none. */
export type Version = string | null;

/** What a node knows about the versions of one of its applications. */
export interface VersionStatus {
  readonly application: string;
  /** The version that applies the next operation in the node's log. */
  readonly inForce: Version;
  /** The version of the node's application, followed by those of its `previous` ones. */
  readonly available: readonly Version[];
}

/** Returns an application, followed by its `previous` ones. */
export function lineageOf(application: Application): Application[] {
  return application.previous === undefined
    ? [application]
    : [application, ...lineageOf(application.previous)];
}

/** Returns the version of an application, followed by those of its `previous` ones. */
export function versionsOf(application: Application): Version[] {
  return lineageOf(application).map(({ version }) => version ?? null);
}

/** Omits the applications that are only listed because they are the `previous` of another one, as in a module's exports. */
export function withoutPrevious(applications: readonly Application[]): Application[] {
  const older = new Set(applications.flatMap((application) => lineageOf(application).slice(1)));
  return applications.filter((application) => !older.has(application));
}

/**
 * The version in force of each application, and the node's code for it. The versions in force are replicated state. Only a
 * switch in the log changes them, so all replicas apply an operation with the same version, whatever code they have.
 */
export class ApplicationVersions {
  readonly #lineages: ReadonlyMap<string, readonly Application[]>;
  /** The applications whose newest code may stand in for a version that the node lacks. */
  readonly #overridden: readonly string[];
  /** Includes the applications that this node lacks. An application that is not listed has no version in force. */
  #inForce = new Map<string, string>();
  /** The switches of the current slot. */
  #switches: SwitchChunk[] = [];
  #awaited: readonly string[] = [];
  #missing: readonly string[] = [];
  #switchedAt = 0;

  constructor(
    applications: readonly Application[],
    replayWithVersion: Readonly<Record<string, string>> = {},
  ) {
    this.#lineages = new Map(applications.map((application) => [application.name, lineageOf(application)]));
    this.#overridden = applications
      .filter(({ name, version }) => version !== undefined && replayWithVersion[name] === version)
      .map(({ name }) => name);
  }

  load(stored: VersionsInForce = []): void {
    this.#inForce = new Map(stored);
    this.#classify();
  }

  /** The versions in force for the header of the state, or undefined if there are none. */
  get stored(): VersionsInForce | undefined {
    return this.#inForce.size === 0 ? undefined : [...this.#inForce];
  }

  /** The applications that need a switch before this node can serve them, because it lacks their version in force. */
  get awaited(): readonly string[] {
    return this.#awaited;
  }

  /** Those of {@link awaited} for which {@link codeFor} has no code. */
  get missing(): readonly string[] {
    return this.#missing;
  }

  /** The last slot that has changed a version in force since the node started, or 0. */
  get switchedAt(): number {
    return this.#switchedAt;
  }

  get statuses(): VersionStatus[] {
    return Array.from(this.#lineages.keys(), (application) => this.statusOf(application));
  }

  statusOf(application: string): VersionStatus {
    const available = this.#lineages.get(application)!.map(({ version }) => version ?? null);
    return { application, inForce: this.inForce(application), available };
  }

  inForce(application: string): Version {
    return this.#inForce.get(application) ?? null;
  }

  isOverridden(application: string): boolean {
    return this.#overridden.includes(application);
  }

  /** Returns the code for the operations of a version, or undefined if the node must not apply them. */
  codeFor(application: string, version: Version): Application | undefined {
    const lineage = this.#lineages.get(application)!;
    const exact = lineage.find((code) => (code.version ?? null) === version);
    if (exact !== undefined) return exact;
    return this.isOverridden(application) ? lineage[0] : undefined;
  }

  /**
   * Returns the code for operations without a version that may adopt the node's oldest one. Those of a legacy session may,
   * because their release has not recorded its version. Any others may only if `ReplayCheck` verifies their results.
   */
  adoptingCode(application: string): Application {
    return this.codeFor(application, null) ?? this.#lineages.get(application)!.at(-1)!;
  }

  /** Notes a switch, which takes effect after its slot. All operations of a slot therefore have the same version. */
  noteSwitch(chunk: SwitchChunk): void {
    this.#switches.push(chunk);
  }

  /** Performs the switches of a slot, and returns whether it had any. */
  endSlot(slot: number): boolean {
    if (this.#switches.length === 0) return false;
    for (const { application, from, to } of this.#switches.splice(0)) {
      // The switch is a duplicate, or its proposer was behind.
      if (this.inForce(application) !== from) continue;
      if (to === null) this.#inForce.delete(application);
      else this.#inForce.set(application, to);
      this.#switchedAt = slot;
    }
    this.#classify();
    return true;
  }

  #classify(): void {
    const awaited = this.statuses.filter(({ inForce, available }) => !available.includes(inForce));
    this.#awaited = awaited.map(({ application }) => application);
    this.#missing = this.#awaited.filter((name) => this.codeFor(name, this.inForce(name)) === undefined);
  }
}
