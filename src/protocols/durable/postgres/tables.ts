import { SortedRecord, SortedRecords } from '../../../../actors/storage/sorted-records.ts';
import {
  type Fence,
  type InboxPage,
  type InboxRequest,
  type InboxRow,
  type Loaded,
  type LoadedRecord,
  type Release,
  type Renewal,
  type ShardCommit,
  type ShardLoad,
  type ShardRow,
  sequenceAfter,
  type View,
} from '../../../durable/backends/fleet/database.ts';
import { placeMsOf } from '../../../durable/backends/fleet/exchange/inbox.ts';
import { type ActorRow, addRow, type TableChanges } from '../../../durable/data/actor-row.ts';

interface Lease {
  readonly release: string | null;
  readonly isLeaving: boolean;
  readonly expiresAtMs: number;
}

/** The logged tables of `sql/schema.ts`, with a method for each of its routines. Keep the two in step. */
export class Tables {
  releases = new Map<string, Release & { readonly rank: number }>();
  members = new Map<string, Lease>();
  shards: ShardRow[];
  records: SortedRecords[];
  /** In the order of their ids. */
  inbox: readonly InboxRow[] = [];
  actorTable: NonNullable<View['actorTable']> | null = null;
  /** The rows of each shard's actors, by their unique names. */
  actors: ReadonlyMap<string, ActorRow>[] = [];

  constructor(shards: number) {
    this.shards = Array.from({ length: shards }, () => ({ owner: null, token: null, run: 0, sequence: 0 }));
    this.records = this.shards.map(() => new SortedRecords());
  }

  copy(): Tables {
    const copied = new Tables(0);
    copied.releases = new Map(this.releases);
    copied.members = new Map(this.members);
    copied.shards = [...this.shards];
    copied.records = this.records.map((records) => records.copy());
    copied.inbox = this.inbox;
    copied.actorTable = this.actorTable;
    copied.actors = [...this.actors];
    return copied;
  }

  /** @param isLocked Returns whether another transaction has locked a shard, so that a claim skips it. */
  renew(renewal: Renewal, nowMs: number, isLocked: () => boolean): View {
    const { member, release, isJoining, isLeaving, leaseMs, surrendered, claims } = renewal;
    const { releases, members, shards } = this;
    if (release !== undefined && !members.has(member) && (isJoining || !releases.has(release.id))) {
      const rank = Math.max(0, ...Array.from(releases.values(), ({ rank }) => rank)) + 1;
      releases.set(release.id, { ...release, rank });
    }
    const known = members.get(member) ?? { release: release?.id ?? null };
    members.set(member, { ...known, isLeaving, expiresAtMs: nowMs + leaseMs });
    for (const [shard, row] of shards.entries())
      if (surrendered.some(({ token }) => token === row.token) || (leaseMs === 0 && row.owner === member))
        shards[shard] = { ...row, owner: null, token: null };
    for (const [id, { expiresAtMs }] of members) if (expiresAtMs <= nowMs) members.delete(id);
    for (const { shard, run, token } of claims) {
      const row = shards[shard]!;
      if (row.run !== run || (row.owner !== member && members.has(row.owner!)) || isLocked()) continue;
      const next = Math.max(run + 1, Math.floor(nowMs));
      shards[shard] = { owner: member, token, run: next, sequence: row.sequence + 1 };
    }
    return {
      members: [...members.keys()].sort().map((id) => {
        const { release, isLeaving } = members.get(id)!;
        return { id, release, rank: releases.get(release!)?.rank ?? null, isLeaving };
      }),
      shards: [...shards],
      actorTable: this.actorTable,
    };
  }

  /** Returns whether the shard has the token of a fence, and either its sequence number or `landed`. */
  holds({ shard, token, sequence }: Fence, landed: number = sequence): boolean {
    const row = this.shards[shard]!;
    return row.token === token && (row.sequence === sequence || row.sequence === landed);
  }

  /** Returns whether the fence has accepted the commit. */
  write(commit: ShardCommit): boolean {
    const { shard, records, delivered, table } = commit;
    const sequence = sequenceAfter(commit);
    if (!this.holds(commit, sequence)) return false;
    if (sequence === commit.sequence) return true;
    const exists = (id: number): boolean => this.inbox.some((row) => row.shard === shard && row.id === id);
    if (this.shards[shard]!.sequence === commit.sequence && !delivered.every(exists)) return false;
    this.shards[shard] = { ...this.shards[shard]!, sequence };
    for (const [key, value] of records)
      if (value === undefined) this.records[shard]!.delete(key);
      else this.records[shard]!.put(new SortedRecord(key, value));
    if (delivered.length > 0)
      this.inbox = this.inbox.filter((row) => row.shard !== shard || !delivered.includes(row.id));
    if (table !== undefined) this.#putActors(shard, table);
    return true;
  }

  read(load: ShardLoad): Loaded {
    if (!this.holds(load)) return undefined;
    return load.ranges.map(({ start, end, countMax }) => {
      const found: LoadedRecord[] = [];
      for (const { encoded: key, value } of this.records[load.shard]!.from(start)) {
        if (key >= end || found.length === countMax) break;
        found.push({ key, value: Buffer.from(value) });
      }
      return found;
    });
  }

  insert(rows: readonly InboxRow[]): void {
    this.inbox = [...this.inbox, ...rows].sort((a, b) => a.id - b.id);
  }

  readInbox({ shard, countMax, skipped, actors: awaited }: InboxRequest): InboxPage {
    const all = this.inbox.filter((row) => row.shard === shard);
    const takesTurns = all.every(({ machine }) => machine);
    const read = new Set<InboxRow>();
    /** Reads the oldest rows of a group, and returns the first that is left. */
    const take = (rows: readonly InboxRow[], count: number): InboxRow | undefined => {
      for (const row of rows.slice(0, count)) read.add(row);
      return rows[count];
    };
    const machines = takesTurns ? [...new Set(all.map(({ machine }) => machine!))].sort() : [null];
    const unread = machines.flatMap((machine) => {
      const rows = all.filter((row) => machine === null || row.machine === machine);
      const first = take(rows, skipped.includes(machine!) ? 0 : countMax);
      return first === undefined ? [] : { machine, id: first.id, placeMs: placeMsOf(first) ?? 0 };
    });
    const actors = (takesTurns && all.length > 0 ? awaited : []).map(([machine, actor], index) => {
      const rows = all.filter((row) => row.machine === machine && row.actor === actor);
      return { index, id: take(rows, countMax)?.id ?? null };
    });
    const rows = all.filter((row) => read.has(row)).map((row) => this.#withKind(row));
    return { rows, unread, actors, lastId: all.at(-1)?.id };
  }

  #withKind(row: InboxRow): InboxRow {
    if (row.kind !== 'start') return row;
    const releases = Array.from(this.members.values(), ({ release }) => this.releases.get(release!));
    return releases.some((release) => release?.machines.includes(row.machine))
      ? row
      : { ...row, kind: 'unknown' };
  }

  #putActors(shard: number, { epoch, rows, isFilled }: TableChanges): void {
    if (epoch !== this.actorTable?.epoch) return;
    const changed = new Map(this.actors[shard]);
    for (const row of rows) addRow(changed, row);
    this.actors[shard] = new Map([...changed].filter(([, { status }]) => status !== undefined));
    if (isFilled) this.actorTable = { epoch, filled: [...new Set(this.actorTable.filled).add(shard)] };
  }
}
