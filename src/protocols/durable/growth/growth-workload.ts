import { pause } from '../../../../actors/core/world.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import type { ActorReference } from '../../../durable/references/actor-reference.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { readReplies } from '../../../durable/shard/responses/stored-replies.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { teller } from '../addressing/addressing-machines.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { callError } from '../recorder/history.ts';
import type { ActorClient } from '../recorder/sender.ts';
import { DocumentOracle } from './document-oracle.ts';
import { DELEGATE, type Document, type Handling } from './growth-machines.ts';

type GrowthClient = Pick<Actors<{ document: Document; teller: typeof teller }>, 'start' | 'get'>;

const DOCUMENTS = 3;
const BURSTS_MAX = 6;
const CALLS_PER_BURST_MAX = 14;
const PAUSE_MS_MAX = 30;
/** At this pace, a commit often happens while a later event is still tentative. */
const RAPID_PAUSE_MS_MAX = 1;
const TIMELINE_MS_MAX = 600;
/** Even with three shards, one receives more starts than a crowded shard accepts in a turn. */
const TELLERS: readonly string[] = Array.from({ length: 54 }, (_, number) => `teller-${number}`);
const FAN_OUTS_MAX = 2;

/** A restore ends the client. */
const ignoreClosed = ignoring('SYNOD_CLOSED');

const ENDED = 'SYNOD_ACTOR_ENDED';
/** The error code with which a request rejects, or else its expected outcome. */
const OUTCOMES: Readonly<Record<Handling, string>> = {
  now: 'its reply',
  later: 'its reply',
  delegated: 'its reply',
  error: 'its error',
  throwing: 'SYNOD_ACTOR_FAILED',
  unhandled: 'SYNOD_UNHANDLED_REQUEST',
  never: ENDED,
};

function asViolation(error: unknown): never {
  throw isSynodError(error) && !(error instanceof Violation)
    ? new Violation('Events are processed exactly once', `a call was rejected: ${error.message}`)
    : error;
}

/**
 * Edits large actors, sends them requests, and has them start many actors. Only one process changes each document, so
 * the order of its calls determines every snapshot.
 */
