import { addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, sendEarly, warn } from '../../../actors/core/effects.ts';
import type { ReadableState } from '../application/application.ts';
import { type OldestPeer, OldNodeError } from '../application/oldest-peer.ts';
import type { Resign } from '../replica-messages.ts';
import { FORMAT, formatOf, type JournalOperation } from './journal-operations.ts';
import type { VersionReport, VersionRequest } from './messages.ts';

/** The key of the journal version that all members read. */
const VERSION = 'version';

/** A member counts as down once it has ignored this many requests. They take as long as the shortest lease of a worker. */
const UNANSWERED_MAX = 8;

export interface UpgradeCheckOptions {
  /** The role that runs the program, which has this name on every member. */
  readonly role: string;
  /** The role that takes part in elections. */
  readonly leaderRole: string;
  /**
   * Whether a member can win an election however short its log is. Otherwise, no member may be kept out of elections,
   * because it can be the only running one whose log is long enough.
   */
  readonly anyMemberCanLead: boolean;
  /** The latest version of the program's journal that this node reads. */
  readonly journalVersion: number;
  readonly oldestPeer?: OldestPeer | undefined;
  /** Returns the current members, including those that do not vote. */
  readonly members: () => readonly string[];
  /** Returns the application's state on this node. */
  readonly state: () => ReadableState;
}

/**
 * Tracks for one run which version of the journal all members read. That version is stored, so later runs need no
 * response from a member that is down. A member can return to an earlier release, so the leader keeps asking.
 */
export class UpgradeCheck {
  readonly #options: UpgradeCheckOptions;
  readonly #reported = new Map<string, number>();
  /** The number of requests since the last response of each member. */
  readonly #unanswered = new Map<string, number>();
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

  /**
   * Whether the program may start. Its first start raises the format, which must wait until every member is new enough or down.
   * From then on, an older member cannot run the program, so it must not be able to stop the cluster by returning.
   */
  get allowsStart(): boolean {
    const { oldestPeer, members } = this.#options;
    if (oldestPeer === undefined || this.#hasFormatOf(oldestPeer)) return true;
    return members().every(
      (member) => this.#isDown(member) || (this.#reported.get(member) ?? 0) >= oldestPeer.level,
    );
  }

  /**
   * Handles a report if it comes from an older member: warns once. If the protocol allows it, also keeps that member out
   * of elections as soon as it could no longer run the program. Call it before {@link receive}.
   */
  rejectIfOld({ version, from }: Received<VersionReport>): Effect[] {
    const { oldestPeer, leaderRole, anyMemberCanLead } = this.#options;
    const member = nodeOf(from);
    if (oldestPeer === undefined || version >= oldestPeer.level) return [];
    const isKnown = this.#reported.get(member) === version && !this.#isDown(member);
    const warnings = isKnown ? [] : [warn(new OldNodeError(member, oldestPeer))];
    if (!anyMemberCanLead || !this.#hasFormatOf(oldestPeer)) return warnings;
    // Every release that reports its version obeys this message, and keeps voting and replicating.
    return [...warnings, sendEarly<Resign>(addressOf(member, leaderRole), { type: 'resign' })];
  }

  /** Asks all members, including this node. */
  ask(): Effect[] {
    const { members, role } = this.#options;
    for (const member of members()) this.#unanswered.set(member, (this.#unanswered.get(member) ?? 0) + 1);
    return members().map((member) =>
      sendEarly<VersionRequest>(addressOf(member, role), { type: 'versionRequest' }),
    );
  }

  /** Returns the operation that stores the common version, if that has changed. */
  receive({ version, from }: Received<VersionReport>, run: number): JournalOperation | undefined {
    const { journalVersion, members } = this.#options;
    this.#reported.set(nodeOf(from), version);
    this.#unanswered.delete(nodeOf(from));
    const common = Math.min(
      journalVersion,
      ...members().map((member) => this.#reported.get(member) ?? this.#stored),
    );
    if (common === this.#stored) return undefined;
    this.#stored = common;
    return ['write', run, true, [[VERSION, Uint8Array.of(common)]]];
  }

  #hasFormatOf({ format }: OldestPeer): boolean {
    return formatOf(this.#options.state().get(FORMAT)) >= format;
  }

  #isDown(member: string): boolean {
    return (this.#unanswered.get(member) ?? 0) > UNANSWERED_MAX;
  }
}
