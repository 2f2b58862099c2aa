import type { Application } from '../application/application.ts';
import type { Batch } from '../sessions/batch.ts';
import { type CodeDigests, stampOfSlot } from '../sessions/command.ts';
import { type ApplicationVersions, lineageOf } from './application-versions.ts';
import type { NodeVersions } from './rollout-rules.ts';

const digests = new WeakMap<Application, string>();

/** Declares the digest of the files from which an application was loaded. */
export function declareCodeDigest(application: Application, digest: string): void {
  digests.set(application, digest);
}

/**
 * Protects the results that no checksum covers yet (see `ReplayCheck`) from code that was edited without a new version.
 *
 * The leader stamps each log entry with the digests of its code. A replica with another digest must not be the first to apply
 * that entry, because the leader may have acknowledged its results and then have been killed. So the replica waits until another
 * one has applied the entry, or runs the code of the stamp. The comparison of replicas then detects different results.
 */
export class CodeCheck {
  /** The digests of all versions that the node has. */
  readonly own: CodeDigests;
  /** Whether the node has started with unsaved entries of other code, and may therefore be blocked while it catches up. */
  mayBlock = false;
  readonly #names: readonly string[];
  readonly #versions: ApplicationVersions;
  /** What the other nodes have reported about each application: the highest applied slot, and their digests. */
  readonly #others = new Map<string, { applied: number; readonly digests: Set<string> }>();

  constructor(applications: readonly Application[], versions: ApplicationVersions) {
    this.own = applications.flatMap(lineageOf).flatMap((application) => {
      const digest = digests.get(application);
      return digest === undefined ? [] : [[application.name, digest] as const];
    });
    this.#names = [...new Set(this.own.map(([name]) => name))];
    this.#versions = versions;
  }

  /** Looks at the entries in the node's journal that follow the slot `applied`. */
  begin(entries: readonly { readonly slot: number; readonly batch: Batch }[], applied: number): void {
    this.mayBlock =
      this.own.length > 0 &&
      entries.some(({ slot, batch }) => slot > applied && this.unconfirmedIn(slot, batch).length > 0);
  }

  /** Returns the applications whose operations in a slot must wait. */
  unconfirmedIn(slot: number, batch: Batch): string[] {
    const stamped = stampOfSlot(batch)?.code ?? [];
    return this.#names.filter((application) => {
      const theirs = stamped.flatMap(([name, digest]) => (name === application ? digest : []));
      if (theirs.length === 0 || this.#mayApply(application, theirs)) return false;
      const others = this.#others.get(application);
      if (others === undefined) return true;
      return others.applied < slot && !theirs.every((digest) => others.digests.has(digest));
    });
  }

  noteReport({ applied, code }: NodeVersions): void {
    for (const [application, digest] of code) {
      const others = this.#others.getOrInsertComputed(application, () => ({ applied, digests: new Set() }));
      others.applied = Math.max(others.applied, applied);
      others.digests.add(digest);
    }
  }

  /** A node that lacks the version in force is blocked for that reason. */
  #mayApply(application: string, theirs: readonly string[]): boolean {
    const versions = this.#versions;
    const code = versions.codeFor(application, versions.inForce(application));
    return code === undefined || versions.isOverridden(application) || theirs.includes(digests.get(code)!);
  }
}
