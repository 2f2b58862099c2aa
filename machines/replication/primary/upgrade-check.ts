import { addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, sendEarly } from '../../../actors/core/effects.ts';
import type { ReadableState } from '../application/application.ts';
import type { JournalOperation } from './journal-operations.ts';
import type { VersionReport, VersionRequest } from './messages.ts';

/** The key of the journal version that all members read. */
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
 * Tracks for one run which version of the journal all members read. That version is stored, so later runs need no
 * response from a member that is down. A member can return to earlier code, so the leader keeps asking.
 */
export class UpgradeCheck {
  readonly #options: UpgradeCheckOptions;
  readonly #reported = new Map<string, number>();
  #stored: number;

  /** The node must have applied the writes of all previous runs. */
  constructor(options: UpgradeCheckOptions) {
    this.#options = options;
    this.#stored = (options.state().get(VERSION) as Uint8Array | undefined)?.[0] ?? 0;
  }

  /** Returns whether all members read a version, or undefined if that depends on one that has not responded. */
  isUpgraded(version: number = this.#options.journalVersion): boolean | undefined {
    if (this.#stored >= version) return true;
    const isEarlier = (member: string): boolean => (this.#reported.get(member) ?? version) < version;
    return this.#options.members().some(isEarlier) ? false : undefined;
  }

  /** Asks all members, including this node. */
  ask(): Effect[] {
    const { members, role } = this.#options;
    return members().map((member) =>
      sendEarly<VersionRequest>(addressOf(member, role), { type: 'versionRequest' }),
    );
  }

  /** Returns the operation that stores the common version, if that has changed. */
  receive({ version, from }: Received<VersionReport>, run: number): JournalOperation | undefined {
    const { journalVersion, members } = this.#options;
    this.#reported.set(nodeOf(from), version);
    const common = Math.min(
      journalVersion,
      ...members().map((member) => this.#reported.get(member) ?? this.#stored),
    );
    if (common === this.#stored) return undefined;
    this.#stored = common;
    return ['write', run, true, [[VERSION, Uint8Array.of(common)]]];
  }
}
