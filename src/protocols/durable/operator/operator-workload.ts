import { pause } from '../../../../actors/core/world.ts';
import type { ActorFilter } from '../../../durable/operating/types.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { callError } from '../recorder/history.ts';
import { retentionOf } from '../settings.ts';
import { checkInquiries } from './check-inquiries.ts';
import { A_LISTING_YIELDS_EACH_ACTOR_ONCE, OPERATOR_INVARIANTS } from './invariants.ts';
import type { Task, TicketContext, TicketEnvironment } from './ticket-machine.ts';
import { type Desk, type OperatorClient, type TicketKind, TicketScript } from './ticket-script.ts';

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
/** A replica writes its state to disk some time after it has applied it. */
const WRITE_MS_MAX = 10_000;
/** The first filter makes a shard scan by id, and the second by entry time. */
const FILTERS: readonly ActorFilter<'ticket'>[] = [
  { machine: 'ticket' },
  { machine: 'ticket', status: 'active' },
];

/** Makes actors fail in every kind of transition, and finds and repairs them as an operator would. */
export class OperatorWorkload extends OptionalWorkload<OperatorClient> implements Desk, TicketEnvironment {
  readonly bugs = new Set<string>();
  readonly runs = new Map<string, string[]>();
  readonly repairs = { retriedEvents: 0, skippedEvents: 0, failuresDuringRequests: 0 };
  readonly #scripts: readonly TicketScript[] = KINDS.map(
    (kind, number) => new TicketScript(this, kind, number),
  );
  readonly #counts = { listings: 0, bulkRetries: 0 };
  #isRunning = true;

  get counts(): Readonly<Record<string, number>> {
    const expiredActors = this.#scripts.filter(({ missingMs }) => missingMs !== undefined).length;
    return { ...this.repairs, ...this.#counts, expiredActors };
  }

  hasBug(entry: string): boolean {
    return this.bugs.has(entry);
  }

  perform({ id, ms }: Task, key: string): Promise<void> {
    const { runs, clock } = this;
    runs.set(id, [...(runs.get(id) ?? []), key]);
    return pause(clock, ms);
  }

  /** Runs until {@link stop} is called and every ticket has finished its current task. */
  async run(): Promise<void> {
    await this.client.start('teller', { id: 'desk', ...NO_TIMEOUT });
    const scripts = Promise.all(this.#scripts.map((script) => script.run())).finally(() => {
      this.#isRunning = false;
    });
    await Promise.all([scripts, this.#repeat(() => this.#list()), this.#repeat(() => this.#retryAll())]);
  }

  /** @throws Violation if an invariant does not hold. */
  async check(): Promise<void> {
    await this.#checkTickets();
    await this.eventually(WRITE_MS_MAX, () => checkInquiries(this.client, this.world));
  }

  /** Watches the tickets that have ended until they expire, and then checks their invariants. */
  async #checkTickets(): Promise<void> {
    const { clock, runs } = this;
    const scripts = this.#scripts;
    const retention = retentionOf(this.world.settings);
    const keptMs = Math.max(retention.doneMs, retention.failedMs);
    const untilMs = Number.isFinite(keptMs) ? clock.now() + keptMs + REMOVAL_MS_MAX : 0;
    for (; ; await pause(clock, POLL_MS)) {
      const logs = new Map<string, readonly string[]>();
      await Promise.all(scripts.map((script) => this.#read(script, logs)));
      if (clock.now() < untilMs && scripts.some(({ id, ending }) => ending !== 'active' && logs.has(id)))
        continue;
      const { hadStaleOwner } = this.world;
      return assertInvariants(OPERATOR_INVARIANTS, { scripts, logs, runs, retention, hadStaleOwner });
    }
  }

  async #read(script: TicketScript, logs: Map<string, readonly string[]>): Promise<void> {
    const { client, clock } = this;
    try {
      const { context } = await client.get('ticket', script.id).describe(NO_TIMEOUT);
      logs.set(script.id, (context as TicketContext | undefined)?.log ?? []);
    } catch (error) {
      if (callError(error).code !== 'SYNOD_NO_SUCH_ACTOR') throw error;
      if (script.ending === 'done' || script.ending === 'error') script.missingMs ??= clock.now();
    }
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    const { clock, random } = this;
    for (; this.#isRunning; await pause(clock, random.integer(0, PAUSE_MS_MAX))) await work();
  }

  async #list(): Promise<void> {
    const { client, clock, random } = this;
    const filter = pick(random, FILTERS);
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
    const { retried, failed } = await this.client.retry({ machine: 'ticket', idPrefix: 'bulk' }, NO_TIMEOUT);
    this.#counts.bulkRetries += retried + failed;
  }
}
