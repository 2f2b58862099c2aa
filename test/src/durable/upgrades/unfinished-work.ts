/* Work that one release leaves unfinished when it is killed, and that another one must finish. */
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { until } from '../../../until.ts';
import type { ReleaseProcess } from './releases.ts';

const END = { type: 'end' };
const NUMBERS = [1, 2, 3];

interface Work {
  /** The process has the variable `BROKEN`. */
  begin(worker: ReleaseProcess): Promise<void>;
  /** @param keys The file that both processes have in the variable `KEYS`. */
  finish(worker: ReleaseProcess, keys: string): Promise<void>;
}

function eventsAndTimers(receiver: string, sleeper: string): Work {
  return {
    async begin(worker) {
      for (const machine of [sleeper, receiver]) await worker.call('start', machine, 'a');
      for (const number of NUMBERS) await worker.call('send', receiver, 'a', { type: 'add', number });
    },
    async finish(worker) {
      for (const machine of [sleeper, receiver]) await worker.call('send', machine, 'a', END);
      expect(await worker.call('output', receiver, 'a')).to.deep.equal(NUMBERS);
      expect(await worker.call('output', sleeper, 'a')).to.equal('approved');
    },
  };
}

const statecharts = eventsAndTimers('ledger', 'order');
const functions = eventsAndTimers('collector', 'approval');

const pausedMailbox: Work = {
  async begin(worker) {
    await worker.call('start', 'ledger', 'paused');
    await worker.call('control', 'pause', 'ledger', 'paused');
    await worker.call('sendOnce', 'paused', { type: 'add', number: 1 }, 'key');
  },
  async finish(worker) {
    expect(await worker.call('describe', 'ledger', 'paused')).to.include({ isPaused: true });
    await worker.call('sendOnce', 'paused', { type: 'add', number: 1 }, 'key');
    await worker.call('control', 'resume', 'ledger', 'paused');
    await worker.call('send', 'ledger', 'paused', END);
    expect(await worker.call('output', 'ledger', 'paused')).to.deep.equal([1]);
  },
};

const stepsInEveryState: Work = {
  async begin(worker) {
    const has = (id: string, text: string) =>
      until(async () => JSON.stringify(await worker.call('describe', 'everything', id)).includes(text));
    for (const id of ['waiting', 'cancelled', 'failed']) await worker.call('start', 'everything', id);
    for (const id of ['waiting', 'cancelled']) await has(id, '"name":"end"');
    await worker.call('cancel', 'everything', 'cancelled');
    await has('cancelled', '"outcome"');
    await has('failed', '"failedEvent"');
  },
  async finish(worker, keys) {
    await worker.call('retry', 'fragile', 'failed');
    await worker.call('retry', 'everything', 'failed');
    for (const id of ['waiting', 'failed']) {
      for (const machine of ['approval', 'everything']) await worker.call('send', machine, id, END);
      expect(await worker.call('output', 'everything', id)).to.equal('done');
    }
    expect(await worker.call('output', 'everything', 'cancelled')).to.equal('cleaned up');
    const attempts = readFileSync(keys, 'utf8').trim().split('\n');
    const steps = attempts.map((line) => line.split(' ')[0]!);
    expect(new Set(attempts).size, 'keys').to.equal(new Set(steps).size);
    // The earlier release has recorded the first key of each of these steps, so the check above compares the releases.
    for (const step of ['waiting/running', 'waiting/backingOff', 'failed/running', 'fragile'])
      expect(
        steps.filter((other) => other === step),
        step,
      ).to.have.length.above(1);
    // A key of a release before 0.6.0 ends with the incarnation. The steps that have started since must keep the form of the first.
    const form = attempts[0]!.includes('/#0@') ? /\/#0@[^/]+\/[\da-f]{16}$/ : /\/step#\d+@[^/]+$/;
    for (const attempt of attempts) expect(attempt).to.match(form);
    const once = steps.filter((step) => /done|handled|cancelled.(running|queued)/.test(step));
    expect(once)
      .to.have.length(7)
      .and.to.deep.equal([...new Set(once)]);
  },
};

