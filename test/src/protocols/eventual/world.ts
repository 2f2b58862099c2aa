import { expect } from 'chai';
import type { Address, Envelope, Message } from '../../../../actors/core/address.ts';
import {
  SimulatedHost,
  type SimulatedHostOptions,
  type TraceRecord,
} from '../../../../actors/hosts/simulated/index.ts';
import type {
  Attached,
  ClientAnswer,
  ClientMessage,
  Dumped,
  EventualStatus,
  MembersNoted,
} from '../../../../machines/eventual/client-messages.ts';
import { type Operation, packOperations } from '../../../../machines/eventual/encoding/operations.ts';
import { eventualProgram } from '../../../../machines/eventual/program.ts';
import type { EventualSettings } from '../../../../machines/eventual/settings.ts';
import { KeyFloors } from '../../../../machines/eventual/versions/key-floors.ts';
import { mergeSessions, NEW_SESSION, type Session } from '../../../../machines/eventual/versions/session.ts';
import { ServerWatch } from '../../../../src/protocols/eventual/server-watch.ts';
import { watchDisk } from '../../../../src/tools/simulation/watch/disk-watch.ts';
import {
  type Instrument,
  instrumentedProgram,
} from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { ViolationRecorder } from '../../../../src/tools/simulation/watch/violation-recorder.ts';

export interface WorldOptions extends Pick<SimulatedHostOptions, 'network' | 'disk' | 'journal'> {
  readonly servers: readonly number[];
  readonly seed?: number;
  readonly settings?: Partial<EventualSettings>;
  /** The links that are connected initially. Defaults to all. */
  readonly links?: readonly (readonly [number, number])[];
  readonly trace?: (record: TraceRecord) => void;
  readonly instruments?: readonly Instrument[];
  /**
   * Whether to check the simulator's invariants. Defaults to true. Disable it in tests that plant a bug,
   * write to a disk directly, or put a lot of data.
   */
  readonly isWatched?: boolean;
}

/** The result of a read. */
export type ReadResult = { readonly value: unknown } | 'ERR_DEP';

interface PendingRequest {
  readonly matches: (response: ClientAnswer, from: string) => boolean;
  readonly resolve: (response: ClientAnswer) => void;
}

/** Thrown when a request times out or the server is not running. */
export class NoResponseError extends Error {}

/** Simulated servers and their clients, running in virtual time. */
export class World implements AsyncDisposable {
  readonly host: SimulatedHost;
  readonly warnings: Error[] = [];
  readonly failures: Error[] = [];
  #waiting = new Set<PendingRequest>();
  #lastId = 0;
  readonly #cut = new Set<string>();
  readonly #program: ReturnType<typeof instrumentedProgram>;
  readonly #violations = new ViolationRecorder();
  readonly #watch: ServerWatch | undefined;

  private constructor(options: WorldOptions) {
    const { servers, seed = 1, settings, network, disk, journal, trace, instruments = [] } = options;
    const nodes = servers.map(String);
    if (options.isWatched !== false)
      this.#watch = new ServerWatch(this.#violations.runCheck, () => this.host.nodes);
    const watching = this.#watch === undefined ? [] : [this.#watch.instrument];
    this.#program = instrumentedProgram(eventualProgram(settings), [...instruments, ...watching]);
    this.host = new SimulatedHost({
      nodes,
      seed,
      program: this.#program.reference,
      ...(network === undefined ? {} : { network }),
      ...(disk === undefined ? {} : { disk }),
      ...(journal === undefined ? {} : { journal }),
      ...(trace === undefined ? {} : { trace }),
      onIncarnation: (event) => {
        if (event.event === 'member' && event.present) this.#watchDisks(event.node);
      },
    });
    for (const node of nodes) this.#watchDisks(node);
    this.host.attach({
      receive: (envelopes, from) => this.#receive(envelopes, from),
      ended: (node, error) => void this.failures.push(error ?? new Error(`${node} stopped`)),
      warn: (error) => void this.warnings.push(error),
    });
  }

  static async start(options: WorldOptions): Promise<World> {
    const world = new World(options);
    const { servers, links } = options;
    if (links !== undefined) {
      for (const a of servers) {
        for (const b of servers) {
          const isLinked = links.some(([c, d]) => (a === c && b === d) || (a === d && b === c));
          if (a < b && !isLinked) await world.link(a, b, false);
        }
      }
    }
    await world.host.start(servers.map(String));
    return world;
  }

  get servers(): number[] {
    return this.host.nodes.map(Number);
  }

  get running(): number[] {
    return this.host.running.map(Number);
  }

  link(a: number, b: number, connected: boolean): Promise<void> {
    const link = linkOf(a, b);
    if (connected) this.#cut.delete(link);
    else this.#cut.add(link);
    return this.host.link(String(a), String(b), connected);
  }