export class GrowthWorkload extends OptionalWorkload<GrowthClient> {
  readonly #oracles = Array.from(
    { length: DOCUMENTS },
    (_, index) => new DocumentOracle(`document-${index}`),
  );
  /** For each document, the last revision that has been read, and the last that a subscriber has received. */
  readonly #confirmed = new Map<DocumentOracle, number>();
  readonly #published = new Map<DocumentOracle, number>();
  /** The expected log of each teller. */
  readonly #entries: string[] = [];
  readonly #counts: Record<string, number> = {};
  #lastSeed = 0;

  get counts(): Readonly<Record<string, number>> {
    const sum = (name: 'grown' | 'shrunk'): number =>
      this.#oracles.reduce((total, { crossings }) => total + crossings[name], 0);
    return { ...this.#counts, grown: sum('grown'), shrunk: sum('shrunk') };
  }

  /** Resolves when all calls have completed. The processes take turns in editing a document and subscribing to it. */
  async run(processes: readonly ActorClient[]): Promise<void> {
    const clientOf = (index: number) => processes[index % processes.length] as unknown as GrowthClient;
    await this.client.start('teller', { id: DELEGATE, ...NO_TIMEOUT }).catch(ignoreClosed);
    await Promise.all(
      this.#oracles.map((oracle, index) =>
        this.#keepEditing(oracle, clientOf(index + 1), clientOf(index)).catch(ignoreClosed),
      ),
    );
  }

  /** Takes a backup during the edits, restores it, and continues from the restored documents. */
  async runWithRestore(): Promise<void> {
    const { world, clock, random } = this;
    const abandoned = world.violations.watch(this.run([world.owner]));
    await pause(clock, random.integer(0, TIMELINE_MS_MAX));
    const confirmed = new Map(this.#confirmed);
    const backup = await world.backUp();
    await pause(clock, random.integer(0, TIMELINE_MS_MAX / 2));
    await world.restore(backup, () => this.#count('restores'));
    await abandoned;
    this.#confirmed.clear();
    this.#published.clear();
    for (const [oracle, revision] of confirmed) this.#confirmed.set(oracle, revision);
    await this.run([world.owner]);
  }

  /** @throws Violation if an invariant still does not hold after `patienceMs`. */
  check(patienceMs: number): Promise<void> {
    return this.eventually(patienceMs, async () => {
      for (const oracle of this.#oracles) {
        await this.#read(oracle, this.client);
        const published = this.#published.get(oracle);
        if (published !== oracle.revision)
          throw new Violation(
            'Subscribers see every snapshot',
            `the subscriber of ${oracle.id} has revision ${published} instead of ${oracle.revision}`,
          );
      }
      if (this.#entries.length > 0) await Promise.all(TELLERS.map((id) => this.#checkTeller(id)));
      // A backup may hold the requests of a client that no longer exists.
      if (!this.world.settings.restores) this.#checkOpenRequests();
    });
  }

  async #keepEditing(oracle: DocumentOracle, client: GrowthClient, subscriber: GrowthClient): Promise<void> {
    const { random } = this;
    const input = this.#nextSeed();
    const first = this.#confirmed.get(oracle) ?? 0;
    await client.start('document', { id: oracle.id, input, ...NO_TIMEOUT });
    // After a restore, the document may exist already.
    const { context } = await client.get('document', oracle.id).getSnapshot(NO_TIMEOUT);
    oracle.start(input);
    oracle.check('the first snapshot', context, first, input);
    oracle.rewindTo(context);
    if (context.edits > 0) this.#count('restoredDocuments');
    this.#subscribe(oracle, subscriber);
    for (let left = BURSTS_MAX; left > 0; left--) {
      const isDeleted = random.next() < 0.25;
      await this.#burst(oracle, client, isDeleted);
      await this.#read(oracle, client);
      if (isDeleted) this.#subscribe(oracle, subscriber);
      await pause(this.clock, random.integer(0, 8 * PAUSE_MS_MAX));
    }
  }

  /**
   * Makes calls without waiting for their results, so that later transitions replace the records that replies
   * refer to.
   */
  async #burst(oracle: DocumentOracle, client: GrowthClient, isDeleted: boolean): Promise<void> {
    const { random, world } = this;
    const document = client.get('document', oracle.id);
    const calls: Promise<unknown>[] = [];
    const add = (call: Promise<unknown>): void => {
      calls.push(world.violations.watch(call.catch(ignoreClosed).catch(asViolation)));
    };
    const pauseMsMax = random.next() < 0.6 ? RAPID_PAUSE_MS_MAX : PAUSE_MS_MAX / 2;
    for (let left = random.integer(1, CALLS_PER_BURST_MAX); left > 0; left--) {
      add(this.#call(oracle, document, isDeleted));
      if (random.next() < 0.8) await pause(this.clock, random.next() * pauseMsMax);
    }
    if (isDeleted) {
      const input = this.#nextSeed();
      oracle.start(input);
      add(document.delete(NO_TIMEOUT));
      add(client.start('document', { id: oracle.id, input, ...NO_TIMEOUT }));
      this.#count('deletedDocuments');
    }
    await Promise.all(calls);
  }

  /** @param isDeleted Whether a deletion follows. It would discard the events of an actor that waits for its restart. */
  async #call(oracle: DocumentOracle, document: ActorReference<Document>, isDeleted: boolean): Promise<void> {
    const choice = this.random.next();
    const seed = this.#nextSeed();
    if (choice < 0.25) return this.#request(document, `request-${seed}`, isDeleted);
    if (choice < 0.3 && !isDeleted) {
      this.#count('abandonedEdits');
      await document.ask({ type: 'editAndThrow', seed }, NO_TIMEOUT).catch(ignoring('SYNOD_ACTOR_FAILED'));
    } else if (choice < 0.45 && this.#mayFanOut(oracle)) {
      const entries = [`${seed}a`, `${seed}b`];
      this.#entries.push(...entries);
      this.#count('fanOuts');
      await document.send({ type: 'fanOut', tellers: TELLERS, entries }, NO_TIMEOUT);
    } else {
      oracle.edit(seed);
      this.#count('edits');
      if (choice < 0.55) return document.send({ type: 'edit', seed }, NO_TIMEOUT);
      const { context } = await document.ask({ type: 'edit', seed }, NO_TIMEOUT);
      oracle.check('the reply to an edit', context, seed);
    }
  }

  async #request(document: ActorReference<Document>, id: string, isDeleted: boolean): Promise<void> {
    const excluded = isDeleted ? 'throwing' : 'never';
    const handlings = (Object.keys(OUTCOMES) as Handling[]).filter((name) => name !== excluded);
    const handling = pick(this.random, handlings);
    const replyAfterMs = this.random.integer(0, 4) * PAUSE_MS_MAX;
    const outcome = await document.request({ type: 'request', id, handling, replyAfterMs }, NO_TIMEOUT).then(
      (value) => (value === id ? 'its reply' : `the reply ${value}`),
      (error: unknown) => {
        const { code, message } = callError(error);
        if (code === 'SYNOD_CLOSED') throw error;
        return code ?? (message === id ? 'its error' : message);
      },
    );
    const mayEnd = isDeleted && (handling === 'later' || handling === 'delegated');
    if (outcome === OUTCOMES[handling]) this.#count(`${handling}Requests`);
    else if (!(mayEnd && outcome === ENDED))
      throw new Violation(
        'A request gets its own reply',
        `${id} (${handling}) has received ${outcome} instead of ${OUTCOMES[handling]}`,
      );
  }

  /** Only the events of one sender have an order, and only a shard that is short of memory postpones them. */
  #mayFanOut(oracle: DocumentOracle): boolean {
    const { inMemoryMax, restores } = this.world.settings;
    const isCrowded = inMemoryMax < TELLERS.length;
    return oracle === this.#oracles[0] && isCrowded && !restores && this.#entries.length < 2 * FAN_OUTS_MAX;
  }

  #subscribe(oracle: DocumentOracle, client: GrowthClient): void {
    const { violations } = this.world;
    let last = oracle.revision;
    client.get('document', oracle.id).subscribe({
      next: ({ context }) => {
        violations.runCheck(() => oracle.check('a published snapshot', context, last, oracle.revision));
        last = context.revision;
        this.#published.set(oracle, Math.max(last, this.#published.get(oracle) ?? 0));
        this.#count('publishedSnapshots');
      },
      // A subscription that arrives between a deletion and the next start finds no actor.
      error: (error) => violations.runCheck(() => ignoring('SYNOD_NO_SUCH_ACTOR', 'SYNOD_CLOSED')(error)),
    });
  }

  async #read(oracle: DocumentOracle, client: GrowthClient): Promise<void> {
    const { context } = await client.get('document', oracle.id).getSnapshot(NO_TIMEOUT);
    oracle.check('a snapshot', context, oracle.revision);
    this.#confirmed.set(oracle, context.revision);
  }

  async #checkTeller(id: string): Promise<void> {
    const teller = this.client.get('teller', id);
    const snapshot = await teller.getSnapshot(NO_TIMEOUT).catch(ignoring('SYNOD_NO_SUCH_ACTOR'));
    const log = snapshot?.context.log;
    if (log?.join() !== this.#entries.join())
      throw new Violation(
        'A fan-out reaches every actor',
        `${id} has processed ${log} instead of ${this.#entries}`,
      );
  }

  #checkOpenRequests(): void {
    for (const { journal } of this.world.storedOn())
      for (const { responder } of readReplies(journal))
        if (responder !== undefined)
          throw new Violation(
            'Settled requests leave nothing',
            `a stored request still waits for ${responder.join('/')}`,
          );
  }

  /** Seeds increase, and differ between runs. */
  #nextSeed(): number {
    this.#lastSeed += this.random.integer(1, 100_000);
    return this.#lastSeed;
  }

  #count(situation: string): void {
    this.#counts[situation] = (this.#counts[situation] ?? 0) + 1;
  }
}
