import { addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, sendEarly } from '../../../actors/core/effects.ts';
import type { ReadableState } from '../application/application.ts';
import type { JournalOperation } from './journal-operations.ts';
import type { VersionReport, VersionRequest } from './messages.ts';

/** The key of the journal version that all members read. Earlier releases replicate this record, and never read it. */
const VERSION = 'version';

export interface UpgradeCheckOptions {
  /** The role that runs the program, which has this name on every member. */
  readonly role: string;
  /** The latest version of the program's journal that this node reads. */
  readonly journalVersion: number;
  /** Returns the current members, including those that do not vote. */
  readonly members: () => readonly string[];
  /** Returns the application's state on this node. */
  readonly state: () => ReadableState;
}

/**
 * Finds out for one run whether all members read the leader's version of the journal. A node cannot return to an earlier
 * release, so the result is stored, and later runs do not need a response from a member that is down.
 */
export class UpgradeCheck {
  readonly #options: UpgradeCheckOptions;
  readonly #upgraded = new Set<string>();
  #isUpgraded: boolean;

  /** The node must have applied the writes of all previous runs. */
  constructor(options: UpgradeCheckOptions) {
    const [stored = 0] = (options.state().get(VERSION) as Uint8Array | undefined) ?? [];
    this.#options = options;
    this.#isUpgraded = stored >= options.journalVersion;
  }

  get isUpgraded(): boolean {
    return this.#isUpgraded;
  }

  /**
   * Asks all members, including this node. Those that have responded are asked too, because the check is only repeated
   * by a response, and may pass now that another member has been removed.
   */
  ask(): Effect[] {
    const { members, role } = this.#options;
    return members().map((member) =>
      sendEarly<VersionRequest>(addressOf(member, role), { type: 'versionRequest' }),
    );
  }

  /** Returns the operation that stores the version, if this report completes the check. */
  receive({ version, from }: Received<VersionReport>, run: number): JournalOperation | undefined {
    const { journalVersion, members } = this.#options;
    if (version >= journalVersion) this.#upgraded.add(nodeOf(from));
    if (this.#isUpgraded || !members().every((member) => this.#upgraded.has(member))) return undefined;
    this.#isUpgraded = true;
    return ['write', run, true, [[VERSION, Uint8Array.of(journalVersion)]]];
  }
}