  isLinked(a: number, b: number): boolean {
    return !this.#cut.has(linkOf(a, b));
  }

  /** Returns the running servers that `server` can reach over the current links, including itself. */
  side(server: number): Set<number> {
    const side = new Set([server]);
    // Breadth-first search: the loop also visits the servers that it adds.
    for (const a of side) for (const b of this.running) if (this.isLinked(a, b)) side.add(b);
    return side;
  }

  /** Cuts every link between two groups, or heals them if `connected` is true. */
  async split(some: readonly number[], others: readonly number[], connected = false): Promise<void> {
    for (const a of some) for (const b of others) await this.link(a, b, connected);
  }

  kill(server: number): Promise<void> {
    return this.host.kill(String(server));
  }

  async restart(server: number): Promise<void> {
    await this.host.start([String(server)]);
    await this.tellMembers(server, this.servers);
  }

  /** Announces a new server to the running servers, then starts it. */
  async join(server: number, neighbours: readonly number[] = this.servers): Promise<void> {
    const members = [...this.servers, server];
    for (const other of this.running) await this.tellMembers(other, members);
    for (const other of this.servers) {
      if (!neighbours.includes(other)) this.#isolated.push([other, server]);
    }
    await this.host.add(String(server));
    for (const [a, b] of this.#isolated.splice(0)) await this.link(a, b, false);
    await this.tellMembers(server, members);
  }

  readonly #isolated: [number, number][] = [];

  /**
   * Advances virtual time by `ms`.
   * @throws Violation if an invariant is violated.
   */
  async run(ms: number): Promise<void> {
    await this.host.run(this.host.clock.now() + ms);
    this.#violations.throwFirst();
  }

  client(name: string, server: number): TestClient {
    return new TestClient(this, name, server);
  }

  async tellMembers(server: number, members: readonly number[]): Promise<void> {
    await this.ask<MembersNoted>(server, (id) => ({ type: 'members', id, members }));
  }

  status(server: number): Promise<EventualStatus> {
    return this.ask<EventualStatus>(server, (id) => ({ type: 'status', id }));
  }

  async dump(server: number): Promise<Record<string, unknown>> {
    const values: Record<string, unknown> = {};
    let after: string | undefined;
    for (;;) {
      const from: string | undefined = after;
      const piece: Dumped = await this.ask<Dumped>(server, (id) => ({ type: 'dump', id, after: from }));
      for (const [key, value] of piece.entries) values[key] = value;
      if (!piece.hasMore) return values;
      after = piece.entries.at(-1)![0];
    }
  }

  /** Runs until each group of connected servers has converged and is idle. Returns the elapsed time in ms. */
  async stabilize(limitMs = 5000): Promise<number> {
    const startMs = this.host.clock.now();
    for (;;) {
      const statuses = await this.#statuses();
      if (this.#areStable(statuses)) return this.host.clock.now() - startMs;
      if (this.host.clock.now() - startMs > limitMs) {
        throw new Error(`the servers did not converge within ${limitMs} ms: ${JSON.stringify(statuses)}`);
      }
      await this.run(10);
    }
  }

  /**
   * Runs until a server has collected all its tombstones. Other servers may still have theirs, in memory or
   * in their stores.
   */
  async forget(server: number, limitMs = 5000): Promise<void> {
    const untilMs = this.host.clock.now() + limitMs;
    while ((await this.status(server)).tombstones > 0) {
      if (this.host.clock.now() > untilMs)
        throw new Error(`server ${server} did not collect its tombstones in time`);
      await this.run(1);
    }
  }

  async #statuses(): Promise<EventualStatus[]> {
    const statuses: EventualStatus[] = [];
    for (const server of this.running) statuses.push(await this.status(server));
    return statuses;
  }

  /**
   * Returns whether each server is idle, has routes to all servers that it can reach, and has the same data
   * as they do.
   */
  #areStable(statuses: readonly EventualStatus[]): boolean {
    return statuses.every((status) => {
      const side = this.side(status.server);
      return (
        status.isQuiet &&
        status.reachable.length === side.size - 1 &&
        statuses.every(
          ({ server, shown, held }) =>
            !side.has(server) || (shown === status.shown && String(held) === String(status.held)),
        )
      );
    });
  }

  /** Sends a request with a new id to a server, and retries until the server responds. */
  async ask<Answer extends ClientAnswer & { readonly id: number }>(
    server: number,
    createRequest: (id: number) => ClientMessage,
    limitMs = 3000,
  ): Promise<Answer> {
    const id = ++this.#lastId;
    const message = createRequest(id);
    const response = await this.exchange(
      server,
      message,
      (candidate) => 'id' in candidate && candidate.id === id,
      limitMs,
    );
    return response as Answer;
  }

