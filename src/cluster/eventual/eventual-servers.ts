import { isDeepStrictEqual } from 'node:util';
import type { ClientAnswer, EventualStatus, Members } from '../../../machines/eventual/client-messages.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import type { Gateway } from '../../client/gateway.ts';
import { Requests } from '../../client/requests.ts';
import { UnreachableError } from '../../errors.ts';
import type { Topology } from '../topology.ts';

const NAME = 'cluster';
/** Timeout for a server to persist the member list. */
export const MEMBERS_MS_MAX = 10_000;
/** Timeout for one page of entries. A stopped server is reported immediately, so this only limits a busy one. */
const DUMP_MS_MAX = 60_000;

/** Sends the cluster's administrative requests to its servers. */
export class EventualServers {
  readonly #gateway: Gateway;
  readonly #requests: Requests<ClientAnswer>;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    this.#requests = new Requests(gateway, NAME);
    gateway.join(NAME, this.#requests);
  }

  /** Sends the member list to a server. Returns false if the server is up but does not acknowledge it. */
  async sendMembers(name: string, members: readonly string[]): Promise<boolean> {
    const ids = members.map(Number);
    const noted = await this.#requests.ask(
      name,
      (id) => ({ type: 'members', id, members: ids }) satisfies Members,
      'membersNoted',
      MEMBERS_MS_MAX,
    );
    return noted !== undefined || !this.#gateway.isUp(name);
  }

  /** Returns the reports of the servers that respond, keyed by name. */
  async observe(names: readonly string[]): Promise<Map<string, EventualStatus>> {
    const reports = new Map<string, EventualStatus>();
    await Promise.all(
      names.map(async (name) => {
        const report = await this.#requests.status(name, 'eventualStatus');
        if (report !== undefined) reports.set(name, report);
      }),
    );
    return reports;
  }

  /**
   * Yields the entries of a server in key order.
   * @throws UnreachableError if the server is down, or goes down.
   */
  async *entries(name: string): AsyncIterableIterator<[key: string, value: StoreValue]> {
    for (let after: string | undefined, hasMore = true; hasMore;) {
      const from = after;
      const piece = await this.#requests.ask(
        name,
        (id) => ({ type: 'dump', id, after: from }),
        'dumped',
        DUMP_MS_MAX,
      );
      if (piece === undefined) throw new UnreachableError('reading the entries', name);
      // The cast is safe because clients can only put plain data.
      for (const [key, value] of piece.entries) yield [key, value as StoreValue];
      after = piece.entries.at(-1)?.[0];
      hasMore = piece.hasMore && after !== undefined;
    }
  }
}

/**
 * Returns whether all running servers that can reach each other hold the same data and have nothing left to
 * exchange.
 */
export function areStable(reports: ReadonlyMap<string, EventualStatus>, topology: Topology): boolean {
  return topology.up.every((name) => {
    const report = reports.get(name);
    if (report === undefined || !report.isQuiet) return false;
    return topology.reachable([name]).every((other) => {
      const { held, shown } = reports.get(other) ?? {};
      return shown === report.shown && isDeepStrictEqual(held, report.held);
    });
  });
}
