import { checksumOf } from '../../../actors/hosts/simulated/seed.ts';
import type { Member } from '../../../machines/raft/configuration.ts';
import { type Configuration, initialConfiguration, isJoint } from '../../../machines/raft/configuration.ts';
import type { Entry, Position } from '../../../machines/raft/log.ts';
import { isQuorum } from '../../../machines/raft/rules/quorum.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { identityOf, nodeOfDisk } from '../../tools/simulation/watch/disk-watch.ts';
import type { ServerDiskListener } from './server-disks.ts';

interface KnownEntry extends Position {
  readonly batch: string;
  /** A checksum of this entry and all preceding entries. */
  readonly digest: number;
  /** The preceding entry, or undefined for the first entry. */
  readonly before: KnownEntry | undefined;
  /** The configuration in effect from this entry on. */
  readonly configuration: Configuration;
  /** The entry that contains this configuration, or undefined for the initial configuration. */
  readonly change: KnownEntry | undefined;
  /** The disks that stored the entry while their server was in the entry's term. */
  readonly voters: Set<string>;
}

interface Commitment extends Position {
  /** The term in which the entry was committed. */
  readonly inTerm: number;
  readonly batch: string;
}

/** A configuration entry, together with the previous configuration. */
export interface Change extends Position {
  readonly configuration: Configuration;
  readonly previous: { readonly at: Position; readonly configuration: Configuration };
}

interface DiskLog {
  base: Position;
  readonly entries: Map<number, KnownEntry>;
}

/**
 * Tracks every entry that was ever in a log on disk, and which entries are committed. An entry and all its
 * predecessors are committed once a quorum of the entry's configuration has stored it on disk during the
 * entry's term (Raft thesis, section 3.6.2).
 *
 * Also checks log matching (figure 3.2): if two logs have an entry with the same index and term, they are
 * identical up to that entry.
 */
export class LogHistory implements ServerDiskListener {
  readonly #initial: Configuration;
  /** The disk of each member. A disk has the same name as its member unless the node has lost a disk. */
  readonly #disks = new Map<Member, string>();
  /** The current disk of each node. */
  readonly #current = new Map<string, string>();
  readonly #known = new Map<string, KnownEntry>();
  readonly #logs = new Map<string, DiskLog>();
  readonly #terms = new Map<string, number>();
  readonly #committed: Commitment[] = [];
  readonly #onCommit: ((commitment: Commitment) => void)[] = [];
  readonly #onChange: ((change: Change) => void)[] = [];

  constructor(initialMembers: readonly string[]) {
    this.#initial = initialConfiguration(initialMembers);
  }

  /** Returns the name of a member's disk. */
  diskOf(member: Member): string {
    return this.#disks.get(member) ?? member;
  }

  /** The number of committed entries. */
  get commits(): number {
    return this.#committed.length;
  }

  /** Returns the committed entry at an index, if any. */
  committed(index: number): Commitment | undefined {
    return this.#committed[index - 1];
  }

  /** Registers a callback that is called for each entry when it is committed, in log order. */
  onCommit(run: (commitment: Commitment) => void): void {
    this.#onCommit.push(run);
  }

  /** Registers a callback that is called for each configuration entry when it first reaches a disk. */
  onChange(run: (change: Change) => void): void {
    this.#onChange.push(run);
  }

  isCommitted({ index, term }: Position): boolean {
    return index === 0 || this.committed(index)?.term === term;
  }

  /** Returns whether an entry would be committed if this node also had it on disk. */
  isNearlyCommitted(node: string, position: Position): boolean {
    const disk = this.#current.get(node) ?? node;
    return this.#wouldBeDecided(disk, position, (entry) => this.#isDecided(entry, disk));
  }

  /** Returns the configuration in effect at an entry that is or was on some disk. */
  configurationAt(position: Position): Configuration | undefined {
    return position.index === 0 ? this.#initial : this.#known.get(nameOf(position))?.configuration;
  }

  /** The latest committed configuration. */
  get configuration(): Configuration {
    const last = this.#committed.at(-1);
    return (last && this.configurationAt(last)) ?? this.#initial;
  }

  /** Returns whether a disk has an entry, or a log base that covers the entry. */
  isOnDisk(node: string, { index, term }: Position): boolean {
    const log = this.#logOf(node);
    return index <= log.base.index || log.entries.get(index)?.term === term;
  }

  named(node: string, member: Member): void {
    this.#disks.set(member, node);
  }

  voted(node: string, term: number): void {
    this.#current.set(nodeOfDisk(node), node);
    this.#terms.set(node, term);
  }

