import { pause } from '../../../../actors/core/world.ts';
import { placeAmong } from '../../../../src/durable/messages/placement.ts';
import { SimulatedTransaction } from '../../../../src/protocols/durable/postgres/simulated-transaction.ts';
import { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { type Deployment, WAIT } from './deployment.ts';
import type { EntryInput } from './job-machines.ts';
import type { Ledger } from './ledger.ts';
import { POLL_MS } from './runs.ts';
import type { Action, JobScript, LoanScript } from './scenarios.ts';

/** Returns ids that are on the first of up to six shards. */
export function idsFor(machine: string, count: number): string[] {
  return Array.from({ length: 8000 }, (_, number) => `${machine}-${number}`)
    .filter((id) => placeAmong([machine, id], 60) === 0)
    .slice(0, count);
}

/** More than a full shard starts together. */
const MAIL_IDS = idsFor('mail', 40);
const LATER_MAIL_IDS = idsFor('mail', 80).slice(MAIL_IDS.length);
/** Machines take turns, so a letter waits only behind other letters. */
const LETTER_IDS = idsFor('letter', MAIL_IDS.length);
const LATER_IDS = [...LATER_MAIL_IDS, ...LETTER_IDS];
/** Repeated starts, which only fill the inbox. */
const UNREAD_MAILS = MAIL_IDS.map((id) => ({ id }));
const BOOKING_ID = idsFor('booking', 1)[0]!;
const ALARM_ID = idsFor('alarm', 1)[0]!;
/** Less than the time for which a backlog waits for memory. */
const OVERTAKING_MS_MAX = 5000;
const LAST_MAILS = [...'abcd'].map((id) => ({ id }));
/** More steps than are stored with a due time. */
const WIDE_STEPS = 18;
const OFFER_MS = 300;
const LOAN_IDS = [...'abcd'].map((name) => `loan-${name}`);

type Perform = (actions: readonly Action[], node?: string) => Promise<void>;

/** Checks the promises about waiting jobs, while the trees of a scenario are in any state. */
export class Jobs {
  readonly #deployment: Deployment;
  readonly #ledger: Ledger;
  readonly #perform: Perform;

  constructor(deployment: Deployment, perform: Perform) {
    this.#deployment = deployment;
    this.#ledger = deployment.ledger;
    this.#perform = perform;
  }

  async run(script: JobScript): Promise<void> {
    await this.#deployment.recovered();
    if (script.kind === 'backlog') await this.#cancelBacklog(script);
    else if (script.kind === 'deadline') await this.#missDeadline(script);
    else await this.#serveLine(script);
    if (script.kind === 'backlog') await this.#haltUnstarted();
    if (Number.isFinite(this.#deployment.doneMs)) await this.#reuseId();
  }

  /** Only node 1 takes these jobs, which are spread over the shards. */
  async lend({ afterMs, actions, node }: LoanScript): Promise<void> {
    const deployment = this.#deployment;
    const ledger = this.#ledger;
    const input = deployment.release === 1 ? {} : { tenant: 'key' };
    await deployment.recovered();
    await this.#system.queue('loans').pause(WAIT);
    for (const id of LOAN_IDS) await this.#enqueue('loan', [{ id, input }]);
    await this.#untilWaiting(LOAN_IDS.length, 'loans');
    await this.#system.queue('loans').resume(WAIT);
    await pause(ledger.clock, afterMs);
    await this.#perform(actions, node);
    await this.#finish('loan');
    const { loanStarts } = ledger;
    const order = [...new Set(loanStarts.map(({ id }) => id))];
    ledger.check(`${order}` === `${LOAN_IDS}`, 'a lent job keeps its place', order);
    ledger.check(
      loanStarts.every((start) => start.node === '1'),
      'a limit of 0 takes no job',
      node,
    );
    for (const { id } of await Array.fromAsync(this.#system.list({ machine: 'loan', status: 'error' }, WAIT)))
      ledger.check(false, 'no fault fails a lent job', id);
    for (const id of Number.isFinite(deployment.doneMs) ? [] : LOAN_IDS) {
      const output = await this.#system.get('loan', id).output(WAIT).catch(String);
      ledger.check(
        output === loanStarts.findLastIndex((start) => start.id === id),
        'a loan has one result',
        `${id}: ${output}`,
      );
    }
    await this.#until('the release of all permits', async () => {
      const { workers } = await this.#system.queue('loans').describe(WAIT);
      return workers!.every(({ running }) => running === 0);
    });
  }

  /** A restore replaces the system. */
  get #system() {
    return this.#deployment.system;
  }

  async #cancelBacklog({ whileWaiting, isHasty }: JobScript): Promise<void> {
    const ledger = this.#ledger;
    const filter = { machine: 'mail' };
    const campaign = await this.#system.start('campaign', {
      ...WAIT,
      id: 'campaign',
      input: MAIL_IDS,
    });
    await campaign.getSnapshot(WAIT);
    if (!isHasty) {
      await this.#perform(whileWaiting);
      await this.#deployment.recovered();
      await pause(ledger.clock, POLL_MS);
      await this.#findBacklog();
      await this.#overtakeBacklog();
    }
    await this.#enqueue('mail', LAST_MAILS);
    const { cancelled } = await this.#system.cancel(filter, WAIT);
    ledger.check(
      cancelled === MAIL_IDS.length + LAST_MAILS.length,
      'a bulk action covers all accepted jobs',
      cancelled,
    );
    await this.#finish('mail');
    if (MAIL_IDS.some((id) => !ledger.jobSteps.has(id))) ledger.tally.add('a backlog larger than memory');
  }

  async #haltUnstarted(): Promise<void> {
    const { haltedJobs, tally, clock } = this.#ledger;
    await this.#system.start('campaign', { ...WAIT, id: 'later', input: LATER_IDS });
    await pause(clock, POLL_MS);
    const ids = [...LATER_MAIL_IDS.slice(-2), LETTER_IDS.at(-1)!];
    for await (const { id, value } of this.#system.list({ status: 'active' }, WAIT))
      if (ids.includes(id) && value === undefined) haltedJobs.add(id);
    if (haltedJobs.size === ids.length) tally.add('jobs that are halted before their start');
    await this.#system.get('mail', ids[0]!).pause(WAIT);
    await this.#system.get('mail', ids[1]!).delete(WAIT);
    for (const machine of ['letter', 'mail']) await this.#system.cancel({ machine }, WAIT);
    await this.#system.resume({ machine: 'mail' }, WAIT);
    await this.#finish('mail');
  }

  async #findBacklog(): Promise<void> {
    const ledger = this.#ledger;
    const { isIncomplete = false } = await this.#system.queue('line').describe(WAIT);
    const { total } = await this.#system.count({ machine: 'mail' }, WAIT);
    const listed = await Array.fromAsync(this.#system.list({ machine: 'mail' }, WAIT));
    const ids = listed.map(({ id }) => id).sort();
    const isComplete = total === MAIL_IDS.length && `${ids}` === `${MAIL_IDS.toSorted()}`;
    ledger.check(isComplete, 'an accepted job can be found', `${total} counted, ${ids.length} listed`);
    if (listed.some(({ value }) => value === undefined))
      ledger.check(isIncomplete, 'a queue admits that it is incomplete', total);
  }

  /** Uses a call, a timer and a second queue, while the backlog cannot finish. All of these are in the shard of the backlog. */
  async #overtakeBacklog(): Promise<void> {
    const ledger = this.#ledger;
    const startMs = ledger.clock.now();
    await this.#enqueue('mail', UNREAD_MAILS);
    await this.#enqueue('booking', [{ id: BOOKING_ID }]);
    await this.#system.start('alarm', { ...WAIT, id: ALARM_ID });
    await this.#until('the work beside a backlog', async () =>
      [BOOKING_ID, ALARM_ID].every((id) => ledger.jobSteps.has(id)),
    );
    const waitedMs = ledger.clock.now() - startMs;
    ledger.check(waitedMs < OVERTAKING_MS_MAX, 'a backlog delays only itself', waitedMs);
    ledger.tally.add('other work beside a backlog');
  }

  async #serveLine({ kind, whileWaiting, whileServed, isHasty }: JobScript): Promise<void> {
    const ledger = this.#ledger;
    const isOneKey = kind === 'one key';
    const inputs = [...'hgfedcba'].map(
      (id, index): EntryInput => ({
        key: isOneKey ? 'key' : id,
        names: Array.from({ length: isOneKey && index === 4 ? WIDE_STEPS : 1 }, (_, part) => `${id}${part}`),
      }),
    );
    const names = inputs.flatMap((input) => input.names);
    await this.#system.queue('line').pause(WAIT);
    for (const [index, input] of inputs.entries()) {
      const isBooking = isOneKey && index % 3 === 0;
      await this.#enqueue(isBooking ? 'booking' : 'entry', [{ id: input.names[0]!, input }]);
    }
    await this.#untilWaiting(names.length);
    await this.#system.get('entry', names[1]!).pause(WAIT);
    await this.#perform(whileWaiting);
    await this.#system.get('entry', names[1]!).resume(WAIT);
    await this.#untilWaiting(names.length);
    // During a move, the other keys continue.
    if (!isOneKey) await this.#deployment.recovered();
    await pause(ledger.clock, POLL_MS);
    await this.#system.queue('line').resume(WAIT);
    await pause(ledger.clock, isHasty ? 10 : 100);
    if (isOneKey) await this.#perform(isHasty ? ['move', ...whileServed] : whileServed);
    await this.#finish('entry');
    ledger.check(`${[...ledger.jobSteps]}` === `${names}`, 'a job keeps its place', [...ledger.jobSteps]);
    ledger.tally.add(isOneKey ? 'a line with one key' : 'a line with a key for each job');
  }

  async #missDeadline({ whileWaiting }: JobScript): Promise<void> {
    await this.#system.queue('line').pause(WAIT);
    await this.#enqueue('offer', [{ id: 'offer', input: OFFER_MS }]);
    const { paused } = await this.#system.pause({ machine: 'offer' }, WAIT);
    await this.#system.queue('line').resume(WAIT);
    await this.#perform(whileWaiting);
    await pause(this.#ledger.clock, OFFER_MS);
    await this.#system.resume({ machine: 'offer' }, WAIT);
    await this.#finish('offer');
    if (paused === 1) this.#ledger.tally.add('a deadline during a pause');
  }

  async #reuseId(): Promise<void> {
    const ledger = this.#ledger;
    await this.#deployment.recovered();
    for (const input of ['first', 'second', 'third']) {
      await this.#enqueue(
        'echo',
        [input, 'repeated'].map((input) => ({ id: 'echo', input })),
        { keepExisting: true },
      );
      const output = await this.#system.get('echo', 'echo').output(WAIT).catch(String);
      ledger.check(output === input, 'an expired id is free', `the ${input} job has the output ${output}`);
      await pause(ledger.clock, this.#deployment.doneMs);
    }
    ledger.check(!ledger.jobSteps.has('repeated'), 'a repeated id starts nothing', 'echo');
    ledger.tally.add('a reused id');
  }

  /** On PostgreSQL, the jobs pass through the inbox. */
  async #enqueue(
    machine: string,
    jobs: readonly { id: string; input?: unknown }[],
    options: { keepExisting?: boolean } = {},
  ): Promise<void> {
    const { world } = this.#deployment;
    const transaction = world instanceof PostgresWorld ? new SimulatedTransaction(world.server) : undefined;
    await this.#system.enqueue(machine, jobs, { ...WAIT, ...options, ...(transaction && { transaction }) });
    transaction?.commit();
    await pause(this.#ledger.clock, 2);
  }

  #untilWaiting(count: number, queue = 'line'): Promise<void> {
    return this.#until(
      `${count} waiting steps`,
      async () => (await this.#system.queue(queue).describe(WAIT)).waiting === count,
    );
  }

  #finish(machine: string): Promise<void> {
    return this.#until(
      `the end of each ${machine}`,
      async () => (await this.#system.count({ machine, status: 'active' }, WAIT)).total === 0,
    );
  }

  async #until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const { clock } = this.#ledger;
    for (const untilMs = clock.now() + WAIT.timeoutMs; clock.now() < untilMs; await pause(clock, POLL_MS))
      if (await holds()) return;
    this.#ledger.check(false, 'jobs make progress', what);
  }
}
