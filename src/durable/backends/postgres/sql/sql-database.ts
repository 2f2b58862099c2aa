import { hostname } from 'node:os';
import type { Client } from 'pg';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { Keyring } from '../../../../support/keyring.ts';
import { versionOfPackage } from '../../../../support/version.ts';
import { transitMs } from '../../../messages/client-messages.ts';
import {
  type Database,
  type Exchanged,
  type ExchangeRequest,
  type InboxPage,
  type InboxRequest,
  type Loaded,
  type LoadedRecord,
  type Renewal,
  type Respond,
  type ShardCommit,
  type ShardLoad,
  sequenceAfter,
  type View,
} from '../../fleet/database.ts';
import { isOldWorker } from '../../fleet/leases/plan.ts';
import { encodeRow } from '../actor-table/encode-row.ts';
import { warnOfRejectedRows } from '../actor-table/rejected-rows.ts';
import { DeletionSamples, findRemainingRows } from '../actor-table/remaining-rows.ts';
import type { PostgresSettings } from '../options.ts';
import { byteaArray } from './bytea-array.ts';
import type { Connection } from './connection.ts';
import { connectionFor } from './connections.ts';
import { encodeRequests, pageOf, parseRead } from './inbox-pages.ts';
import { namesOf, readOldMembers } from './old-members.ts';
import { INBOX, millisecondsOf } from './read-inboxes.ts';
import { reviseSchema } from './revise-schema.ts';
import { quoted } from './schema.ts';
import { decodable, ENCODING_ERRORS, findUndecodable, IS_UNDECODABLE } from './undecodable-rows.ts';

const LIMIT_MAX = 2 ** 31 - 1;
/** The owner of shard 0 looks for rows of no shard in one of this many reads of its inbox. */
const READS_PER_SWEEP = 25;
/** The pause between attempts to add a missing revision. It grows, because each attempt may delay the inbox's users. */
const REVISION_PAUSE = { msMin: 2000, msMax: 600_000 };
const SAFE_IDS = `${Number.MIN_SAFE_INTEGER} AND ${Number.MAX_SAFE_INTEGER}`;
const READ_CLOCK = `SELECT ${millisecondsOf('clock_timestamp()')} AS ms`;

/** Calls the routines of `schema.ts` on three connections, so that neither commits nor parcels delay a renewal. */
export class SqlDatabase implements Database {
  isListening = false;
  readonly #schema: string;
  readonly #shards: number;
  /** Describes the process to the procedure `renew`. */
  readonly #details: string;
  readonly #renewals: Connection;
  readonly #journals: Connection;
  readonly #exchanges: Connection;
  readonly #deletions: DeletionSamples;
  readonly #revise: () => Promise<Error | undefined>;
  readonly #describeOld: () => Promise<string[]>;
  readonly #warn: (warning: Error) => void;
  #revision = { dueMs: 0, pauseMs: 0 };
  #reads = 0;
  /** Once one such row has failed an exchange, each read looks for them first, because more are likely to follow. */
  #hasUndecodableRows = false;
  #listener: { readonly member: string; readonly wake: () => void } | undefined;

