import { pause } from '../../../../actors/core/world.ts';
import { ActorSystem } from '../../../../src/durable/system/actor-system.ts';
import { DrainedWaits } from '../../../../src/durable/system/drained-waits.ts';
import type { ActorDescription } from '../../../../src/index.ts';
import { type Deployment, WAIT } from './deployment.ts';
import type { Ledger } from './ledger.ts';
import { POLL_MS } from './runs.ts';
import type { Action, BoundScript } from './scenarios.ts';

/** An attempt of this age is stored as started. */
const STORED_MS = 1150;
const KILLS_MAX = 1;
const PLANNED: readonly Action[] = ['move', 'move back', 'back up', 'restore'];

/** The options of each job's step, by its id. `payout` is a statechart with these options. */
const JOBS: Readonly<
  Record<
    string,
    { readonly interruptionsMax?: number; readonly concurrencyMax?: number; readonly limitName?: string }
  >
> = {
  payout: { interruptionsMax: 0 },
  once: { interruptionsMax: 0 },
  'once with a limit': { interruptionsMax: 0, concurrencyMax: 9, limitName: 'transfers' },
  twice: { interruptionsMax: 1 },
  unbounded: { concurrencyMax: 9, limitName: 'transfers' },
};

const machineOf = (id: string): string => (id === 'payout' ? id : 'transfer');

/** Checks the promises about interruptions, while the trees of a scenario are in any state. */
export class Bounds {
  readonly #deployment: Deployment;
  readonly #ledger: Ledger;
  readonly #perform: (actions: readonly Action[]) => Promise<void>;

  constructor(deployment: Deployment, perform: (actions: readonly Action[]) => Promise<void>) {
    this.#deployment = deployment;
    this.#ledger = deployment.ledger;
    this.#perform = perform;
  }

  async run(script: BoundScript): Promise<void> {
    await this.#deployment.recovered();
    if (script.kind === 'awaited') await this.#drainAwaited();
    else if (script.kind === 'killer') await this.#kill();
    else await this.#disrupt(script);
  }

  /** Drains the process of a running step as if that process were waiting for the function's output. */
  async #drainAwaited(): Promise<void> {
    const ledger = this.#ledger;
    const { clock, longStarts } = ledger;
    const { system } = this.#deployment;
    const errand = await system.start('errand', { ...WAIT, id: 'errand', input: { hasCallee: true } });
    let output: unknown;
    const ended = errand.output(WAIT).then((value) => {
      output = value;
    });
    while (longStarts.length === 0) await pause(clock, POLL_MS);
    const { client, reader } = ActorSystem.actorsOf(system);
    const pending = () => client.connections.flatMap(({ waits }) => waits);
    await this.#deployment.move(longStarts[0]!.node, async (quiesced) => {
      await new DrainedWaits({ reader, pending, clock }).follow(quiesced);
      ledger.check(output === 'done', 'a drain waits for an awaited function', output);
    });
    await ended;
    await this.#deployment.recovered();
    ledger.check(longStarts.length === 2, 'a drain repeats no step', longStarts.length);
    ledger.tally.add('a drain with an awaited function');
  }

  /** Kills the process of each start. */
  async #kill(): Promise<void> {
    const ledger = this.#ledger;
    const id = 'killer';
    await this.#deployment.system.start('transfer', { ...WAIT, id, input: { interruptionsMax: KILLS_MAX } });
    let kills = 0;
    const ended = await this.#untilEnded(id, async () => {
      if (kills < ledger.longStarts.length && kills <= KILLS_MAX)
        await this.#deployment.crash(ledger.longStarts[kills++]!.node);
    });
    ledger.check(
      ended.status === 'error' && ledger.longStarts.length === kills,
      'a killer fails at its bound',
      kills,
    );
    if (kills > KILLS_MAX) ledger.tally.add('a killer at its bound');
    await this.#deployment.recovered();
    await this.#repair(ended);
  }

  async #disrupt({ afterMs, actions, isPaused }: BoundScript): Promise<void> {
    const ledger = this.#ledger;
    const ids = Object.keys(JOBS);
    await Promise.all(
      ids.map((id) => this.#deployment.system.start(machineOf(id), { ...WAIT, id, input: JOBS[id] })),
    );
    await pause(ledger.clock, afterMs);
    if (isPaused) await this.#actor('once').pause(WAIT);
    const storedMs = ledger.clock.now() - STORED_MS;
    await this.#perform(actions);
    await this.#deployment.recovered();
    if (isPaused) await this.#actor('once').resume(WAIT);
    await Promise.all(
      ids.map(async (id) => {
        const ended = await this.#untilEnded(id);
        this.#check(ended, actions, storedMs);
        await this.#repair(ended);
      }),
    );
  }

  #check({ id, status, steps }: ActorDescription, actions: readonly Action[], storedMs: number): void {
    const ledger = this.#ledger;
    const { interruptionsMax } = JOBS[id]!;
    const starts = ledger.longStarts.filter((start) => start.id === id);
    const isRestored = actions.includes('restore');
    if (interruptionsMax === 0) {
      ledger.check(starts.length <= 1 + Number(isRestored), 'a bound of 0 allows one start', id);
      if (status === 'error') ledger.tally.add('an interruption with a bound of 0');
    }
    // On Raft, a node that joins takes partitions over, which aborts their attempts.
    const mayBeAborted = interruptionsMax === 0 && (id === 'payout' || this.#deployment.mode === 'raft');
    // This world restores the whole database, which looks like a crash.
    const looksLikeCrash = isRestored && this.#deployment.mode === 'postgres';
    if (!looksLikeCrash && actions.every((action) => PLANNED.includes(action)) && !mayBeAborted)
      ledger.check(status !== 'error', 'a drain or a restore fails no step', id);
    const isStored = ({ atMs }: (typeof starts)[number]): boolean =>
      atMs <= storedMs || (interruptionsMax !== undefined && !isRestored);
    const repeated = starts.slice(0, -1).filter(isStored).length;
    if (steps === undefined || repeated === 0) return;
    ledger.check((steps[0]!.interruptions ?? 0) >= repeated, 'a stored start is counted', id);
    ledger.tally.add('a repetition after a stored start');
  }

  async #repair({ id, status, error }: ActorDescription): Promise<void> {
    const ledger = this.#ledger;
    if (status === 'error') {
      ledger.check(Object(error).code === 'SYNOD_TOO_MANY_INTERRUPTIONS', 'a run fails for a reason', error);
      await this.#actor(id).retry(WAIT);
      ledger.check((await this.#untilEnded(id)).value === 'paid', 'one retry repairs all', id);
    }
    const keys = new Set(ledger.longStarts.filter((start) => start.id === id).map(({ key }) => key));
    ledger.check(keys.size === 1, 'a step has one key', id);
    await this.#actor(id).delete(WAIT);
  }

  #actor(id: string) {
    return this.#deployment.system.get(machineOf(id), id);
  }

  async #untilEnded(id: string, meanwhile?: () => Promise<void>): Promise<ActorDescription> {
    const { clock } = this.#ledger;
    for (const untilMs = clock.now() + WAIT.timeoutMs; clock.now() < untilMs; await pause(clock, POLL_MS)) {
      await meanwhile?.();
      const described = await this.#actor(id).describe(WAIT);
      if (described.status === 'error' || described.value === 'paid') return described;
    }
    throw new Error(`${id} has not ended`);
  }
}
