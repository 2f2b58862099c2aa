import { type Address, type Message, nodeOf } from '../../../../../actors/core/address.ts';
import type { Effect } from '../../../../../actors/core/effects.ts';
import { loadProgram } from '../../../../../actors/core/program.ts';
import { MemoryJournal } from '../../../../../actors/storage/memory-journal.ts';
import { raftProgram } from '../../../../../machines/raft/program.ts';
import type { LeaderStatus } from '../../../../../machines/replication/sessions/client-messages.ts';
import { forRaft, type OpenRaft } from '../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  instrumentedProgram,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { RoleDriver, sent } from '../../../../machines/role-driver.ts';

const STEP_MS = 0.5;

export interface RaftServersOptions {
  readonly nodes: readonly string[];
  /** Returns the time at which a server starts. */
  readonly startMs: (node: string) => number;
  /** Returns the initial journal of a server. */
  readonly journal: (node: string) => MemoryJournal;
  /** Returns the delay of a message, or undefined to drop it. */
  readonly delayMs: (from: string, to: string, type: string) => number | undefined;
  readonly instruments: readonly Instrument<OpenRaft>[];
}

interface Flight {
  readonly atMs: number;
  readonly from: string;
  readonly to: string;
  readonly message: Message;
}

/** Runs Raft servers without replicas, on a network where the test chooses the delay of every message. */
export class RaftServers {
  readonly #options: RaftServersOptions;
  readonly #servers = new Map<string, RoleDriver>();
  #flights: Flight[] = [];
  #nowMs = 0;

  private constructor(options: RaftServersOptions) {
    this.#options = options;
  }

  static async start(options: RaftServersOptions): Promise<RaftServers> {
    const world = new RaftServers(options);
    for (const node of options.nodes) await world.#start(node);
    return world;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Advances the simulated time, delivering messages and firing timers. */
  run(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs; this.#nowMs += STEP_MS) {
      const due = this.#flights.filter(({ atMs }) => atMs <= this.#nowMs).sort((a, b) => a.atMs - b.atMs);
      this.#flights = this.#flights.filter(({ atMs }) => atMs > this.#nowMs);
      for (const { from, to, message } of due) this.deliver(to, message, `${from}/server`);
      for (const [node, server] of this.#servers)
        if (this.#nowMs > this.#options.startMs(node)) this.#applyEffects(node, server.pass(STEP_MS));
    }
  }

  deliver<M extends Message>(node: string, message: M, from: Address): void {
    this.#applyEffects(node, this.#servers.get(node)!.receive(message, from));
  }

  /** Returns the status that each server reports. */
  statuses(): ReadonlyMap<string, LeaderStatus> {
    return new Map(
      [...this.#servers].map(([node, server]) => {
        const [[, status] = []] = sent(server.receive({ type: 'status', id: 1 }, 'clients/test'));
        return [node, status as unknown as LeaderStatus];
      }),
    );
  }

  async #start(node: string): Promise<void> {
    const { nodes, startMs, journal, instruments } = this.#options;
    const now = () => Math.max(0, this.#nowMs - startMs(node));
    using program = instrumentedProgram(raftProgram({ nodes, applications: [] }), instruments.map(forRaft));
    const { roles, start } = await loadProgram(program.reference, {
      node,
      nodes,
      memory: 'kept',
      journal: journal(node),
      store: new MemoryJournal(),
      random: { next: () => 0.5, integer: (first) => first },
      clock: { now, soon: () => {}, after: () => () => {} },
    });
    const { input } = start.find(({ role }) => role === 'server')!;
    const server = new RoleDriver(roles.server!, `${node}/server`, input);
    this.#servers.set(node, server);
    this.#applyEffects(node, server.started);
  }

  #applyEffects(from: string, effects: readonly Effect[]): void {
    for (const [address, message] of sent(effects)) {
      const to = nodeOf(address);
      if (!this.#servers.has(to) || address !== `${to}/server`) continue;
      const ms = to === from ? 0 : this.#options.delayMs(from, to, message.type);
      if (ms !== undefined) this.#flights.push({ atMs: this.#nowMs + ms, from, to, message });
    }
  }
}