  constructor(
    {
      schema,
      shards,
      leaseMs,
      encryption,
      actorTable,
      client,
    }: PostgresSettings & { readonly shards: number },
    warn: (warning: Error) => void = () => {},
  ) {
    const { verifiers, current = '' } = new Keyring(encryption);
    this.#details = JSON.stringify({
      host: hostname(),
      pid: process.pid,
      version: versionOfPackage(),
      verifiers,
      current,
      actorTable,
    });
    this.#shards = shards;
    this.#warn = warn;
    this.#revise = () => reviseSchema(this.#exchanges, schema);
    this.#describeOld = async () => namesOf(await readOldMembers(this.#renewals, schema));
    this.#schema = quoted(schema);
    const settings = { client, leaseMs };
    this.#renewals = connectionFor(settings, 'renewals');
    this.#journals = connectionFor(settings, 'calls', { noticed: warnOfRejectedRows(warn) });
    this.#deletions = new DeletionSamples(this.#journals, this.#schema, warn);
    this.#exchanges = connectionFor(settings, 'calls', {
      opened: (opened, isDirect) => this.#listenOn(opened, isDirect),
      ended: () => {
        this.isListening = false;
        this.#listener?.wake();
      },
    });
  }

  renew(renewal: Renewal, respond: Respond<View>): void {
    const { member, release, isJoining, isLeaving, leaseMs, surrendered, claims } = renewal;
    const values = [
      ...[this.#shards, member, release?.id, release?.machines, isJoining, isLeaving, leaseMs],
      ...columnsOf(surrendered, 'token'),
      ...columnsOf(claims, 'shard', 'run', 'token'),
      this.#details,
    ];
    const renew = async (): Promise<View> => {
      const [time] = renewal.readsClock ? await this.#renewals.query<{ ms: number }>(READ_CLOCK) : [];
      const [row] = await this.#run<{ result: string }>(this.#renewals, 'CALL', 'renew', values);
      const view: View = { ...JSON.parse(row!.result), timeMs: time?.ms };
      return view.members.some(isOldWorker) ? { ...view, oldProcesses: await this.#describeOld() } : view;
    };
    settle(renew(), (view) => view, respond);
  }

  commit(commits: readonly ShardCommit[], respond: Respond<readonly number[]>): void {
    const puts = { shards: [] as number[], keys: [] as string[], values: [] as Uint8Array[] };
    const deletes = { shards: [] as number[], keys: [] as string[] };
    for (const { shard, records } of commits)
      for (const [key, value] of records) {
        const { shards, keys } = value === undefined ? deletes : puts;
        shards.push(shard);
        keys.push(key);
        if (value !== undefined) puts.values.push(value);
      }
    const deliveries = commits.flatMap(({ shard, delivered }) => delivered.map((id) => ({ shard, id })));
    const values = [
      ...columnsOf(commits, 'shard', 'token', 'sequence'),
      commits.map(sequenceAfter),
      ...[puts.shards, byteaArray(puts.keys), byteaArray(puts.values)],
      ...[deletes.shards, byteaArray(deletes.keys)],
      ...columnsOf(deliveries, 'shard', 'id'),
      ...tableArguments(commits),
      null,
    ];
    const write = async (): Promise<number[]> => {
      const [row] = await this.#run<{ accepted: number[] }>(this.#journals, 'CALL', 'write', values);
      for (const check of commits.flatMap(({ rowChecks = [] }) => rowChecks))
        check.causes = await findRemainingRows(this.#journals, this.#schema, check.keys);
      const accepted = commits.filter(({ shard }) => row!.accepted.includes(shard));
      await this.#deletions.check(accepted.flatMap(({ table }) => table?.rows ?? []));
      return row!.accepted;
    };
    const shards = commits.map(({ shard }) => shard);
    settle(write(), (accepted) => shards.filter((shard) => !accepted.includes(shard)), respond);
  }

  abortCommit(): void {
    this.#journals.abort();
  }

  load(loads: readonly ShardLoad[], respond: Respond<readonly Loaded[]>): void {
    type Row = { readonly number: number; readonly key: Buffer; readonly value: Buffer };
    const ranges = loads.flatMap(({ ranges }) => ranges);
    const values = [
      ...columnsOf(loads, 'shard', 'token', 'sequence'),
      loads.flatMap(({ shard, ranges }) => ranges.map(() => shard)),
      byteaArray(ranges.map(({ start }) => start)),
      byteaArray(ranges.map(({ end }) => end)),
      ranges.map(({ countMax }) => Math.min(countMax, LIMIT_MAX)),
    ];
    const resultsOf = (rows: readonly Row[]): Loaded[] => {
      const fenced = new Set<number>();
      const records = ranges.map((): LoadedRecord[] => []);
      for (const { number, key, value } of rows)
        if (number < 0) fenced.add(-1 - number);
        else records[number - 1]!.push({ key: key.toString('latin1'), value });
      return loads.map(({ shard, ranges }) => {
        const own = records.splice(0, ranges.length);
        return fenced.has(shard) ? undefined : own;
      });
    };
    settle(this.#run<Row>(this.#journals, 'SELECT * FROM', 'read', values), resultsOf, respond);
  }

  probe(member: string, respond: Respond<null>): void {
    const s = this.#schema;
    const key = `decode('${Buffer.from(member).toString('hex')}', 'hex')`;
    // No shard has this number, and no other transaction sees the row.
    const probed = this.#journals.query(`
      SELECT ${s}.configure(true);
      UPDATE ${s}.shards SET sequence = 0 WHERE shard = -1;
      DELETE FROM ${s}.inbox WHERE shard = -1;
      INSERT INTO ${s}.records VALUES (-1, ${key}, '');
      UPDATE ${s}.records SET value = key WHERE shard = -1;
      DELETE FROM ${s}.records WHERE shard = -1`);
    settle(probed, () => null, respond);
  }

  exchange({ member, parcels, inboxes: requests }: ExchangeRequest, respond: Respond<Exchanged>): void {
    type Row = {
      readonly received: Buffer | null;
      readonly has_more: boolean;
      readonly inbox_rows: string | null;
    };
    const inboxes = requests.map(({ shard }) => shard);
    const exchange = async (): Promise<Exchanged> => {
      if (inboxes.length > 0 && realClock.now() >= this.#revision.dueMs) await this.#checkRevision();
      if (inboxes.includes(0) && ++this.#reads % READS_PER_SWEEP === 0)
        await this.#repairInbox('shard = 0, id = DEFAULT', `shard < 0`, `shard >= ${this.#shards}`);
      if (this.#hasUndecodableRows && inboxes.length > 0) await this.#escapeUndecodable(inboxes);
      const receivers = [...parcels.keys()];
      const values = [
        member,
        receivers,
        byteaArray([...parcels.values()]),
        inboxes,
        null,
        null,
        this.#encode(requests),
      ];
      const [row] = await this.#run<Row>(this.#exchanges, 'CALL', 'exchange', values).catch((error) => {
        this.#hasUndecodableRows ||= ENCODING_ERRORS.includes(error.sqlState);
        throw error;
      });
      const read = parseRead(row!.inbox_rows);
      // A commit could not name a row whose id JavaScript has rounded.
      const rounded = read?.rows.filter(({ id }) => !Number.isSafeInteger(id)) ?? [];
      const shards = new Set(rounded.map(({ shard }) => shard));
      if (shards.size > 0)
        await this.#repairInbox('id = DEFAULT', `shard IN (${[...shards]}) AND id NOT BETWEEN ${SAFE_IDS}`);
      return {
        parcels: parcelsIn(row!.received ?? Buffer.of()),
        hasMore: row!.has_more,
        inboxes: read === null ? [] : await this.#withLastIds(inboxes.map((shard) => pageOf(shard, read))),
      };
    };
    settle(exchange(), (exchanged) => exchanged, respond);
  }

  listen(member: string, wake: () => void): void {
    this.#listener = { member, wake };
  }

  close(): void {
    this.#listener = undefined;
    for (const connection of [this.#renewals, this.#journals, this.#exchanges]) void connection.close();
  }

  async #checkRevision(): Promise<void> {
    const warning = await this.#revise();
    if (warning !== undefined && this.#revision.pauseMs === 0) this.#warn(warning);
    const { msMin, msMax } = REVISION_PAUSE;
    const pauseMs = Math.min(Math.max(2 * this.#revision.pauseMs, msMin), msMax);
    this.#revision = { dueMs: warning ? realClock.now() + pauseMs : Number.POSITIVE_INFINITY, pauseMs };
  }

  #encode(requests: readonly InboxRequest[]): string | null {
    // Version 1 of the schema returns this argument if no inbox is read, and before revision 4 the procedure needs the flag.
    if (requests.length === 0) return null;
    if (this.#revision.dueMs !== Number.POSITIVE_INFINITY) return 'knows times';
    // Only the oldest rows are escaped.
    return encodeRequests(requests, this.#hasUndecodableRows);
  }

  /** Adds what the procedure omits before revision 5. */
  async #withLastIds(pages: readonly InboxPage[]): Promise<readonly InboxPage[]> {
    const shards = pages.flatMap(({ rows, unread, lastId }) =>
      unread.length > 0 && lastId === undefined ? (rows[0]?.shard ?? []) : [],
    );
    if (shards.length === 0) return pages;
    const found = await this.#exchanges.query<{ shard: number; id: number }>(
      `SELECT ${this.#schema}.configure(false);
      SELECT s AS shard, (SELECT i.id FROM ${this.#schema}.inbox i WHERE shard = s ORDER BY i.id DESC LIMIT 1)::float8 AS id
      FROM unnest(ARRAY[${shards}]) s`,
    );
    return pages.map((page) => ({
      ...page,
      lastId: page.lastId ?? found.find(({ shard }) => shard === page.rows[0]?.shard)?.id,
    }));
  }

  /** Rewrites the undecodable rows among those that the next read returns, so that they become dead letters. */
  async #escapeUndecodable(shards: readonly number[]): Promise<void> {
    const s = this.#schema;
    const next = `SELECT i.* FROM unnest(ARRAY[${shards}]) wanted,
      LATERAL (SELECT * FROM ${s}.inbox WHERE shard = wanted ORDER BY id LIMIT ${INBOX.countMax}) i`;
    const changes = (['machine', 'actor', 'json_text'] as const).map(
      (name) => `${name} = ${decodable(name)}`,
    );
    await this.#exchanges.query(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SELECT ${s}.configure(false);
      ${findUndecodable(next)};
      UPDATE ${s}.inbox SET kind = 'undecodable', ${changes}
      WHERE (shard, id) IN (SELECT shard, id FROM (${next}) i WHERE ${IS_UNDECODABLE})`);
  }

  /** Makes the rows that only a direct `INSERT` can have written readable. */
  async #repairInbox(changes: string, ...conditions: readonly string[]): Promise<void> {
    const updates = conditions.map(
      (condition) => `UPDATE ${this.#schema}.inbox SET ${changes} WHERE ${condition}`,
    );
    await this.#exchanges.query([`SELECT ${this.#schema}.configure(true)`, ...updates].join('; '));
  }

  #run<Row>(connection: Connection, verb: string, routine: string, values: unknown[]): Promise<Row[]> {
    const parameters = values.map((_, index) => `$${index + 1}`);
    const bytes = values.reduce((sum: number, value) => sum + (Buffer.isBuffer(value) ? value.length : 0), 0);
    return connection.query(`${verb} ${this.#schema}.${routine}(${parameters})`, values, transitMs(bytes));
  }

  /**
   * Behind a pooler, `LISTEN` would succeed, but its notifications would reach whichever client uses that server
   * connection at the time.
   */
  async #listenOn(client: Client, isDirect: boolean): Promise<void> {
    if (this.#listener === undefined || !isDirect) return;
    client.on('notification', this.#listener.wake);
    this.isListening = await client.query(`LISTEN ${client.escapeIdentifier(this.#listener.member)}`).then(
      () => true,
      () => false,
    );
  }
}

/** An error that `respond` throws is a bug, which must end the thread instead of looking like an outage. */
function settle<Rows, Result>(
  rows: Promise<Rows>,
  resultOf: (rows: Rows) => Result,
  respond: Respond<Result>,
): void {
  rows
    .then((resolved) => respond(resultOf(resolved)), respond)
    .catch((error: unknown) =>
      queueMicrotask(() => {
        throw error;
      }),
    );
}

function columnsOf<Row>(rows: readonly Row[], ...names: readonly (keyof Row)[]): unknown[][] {
  return names.map((name) => rows.map((row) => row[name]));
}

/** Returns the arguments of `write` for the table of actors. Only the changes of the latest epoch can still matter. */
function tableArguments(commits: readonly ShardCommit[]): unknown[] {
  const epoch = Math.max(...commits.map(({ table }) => table?.epoch ?? 0));
  if (epoch === 0) return [null, null, null, null];
  const current = commits.filter(({ table }) => table?.epoch === epoch);
  return [
    epoch,
    current.flatMap(({ shard, table }) => table!.rows.map(() => shard)),
    byteaArray(current.flatMap(({ table }) => table!.rows.map(encodeRow))),
    current.flatMap(({ shard, table }) => (table!.isFilled ? shard : [])),
  ];
}

function parcelsIn(received: Buffer): Uint8Array[] {
  const parcels: Uint8Array[] = [];
  for (let offset = 0; offset < received.length;) {
    const start = offset + 4;
    offset = start + received.readInt32BE(offset);
    parcels.push(new Uint8Array(received.buffer, received.byteOffset + start, offset - start));
  }
  return parcels;
}
