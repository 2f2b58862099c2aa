import { type Clock, pause, type Random } from '../../../../../../actors/core/world.ts';
import type { RetentionSettings } from '../../../../../../machines/actor-system/shard/settings.ts';
import type { ActorFilter } from '../../../../../actor-system/operating/types.ts';
import { assertInvariants } from '../../../invariants/actors/invariant.ts';
import {
  A_LISTING_YIELDS_EACH_ACTOR_ONCE,
  OPERATOR_INVARIANTS,
} from '../../../invariants/actors/operator.ts';
import { Violation } from '../../../violation.ts';
import { callError } from '../history.ts';
import type { Task, TicketContext, TicketEnvironment } from './ticket-machine.ts';
import {
  type Desk,
  NO_TIMEOUT,
  type OperatorClient,
  type TicketKind,
  TicketScript,
} from './ticket-script.ts';

const KINDS: readonly TicketKind[] = [
  'sturdy',
  'single',
  'bulk',
  'single',
  'sturdy',
  'single',
  'bulk',
  'single',
];
const PAUSE_MS_MAX = 300;
const POLL_MS = 100;
/** How long after its expiry a healthy system may still have an actor. */
const REMOVAL_MS_MAX = 2000;
/** The first filter makes a shard scan by id, and the second by entry time. */
const FILTERS: readonly ActorFilter<'ticket'>[] = [
  { machine: 'ticket' },
  { machine: 'ticket', status: 'active' },
];

/** Makes actors fail in every kind of step, and finds and repairs them as an operator would. */
export class OperatorWorkload implements TicketEnvironment {
  readonly #desk: Desk;
  readonly #retention: RetentionSettings;
  readonly #scripts: readonly TicketScript[];
  readonly #counts = { listings: 0, bulkRetries: 0 };
  #isRunning = true;

  constructor(
    client: OperatorClient,
    clock: Clock,
    random: Random,
    run: string,
    retention: RetentionSettings,
  ) {
    this.#retention = retention;
    this.#desk = {
      client,
      clock,
      random,
      run,
      bugs: new Set(),
      runs: new Map(),
      counts: { retriedEvents: 0, skippedEvents: 0, failuresDuringRequests: 0 },
      stoppedMs: Number.POSITIVE_INFINITY,
    };
    this.#scripts = KINDS.map((kind, number) => new TicketScript(this.#desk, kind, number));
  }

  get counts(): Readonly<Record<string, number>> {
    const expiredActors = this.#scripts.filter(({ missingMs }) => missingMs !== undefined).length;
    return { ...this.#desk.counts, ...this.#counts, expiredActors };
  }

  hasBug(entry: string): boolean {
    return this.#desk.bugs.has(entry);
  }

  perform({ id, ms }: Task, key: string): Promise<void> {
    const { runs, clock } = this.#desk;
    runs.set(id, [...(runs.get(id) ?? []), key]);
    return pause(clock, ms);
  }

  /** Runs until {@link stop} is called and every ticket has finished its current task. */
  async run(): Promise<void> {
    await this.#desk.client.start('teller', { id: 'desk', ...NO_TIMEOUT });
    const scripts = Promise.all(this.#scripts.map((script) => script.run())).finally(() => {
      this.#isRunning = false;
    });
    await Promise.all([scripts, this.#repeat(() => this.#list()), this.#repeat(() => this.#retryAll())]);
  }

  stop(): void {
    this.#desk.stoppedMs = this.#desk.clock.now();
  }

  /**
   * Watches the tickets that have ended until they expire, and checks the invariants.
   * @throws Violation if one does not hold.
   */
  async check(): Promise<void> {
    const { clock, runs } = this.#desk;
    const [scripts, retention] = [this.#scripts, this.#retention];
    const keptMs = Math.max(retention.doneMs, retention.failedMs);
    const untilMs = Number.isFinite(keptMs) ? clock.now() + keptMs + REMOVAL_MS_MAX : 0;
    for (; ; await pause(clock, POLL_MS)) {
      const logs = new Map<string, readonly string[]>();
      await Promise.all(scripts.map((script) => this.#read(script, logs)));
      if (clock.now() < untilMs && scripts.some(({ id, ending }) => ending !== 'active' && logs.has(id)))
        continue;
      return assertInvariants(OPERATOR_INVARIANTS, { scripts, logs, runs, retention });
    }
  }

  async #read(script: TicketScript, logs: Map<string, readonly string[]>): Promise<void> {
    const { client, clock } = this.#desk;
    try {
      const { context } = await client.get('ticket', script.id).describe(NO_TIMEOUT);
      logs.set(script.id, (context as TicketContext | undefined)?.log ?? []);
    } catch (error) {
      if (callError(error).code !== 'SYNOD_NO_SUCH_ACTOR') throw error;
      if (script.ending === 'done' || script.ending === 'error') script.missingMs ??= clock.now();
    }
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    const { clock, random } = this.#desk;
    for (; this.#isRunning; await pause(clock, random.integer(0, PAUSE_MS_MAX))) await work();
  }

  async #list(): Promise<void> {
    const { client, clock, random } = this.#desk;
    const filter = FILTERS[random.integer(0, FILTERS.length - 1)]!;
    const matching = this.#scripts.filter(({ kind, expected }) => kind === 'sturdy' && expected.size > 1);
    const ids: string[] = [];
    for await (const { id } of client.list(filter, NO_TIMEOUT)) {
      ids.push(id);
      // Let the actors change between the pages.
      await pause(clock, random.integer(0, 30));
    }
    this.#counts.listings += 1;
    for (const { id } of matching) {
      const { length } = ids.filter((other) => other === id);
      if (length !== 1)
        throw new Violation(
          A_LISTING_YIELDS_EACH_ACTOR_ONCE,
          `${JSON.stringify(filter)} yielded ${id} ${length} times`,
        );
    }
  }

  async #retryAll(): Promise<void> {
    const { retried, failed } = await this.#desk.client.retry(
      { machine: 'ticket', idPrefix: 'bulk' },
      NO_TIMEOUT,
    );
    this.#counts.bulkRetries += retried + failed;
  }
}