  stored(node: string, index: number, entry: Entry): void {
    const log = this.#logOf(node);
    for (const later of log.entries.keys()) if (later >= index) log.entries.delete(later);
    const known = this.#register(node, index, entry, this.#before(node, log, index));
    log.entries.set(index, known);
    if (this.#terms.get(node) !== entry.term) return;
    known.voters.add(node);
    if (this.#isDecided(known)) this.#commit(known, entry.term);
  }

  removed(node: string, index: number): void {
    this.#logOf(node).entries.delete(index);
  }

  based(node: string, base: Position): void {
    const log = this.#logOf(node);
    if (base.index > 0 && !this.#known.has(nameOf(base)))
      throw new Violation(
        'log matching',
        `${node} has the log base ${nameOf(base)}, which was never in any log`,
      );
    const local = log.entries.get(base.index);
    if (local !== undefined && local.term !== base.term)
      throw new Violation(
        'log matching',
        `${node} has entry ${nameOf(local)}, but its log base is ${nameOf(base)}`,
      );
    log.base = base;
    for (const index of log.entries.keys()) if (index <= base.index) log.entries.delete(index);
  }

  /**
   * Returns whether the disks that have this entry, plus `extraDisk`, form a quorum. Once a joint
   * configuration is committed, a majority of the new voters is sufficient, because every later leader has
   * that configuration and therefore needs such a majority.
   */
  #isDecided(entry: KnownEntry, extraDisk?: string): boolean {
    if (this.#hasDecided(entry, entry.configuration, extraDisk)) return true;
    const { change, configuration } = entry;
    if (!isJoint(configuration) || change === undefined || change === entry) return false;
    const isJointCommitted =
      this.isCommitted(change) ||
      (extraDisk !== undefined &&
        this.#wouldBeDecided(extraDisk, change, (other) =>
          this.#hasDecided(other, other.configuration, extraDisk),
        ));
    return (
      isJointCommitted && this.#hasDecided(entry, initialConfiguration(configuration.nextVoters), extraDisk)
    );
  }

  #hasDecided({ voters }: KnownEntry, configuration: Configuration, extraDisk?: string): boolean {
    return isQuorum(configuration, (member) => {
      const disk = this.diskOf(member);
      return disk === extraDisk || voters.has(disk);
    });
  }

  #wouldBeDecided(
    node: string,
    { index, term }: Position,
    isDecided: (entry: KnownEntry) => boolean,
  ): boolean {
    for (const entry of this.#known.values()) {
      if (entry.index < index || entry.voters.has(node) || !isDecided(entry)) continue;
      let at: KnownEntry | undefined = entry;
      while (at !== undefined && at.index > index) at = at.before;
      if (at?.term === term) return true;
    }
    return false;
  }

  #logOf(node: string): DiskLog {
    const log = this.#logs.get(node) ?? { base: { index: 0, term: 0 }, entries: new Map() };
    this.#logs.set(node, log);
    return log;
  }

  #before(node: string, log: DiskLog, index: number): KnownEntry | undefined {
    const before = log.base.index === index - 1 ? log.base : log.entries.get(index - 1);
    if (before === undefined)
      throw new Violation('log matching', `${node} has a gap in its log before index ${index}`);
    return this.#known.get(nameOf(before));
  }

  #register(node: string, index: number, entry: Entry, before: KnownEntry | undefined): KnownEntry {
    const { term, batch, configuration = null } = entry;
    const identity = identityOf(batch);
    const content = JSON.stringify([before?.digest, before?.term, term, identity, configuration]);
    const digest = checksumOf(Buffer.from(content));
    const name = nameOf({ index, term });
    if (before !== undefined && before.term > term)
      throw new Violation('log matching', `${node} has entry ${name} after entry ${nameOf(before)}`);
    const known = this.#known.get(name);
    if (known === undefined) {
      return this.#add({ index, term, batch: identity, digest, before }, configuration ?? undefined);
    }
    if (known.digest === digest) return known;
    throw new Violation(
      'log matching',
      `entry ${name} is ${identity} after term ${before?.term} on ${node}, but ${known.batch} after term ${known.before?.term} on another node`,
    );
  }

  #add(
    entry: Pick<KnownEntry, 'index' | 'term' | 'batch' | 'digest' | 'before'>,
    changed: Configuration | undefined,
  ): KnownEntry {
    const { before } = entry;
    const previous = before?.configuration ?? this.#initial;
    const added: KnownEntry & { change: KnownEntry | undefined } = {
      ...entry,
      configuration: changed ?? previous,
      change: before?.change,
      voters: new Set(),
    };
    this.#known.set(nameOf(entry), added);
    if (changed === undefined) return added;
    const at = before?.change ?? { index: 0, term: 0 };
    added.change = added;
    const change: Change = { ...entry, configuration: changed, previous: { at, configuration: previous } };
    for (const run of this.#onChange) run(change);
    return added;
  }

  #commit(entry: KnownEntry, inTerm: number): void {
    const fresh: KnownEntry[] = [];
    let at: KnownEntry | undefined = entry;
    for (; at !== undefined && at.index > this.#committed.length; at = at.before) fresh.push(at);
    const known = at === undefined ? undefined : this.#committed[at.index - 1];
    if (at !== undefined && known?.term !== at.term) {
      throw new Violation('one entry per index', `both ${nameOf(known!)} and ${nameOf(at)} were committed`);
    }
    for (const { index, term, batch } of fresh.reverse()) {
      const commitment = { index, term, batch, inTerm };
      this.#committed.push(commitment);
      for (const run of this.#onCommit) run(commitment);
    }
    if (fresh.some((one) => one.change === one && isJoint(one.configuration))) this.#commitAfterJoint();
  }

  /**
   * Commits the entries that lacked only old voters, which no longer count once a joint configuration is
   * committed.
   */
  #commitAfterJoint(): void {
    for (const entry of this.#known.values()) {
      if (entry.index > this.#committed.length && this.#isDecided(entry)) this.#commit(entry, entry.term);
    }
  }
}

/** Formats the index and term of an entry. */
export function nameOf({ index, term }: Position): string {
  return `${index} of term ${term}`;
}