const pausedQueue: Work = {
  async begin(worker) {
    await worker.call('queue', 'pause');
    await worker.call('enqueue', 'plainJob', 'a');
  },
  async finish(worker) {
    expect(await worker.call('queue', 'describe')).to.include({ isPaused: true, waiting: 1 });
    await worker.call('queue', 'resume');
    expect(await worker.call('output', 'plainJob', 'a')).to.equal('served');
  },
};

const schedule: Work = {
  async begin(worker) {
    await worker.call('setSchedule', 's', { overlaps: true });
  },
  async finish(worker) {
    expect(await worker.call('describeSchedule')).to.include({ cron: '0 0 1 1 *', overlaps: true });
    await worker.call('updateSchedule', { cron: '0 0 2 1 *' });
    expect(await worker.call('describeSchedule')).to.include({ cron: '0 0 2 1 *', overlaps: true });
  },
};

/** The earlier release has stored no seed. */
const timesAndRandomValues: Work = {
  async begin(worker) {
    await worker.call('start', 'numbered', 'a');
    await until(async () => (await worker.call('state', 'numbered', 'a')) === 'end');
  },
  async finish(worker, keys) {
    await worker.call('send', 'numbered', 'a', END);
    await until(async () =>
      JSON.stringify(await worker.call('describe', 'numbered', 'a')).includes('"number":2'),
    );
    await worker.call('reopen');
    await worker.call('send', 'numbered', 'a', END);
    expect(await worker.call('output', 'numbered', 'a')).to.equal(true);
    expect(readFileSync(keys, 'utf8').match(/^numbered\/\w+/gm)).to.deep.equal([
      'numbered/first',
      'numbered/second',
    ]);
  },
};

/** In the order in which the releases have added these features. */
export const ALL_WORK: readonly Work[] = [
  statecharts,
  functions,
  pausedMailbox,
  stepsInEveryState,
  pausedQueue,
  schedule,
  timesAndRandomValues,
];

const STORAGES = ['folder', 'raft', 'postgres'] as const;
export type Storage = (typeof STORAGES)[number] | 'paxos';

interface StoredRelease {
  readonly commit: string;
  readonly work: readonly Work[];
  readonly storages: readonly Storage[];
  /** The storages of which the data also has a backup. */
  readonly backups?: readonly Storage[];
}

/** `legacy-data.slow.test.ts` has the data of `e9c92ca`, and `released-data.slow.test.ts` that of `bbbca7f`. */
export const RELEASES: readonly StoredRelease[] = [
  { commit: 'af85779', work: ALL_WORK.slice(0, 1), storages: ['folder', 'raft'] },
  { commit: '23aa630a', work: ALL_WORK.slice(0, 1), storages: STORAGES },
  { commit: '0275c026', work: ALL_WORK.slice(0, 3), storages: STORAGES },
  { commit: '33d0a70e', work: ALL_WORK.slice(0, 4), storages: STORAGES },
  { commit: 'dd82d683', work: ALL_WORK.slice(0, 5), storages: STORAGES },
  { commit: '3e78fdb7', work: ALL_WORK.slice(0, 5), storages: STORAGES },
  { commit: '1b2fed2e', work: ALL_WORK.slice(0, 6), storages: [...STORAGES, 'paxos'], backups: STORAGES },
  { commit: '9385714e', work: ALL_WORK, storages: STORAGES, backups: ['folder'] },
];

/** Returns the options of a system whose data is in `dataDir`, or in the database. */
export function optionsFor(storage: Storage, dataDir: string, connectionString: string): object {
  if (storage === 'postgres')
    return { threads: 1, postgres: { connectionString, shards: 2, leaseMs: 60_000 } };
  return { threads: 1, dataDir, ...(storage !== 'folder' && { replicate: { protocol: storage, nodes: 3 } }) };
}