  /**
   * Resends a message to a server until a matching response arrives.
   * @throws NoResponseError if the time limit passes or the server is not running.
   */
  async exchange(
    server: number,
    message: ClientMessage,
    matches: (response: ClientAnswer) => boolean,
    limitMs = 3000,
    from: Address = 'clients/test',
  ): Promise<ClientAnswer> {
    let response: ClientAnswer | undefined;
    const waiting: PendingRequest = {
      matches: (candidate, node) => node === String(server) && matches(candidate),
      resolve: (found) => {
        response = found;
      },
    };
    this.#waiting.add(waiting);
    const untilMs = this.host.clock.now() + limitMs;
    try {
      while (response === undefined) {
        if (this.host.clock.now() >= untilMs || !this.running.includes(server)) throw new NoResponseError();
        this.send(server, message, from);
        const againMs = Math.min(untilMs, this.host.clock.now() + 40);
        while (response === undefined && this.host.clock.now() < againMs) await this.run(0.2);
      }
      return response;
    } finally {
      this.#waiting.delete(waiting);
    }
  }

  send(server: number, message: Message, from: Address = 'clients/test'): void {
    this.host.send(String(server), [{ to: `${server}/replica`, from, message }]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  #watchDisks(node: string): void {
    if (this.#watch === undefined) return;
    const { journal, store } = this.#watch.disks;
    watchDisk(node, this.host.diskOf(node), [journal], this.#violations.runCheck);
    watchDisk(node, this.host.storeDiskOf(node), [store], this.#violations.runCheck);
  }

  #receive(envelopes: readonly Envelope[], from: string): void {
    for (const { message } of envelopes) {
      const response = message as ClientAnswer;
      this.#violations.runCheck(() => this.#watch?.onResponse(from, response));
      for (const waiting of this.#waiting) if (waiting.matches(response, from)) waiting.resolve(response);
    }
  }
}

/** A client that keeps a session and makes one call at a time. */
export class TestClient {
  readonly name: string;
  readonly #world: World;
  readonly #floors = new KeyFloors();
  server: number;
  session: Session = NEW_SESSION;
  #attachment: string | undefined;
  #number = 0;

  constructor(world: World, name: string, server: number) {
    this.#world = world;
    this.name = name;
    this.server = server;
    this.moveTo(server);
  }

  moveTo(server: number): void {
    this.server = server;
    this.#attachment = undefined;
    this.#number = 0;
  }

  put(key: string, value: unknown): Promise<void> {
    return this.write([{ key, value }]);
  }

  delete(key: string): Promise<void> {
    return this.write([{ key, value: undefined }]);
  }

  async #attached(): Promise<string> {
    if (this.#attachment === undefined) {
      const { attachment } = await this.#world.ask<Attached>(this.server, (id) => ({ type: 'attach', id }));
      this.#attachment = attachment;
    }
    return this.#attachment;
  }

  /**
   * Writes the operations.
   * @throws NoResponseError if the outcome is unknown.
   */
  async write(operations: readonly Operation[]): Promise<void> {
    const attachment = await this.#attached();
    const number = ++this.#number;
    const message: ClientMessage = {
      type: 'write',
      attachment,
      number,
      session: this.session,
      operations: packOperations(operations),
    };
    const response = await this.#world
      .exchange(
        this.server,
        message,
        (candidate) =>
          'attachment' in candidate &&
          candidate.attachment === attachment &&
          'number' in candidate &&
          candidate.number === number,
      )
      .catch((error: unknown) => {
        // Start a new attachment, because messages that are still in flight belong to the old one.
        this.moveTo(this.server);
        throw error;
      });
    if (response.type === 'written') {
      this.session = mergeSessions(this.session, response.session);
      return;
    }
    this.moveTo(this.server);
    if (response.type === 'unattached') throw new NoResponseError();
    throw new Error(JSON.stringify(response));
  }

  async get(key: string): Promise<ReadResult> {
    const response = await this.#world.ask(this.server, (id) => ({
      type: 'read',
      id,
      past: this.session.past,
      keys: [key],
    }));
    const found: ClientAnswer = response;
    if (found.type === 'behind') return 'ERR_DEP';
    if (found.type !== 'values') throw new Error(JSON.stringify(found));
    this.session = mergeSessions(this.session, found.session);
    const puts = found.puts[0]!.map(([origin, counter]) => ({ origin, counter }));
    return this.#floors.accept(key, puts, found) ? { value: found.values[0] } : 'ERR_DEP';
  }
}

/** Asserts that every running server has exactly these values. */
export async function expectEverywhere(world: World, values: Record<string, unknown>): Promise<void> {
  for (const server of world.running) expect(await world.dump(server), `${server}`).to.deep.equal(values);
}

function linkOf(a: number, b: number): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}
