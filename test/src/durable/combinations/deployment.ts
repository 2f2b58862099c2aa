import { pause } from '../../../../actors/core/world.ts';
import type { ActorSystem } from '../../../../src/index.ts';
import type { ActorWorld, Backup } from '../../../../src/protocols/durable/worlds/actor-world.ts';
import { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { moduleBeside } from '../../../files.ts';
import { type Facts, Ledger, queueOf } from './ledger.ts';
import type { Scenario } from './scenarios.ts';
import type { Tally } from './tally.ts';
import { type Mode, worldOf } from './worlds.ts';

export const WAIT = { timeoutMs: 60_000 };
/** By then, the shards have new owners, and have repeated their messages. */
export const RECOVERY_MS = 2000;
const HANDOVER_MS = 30;

/** The processes of a scenario. Each fault notes in the ledger which attempts it has hit. */
export class Deployment {
  readonly world: ActorWorld;
  readonly ledger: Ledger;
  readonly mode: Mode;
  readonly doneMs: number;
  release = 1;
  readonly #moves = new Map<string, Promise<void>>();
  #recoveredMs = 0;
  #backup: { readonly data: Backup; readonly facts: Facts } | undefined;

  constructor(
    { idleMs, restartsMax, doneMs, isTotalLower, jobs }: Scenario,
    mode: Mode,
    seed: number,
    tally: Tally,
  ) {
    this.mode = mode;
    this.doneMs = doneMs ?? Number.POSITIVE_INFINITY;
    this.world = worldOf({
      mode,
      seed,
      nodes: mode === 'raft' ? ['0', '1', '2'] : ['0', '1'],
      idleMs,
      restartsMax,
      ...(jobs.kind === 'backlog' && { inMemoryMax: 2 }),
      restores: true,
      retention: doneMs !== undefined,
      doneMs: doneMs ?? 0,
      failedMs: Number.POSITIVE_INFINITY,
      machines: `${moduleBeside('./machines', import.meta.url)}?isTotalLower=${isTotalLower}`,
      release: () => this.release,
      limitsOf: (node) => (mode === 'postgres' ? { loans: { concurrencyMax: Number(node) } } : {}),
      query: () => `isMisdeclared=${this.ledger?.isMisdeclared === true}`,
    });
    this.ledger = new Ledger({
      clock: this.world.host.clock,
      tally,
      queue: queueOf(isTotalLower),
      isOneProcess: mode === 'durable',
    });
    Ledger.current = this.ledger;
  }

  get system(): ActorSystem {
    return this.world.owner as unknown as ActorSystem;
  }

  async recovered(): Promise<void> {
    const { clock } = this.ledger;
    await this.#moved();
    await pause(clock, Math.max(0, this.#recoveredMs - clock.now()));
  }

  /** Replaces a process in an orderly way. The script continues while that process drains. */
  async move(node: string, extend?: (quiesced: Promise<void>) => Promise<void>): Promise<void> {
    const { host, group } = this.world;
    await this.#keepMajority(node);
    const replace = async (): Promise<void> => {
      await host.drain(node, WAIT.timeoutMs, extend);
      // A fault has replaced the process meanwhile.
      if (this.#moves.get(node) !== moved) return;
      await group.crash(Number(node));
      await this.world.restart(node);
      this.#noteDisruption();
      this.#moves.delete(node);
    };
    const moved = this.#moves.get(node) ?? this.world.violations.watch(replace());
    this.#moves.set(node, moved);
    await pause(host.clock, HANDOVER_MS);
  }

  async rollOut(): Promise<void> {
    const { nodes } = this.world;
    await this.#moved();
    if (this.release === 1) this.ledger.noteNewCode();
    this.release = 2;
    if (this.mode === 'postgres') await Promise.all(nodes.map((node) => this.move(node)));
    else for (const node of nodes) await this.move(node);
  }

  async isolate(node: string, how: 'stall' | 'cut off'): Promise<void> {
    const { world, ledger } = this;
    const { host } = world;
    if (this.mode === 'durable') return;
    await this.#keepMajority(node);
    const ms = 2 * world.settings.leaseMs;
    if (how === 'stall') host.pause(node, ms);
    else if (world instanceof PostgresWorld) world.network.cutUntilMs.set(node, host.clock.now() + ms);
    else for (const other of world.nodes) if (other !== node) await host.link(node, other, false);
    // The manual lets the code of such a process overlap with its repetition, and so with a later cancellation.
    ledger.isolated.add(node);
    ledger.noteLost(node);
    await pause(host.clock, ms);
    host.mendLinks();
    await pause(host.clock, HANDOVER_MS);
    ledger.isolated.delete(node);
    this.#noteDisruption();
  }

  crashExecutor(node: string): void {
    this.ledger.noteLost(node);
    this.world.crashExecutor(node, 0);
  }

  endRun(node: string, turns: number): void {
    if (!(this.world instanceof PostgresWorld)) return;
    this.world.endRunInTurn(node, turns, () => {
      this.ledger.tally.add('end a run');
      this.ledger.noteLost(node);
      // The executor may start further attempts until it learns of the end.
      this.ledger.clock.after(HANDOVER_MS, () => this.ledger.noteLost(node));
      this.#noteDisruption();
    });
  }

  async crash(node: string): Promise<void> {
    await this.#keepMajority(node);
    await this.restart([node]);
  }

  /** Kills processes, and starts them again. */
  async restart(nodes: readonly string[], whileDown?: () => void): Promise<void> {
    for (const node of nodes) this.#moves.delete(node);
    await Promise.all(nodes.map((node) => this.world.group.crash(Number(node))));
    for (const node of nodes) this.ledger.noteLost(node);
    whileDown?.();
    await Promise.all(nodes.map((node) => this.world.restart(node)));
    this.#noteDisruption();
  }

  async declareQueues(isMisdeclared: boolean): Promise<void> {
    await this.restart(this.world.nodes, () => {
      this.ledger.isMisdeclared = isMisdeclared;
    });
    if (isMisdeclared) await this.recovered();
  }

  async backUp(): Promise<void> {
    this.#backup = { facts: structuredClone(this.ledger.facts), data: await this.world.backUp() };
  }

  /** Returns false if there is no backup. */
  async restore(): Promise<boolean> {
    if (this.#backup === undefined) return false;
    const { data, facts } = this.#backup;
    await this.#moved();
    await this.world.restore(data, () => this.ledger.restore(facts));
    this.#noteDisruption();
    return true;
  }

  async #moved(): Promise<void> {
    await Promise.all(this.#moves.values());
  }

  /** A leader that loses its majority stops its attempts, although no fault has hit its own process. */
  async #keepMajority(leaving: string): Promise<void> {
    if (this.mode === 'raft' && !this.#moves.has(leaving)) await this.#moved();
  }

  #noteDisruption(): void {
    this.#recoveredMs = this.ledger.clock.now() + RECOVERY_MS;
  }
}
