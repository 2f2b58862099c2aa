import type { Clock, Random } from '../../../../actors/core/world.ts';
import type {
  Database,
  Exchanged,
  ExchangeRequest,
  Loaded,
  Renewal,
  Respond,
  ShardCommit,
  ShardLoad,
  View,
} from '../../../durable/backends/fleet/database.ts';
import { PostgresError } from '../../../durable/backends/postgres/errors.ts';
import { explain } from '../../../durable/backends/postgres/sql/explain.ts';
import type { Finish, Listener, SimulatedServer } from './simulated-server.ts';

/** The time until a member notices a failed request. A few failures are silent, and take a timeout. */
const FAILURE = { msMax: 20, timeoutProbability: 0.2, timeoutMsMax: 200 };
const UNAVAILABLE = new PostgresError('SYNOD_POSTGRES_UNAVAILABLE', 'the simulated connection has failed');
const TIMEOUT = explain({ code: '57014', message: 'the statement has timed out' }, 'the simulation');
const DENIED = explain({ code: '42501', message: 'the write is denied' }, 'the simulation');

/** The network between all members and the server. Faults change its fields. */
export class DatabaseNetwork {
  readonly counts = { lostRequests: 0, lostResponses: 0, lateRequests: 0, abandonedCommits: 0 };
  latencyMsMax = 0.5;
  requestLossProbability = 0;
  responseLossProbability = 0;
  /** The probability that a request fails for its member, and lands up to `lateMsMax` later. */
  lateProbability = 0;
  lateMsMax = 0;
  /** The time until which each node cannot reach the server. */
  readonly cutUntilMs = new Map<string, number>();
  /** The probability that the member takes a failed commit for a timeout, and sends a smaller one. */
  timeoutProbability = 0;
  /** The nodes whose writes the server rejects, and whether their probes show that. */
  readonly denied = new Map<string, { readonly failsProbes: boolean }>();

  /** The shard whose writes the server rejects on all nodes. */
  deniedShard: number | undefined;

  /** Also drops the late requests. */
  heal(): void {
    this.latencyMsMax = 0.5;
    this.requestLossProbability = 0;
    this.responseLossProbability = 0;
    this.lateProbability = 0;
    this.lateMsMax = 0;
    this.timeoutProbability = 0;
    this.cutUntilMs.clear();
  }
}

export interface SimulatedDatabaseOptions {
  readonly node: string;
  readonly server: SimulatedServer;
  readonly network: DatabaseNetwork;
  readonly random: Random;
  /** Carries the requests, which land even if their member has crashed. */
  readonly worldClock: Clock;
  /** Carries the responses, which wait while the node is paused. */
  readonly nodeClock: Clock;
  /** Returns the time by the database's clock. */
  readonly timeMs: () => number;
  readonly notifications: boolean;
  /** Called with each renewal, and with the last view that the member has received. */
  readonly renewing: (renewal: Renewal, view: View | undefined) => void;
  /** Called with each view before the member receives it. */
  readonly viewed: (view: View) => void;
}

/** The connections of one member to a {@link SimulatedServer}. */
export class SimulatedDatabase implements Database {
  isListening = false;
  isClosed = false;
  readonly #options: SimulatedDatabaseOptions;
  #view: View | undefined;
  #wake: () => void = () => {};

  constructor(options: SimulatedDatabaseOptions) {
    this.#options = options;
  }

  renew(renewal: Renewal, respond: Respond<View>): void {
    const { server, timeMs, renewing, viewed } = this.#options;
    renewing(renewal, this.#view);
    this.#request<View>(
      (finish) =>
        server.renew(renewal, (view) =>
          finish(view && renewal.readsClock ? { ...view, timeMs: timeMs() } : view),
        ),
      (view) => {
        this.#view = view ?? this.#view;
        if (view !== undefined) viewed(view);
        respond(view ?? UNAVAILABLE);
      },
    );
  }

  commit(commits: readonly ShardCommit[], respond: Respond<readonly number[]>): void {
    const { node, server, network, random } = this.#options;
    const isDenied = commits.some(
      ({ shard, records }) => records.size > 0 && (network.denied.has(node) || shard === network.deniedShard),
    );
    const errorOf = (): PostgresError => {
      if (isDenied) return DENIED;
      if (network.timeoutProbability === 0 || random.next() >= network.timeoutProbability) return UNAVAILABLE;
      network.counts.abandonedCommits += 1;
      return TIMEOUT;
    };
    this.#request<readonly number[]>(
      (finish) => (isDenied ? finish(undefined) : server.commit(commits, finish)),
      (fenced) => respond(fenced ?? errorOf()),
    );
  }

  /** No simulated request holds a lock. */
  abortCommit(): void {}

  probe(_member: string, respond: Respond<null>): void {
    const { node, network } = this.#options;
    const isDenied = network.denied.get(node)?.failsProbes === true;
    this.#request<null>(
      (finish) => finish(isDenied ? undefined : null),
      (result) => respond(result === null ? null : isDenied ? DENIED : UNAVAILABLE),
    );
  }

  load(loads: readonly ShardLoad[], respond: Respond<readonly Loaded[]>): void {
    this.#request<readonly Loaded[]>(
      (finish) => {
        const loaded = loads.map((load) => this.#options.server.tables.read(load));
        // The routine in PostgreSQL reports the number of a shard whose fence it rejects, not the position of the load.
        const fenced = new Set(
          loads.filter((_, index) => loaded[index] === undefined).map(({ shard }) => shard),
        );
        finish(loads.map(({ shard }, index) => (fenced.has(shard) ? undefined : loaded[index])));
      },
      (loaded) => respond(loaded ?? UNAVAILABLE),
    );
  }

  exchange(request: ExchangeRequest, respond: Respond<Exchanged>): void {
    const { server, notifications } = this.#options;
    const listener = this.#listenerFor(request.member);
    let isOpen = true;
    this.#request<Exchanged>(
      (finish) => {
        if (notifications && isOpen) {
          this.isListening = true;
          server.listeners.set(request.member, listener);
        }
        finish(server.exchange(request));
      },
      (exchanged) => {
        isOpen = false;
        if (exchanged === undefined) listener.ended();
        respond(exchanged ?? UNAVAILABLE);
      },
    );
  }

  listen(_member: string, wake: () => void): void {
    this.#wake = wake;
  }

  close(): void {
    this.isClosed = true;
    this.#wake = () => {};
  }

  get #isCut(): boolean {
    const { node, network, worldClock } = this.#options;
    return worldClock.now() < (network.cutUntilMs.get(node) ?? 0);
  }

  get #latencyMs(): number {
    const { network, random } = this.#options;
    return (0.2 + 0.8 * random.next()) * network.latencyMsMax;
  }

  #listenerFor(member: string): Listener {
    const { server, nodeClock } = this.#options;
    const wake = (): void => void nodeClock.after(this.#latencyMs, () => this.#wake());
    return {
      notified: () => {
        if (!this.#isCut) wake();
      },
      ended: () => {
        server.listeners.delete(member);
        this.isListening = false;
        wake();
      },
    };
  }

  #request<Result>(run: (finish: Finish<Result>) => void, respond: Finish<Result>): void {
    const { server, network, random, worldClock, nodeClock } = this.#options;
    const { timeline } = server;
    const isReachable = (): boolean => !server.isDown && server.timeline === timeline && !this.#isCut;
    const fail = (): void => {
      const msMax = random.next() < FAILURE.timeoutProbability ? FAILURE.timeoutMsMax : FAILURE.msMax;
      nodeClock.after(random.next() * msMax, () => respond(undefined));
    };
    const finish: Finish<Result> = (result) => {
      if (result === undefined || this.#isCut) fail();
      else nodeClock.after(this.#latencyMs, () => respond(result));
    };
    if (random.next() < network.lateProbability) {
      fail();
      worldClock.after(random.next() ** 2 * network.lateMsMax, () => {
        if (network.lateMsMax === 0 || !isReachable()) return;
        network.counts.lateRequests += 1;
        run(() => {});
      });
      return;
    }
    worldClock.after(this.#latencyMs, () => {
      if (!isReachable() || random.next() < network.requestLossProbability) {
        network.counts.lostRequests += 1;
        fail();
      } else if (random.next() < network.responseLossProbability) {
        // The member may repeat the request before the original is durable.
        network.counts.lostResponses += 1;
        fail();
        run(() => {});
      } else {
        run(finish);
      }
    });
  }
}
