import { cpSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { codeOf, rejectionOf } from '../../errors.ts';
import { PATIENT } from '../../timeouts.ts';
import { until } from '../../until.ts';
import {
  Harness,
  type HarnessOptions,
  linesOf,
  MACHINES,
  type Machines,
  MODES,
  type Mode,
  release,
  temporaryPaths,
} from './harness.ts';

const STORED_MODES = ['durable', 'replicated'] as const;
/** A thread count that differs from the default on this host. */
const THREADS = availableParallelism() === 3 ? 3 : 2;

/** Opens a system with a single node, which is enough here and elects itself immediately. */
const open = (mode: Mode, dataDir: string, options?: HarnessOptions) =>
  Harness.open(mode, dataDir, { nodes: 1, hasElections: true, ...options });

describe('opening an actor folder', () => {
  const newPath = temporaryPaths();
  const IDS = ['a', 'b', 'c', 'd', 'e', 'f'];
  let original = '';

  before(async () => {
    original = newPath();
    await using harness = await open('durable', original, { threads: THREADS });
    for (const id of IDS)
      await (await harness.system.start('ledger', { id })).send({ type: 'add', value: id });
  });

  function copyOfFolder(): string {
    const dataDir = newPath();
    cpSync(original, dataDir, { recursive: true });
    return dataDir;
  }

  it('defaults to the number of threads that the data folder was created with', async () => {
    await using system = await createActorSystem<Machines>({ machines: MACHINES, dataDir: copyOfFolder() });
    expect((await system.status()).threads).to.have.length(THREADS);
    const snapshots = await Promise.all(IDS.map((id) => system.get('ledger', id).getSnapshot(PATIENT)));
    expect(snapshots.flatMap(({ context }) => context.entries)).to.deep.equal(IDS);
  });

  const damages: Record<string, (dataDir: string) => void> = {
    'the journal of a thread is overwritten': (dataDir) => {
      const file = join(dataDir, '1', 'journal', 'data.mdb');
      writeFileSync(file, Buffer.alloc(statSync(file).size, 'damage'));
    },
    'the folder of a thread is missing': (dataDir) => rmSync(join(dataDir, '1'), { recursive: true }),
  };

  for (const [title, damage] of Object.entries(damages))
    it(`rejects with an error that names the folder when ${title}`, async () => {
      const dataDir = copyOfFolder();
      damage(dataDir);
      const opening = open('durable', dataDir, { threads: THREADS });
      const error = await rejectionOf(opening.then((harness) => harness[Symbol.asyncDispose]()));
      expect(error.code).to.match(/^SYNOD_CORRUPT_/);
      expect(error.message).to.include(dataDir);
    });

  for (const mode of STORED_MODES)
    it(`resumes 700 busy actors of 100 kB each: ${mode}`, async () => {
      const [dataDir, file] = [newPath(), newPath()];
      {
        await using harness = await open(mode, dataDir);
        for (let first = 0; first < 700; first += 50) {
          const uploads = Array.from({ length: 50 }, async (_, offset) => {
            const options = { id: String(first + offset), input: { file, bytes: 100_000 }, ...PATIENT };
            await (await harness.system.start('upload', options)).getSnapshot(PATIENT);
          });
          await Promise.all(uploads);
        }
      }
      release(file);
      await using harness = await open(mode, dataDir);
      await until(() => linesOf(file).length >= 700);
      expect((await harness.system.get('upload', '699').getSnapshot(PATIENT)).value).to.equal('sent');
      expect(harness.endedNodes).to.deep.equal([]);
    });

  for (const mode of STORED_MODES)
    it(`reports undelivered failures and dead letters once after reopening: ${mode}`, async () => {
      const [dataDir, file] = [newPath(), newPath()];
      const reportsOf = (harness: Harness) => [harness.failuresOf('a').length, harness.deadLettersOf('a')];
      /** Waits until all earlier reports have arrived, by causing a new report and waiting for it. */
      const awaitReports = async (harness: Harness, id: string) => {
        const sender = await harness.system.start('ledger', { id: 'sender', ...PATIENT });
        await sender.send({
          type: 'forward',
          to: harness.system.get('ledger', id),
          event: { type: 'marker' },
        });
        await until(() => harness.deadLettersOf(id).length > 0);
        await sender.ask({ type: 'add', value: id });
      };
      {
        await using harness = await open(mode, dataDir);
        const ledger = await harness.system.start('ledger', { id: 'a' });
        await harness.nodes.disconnect(0, 'clients', { oneWay: true });
        ledger.send({ type: 'misbehave', how: 'throw', file }).catch(() => {});
        await until(() => linesOf(file).length > 0);
        expect(reportsOf(harness)).to.deep.equal([0, []]);
      }
      {
        await using harness = await open(mode, dataDir);
        await until(() => harness.failuresOf('a').length > 0);
        await awaitReports(harness, 'first marker');
        expect(reportsOf(harness)).to.deep.equal([1, ['misbehave: threw']]);
      }
      await using harness = await open(mode, dataDir);
      await awaitReports(harness, 'second marker');
      expect(reportsOf(harness)).to.deep.equal([0, []]);
    });
});

describe('closing an actor system', () => {
  const newPath = temporaryPaths();

  for (const mode of MODES)
    describe(mode, () => {
      const seen: string[] = [];
      let dataDir = '';
      let file = '';
      let closed: Harness;
      let waiters: Promise<unknown[]>;

      before(async () => {
        [dataDir, file] = [newPath(), newPath()];
        // The promise ends only when it is aborted, after half of this time. The cleanups have the other half.
        await using harness = await open(mode, dataDir, { closeGraceMs: 8000 });
        closed = harness;
        const tenant = await harness.system.start('tenant', { id: 'a', input: { file } });
        tenant.subscribe({ error: () => seen.push('error'), complete: () => seen.push('complete') });
        waiters = Promise.all([tenant.waitFor(() => false, PATIENT), tenant.output(PATIENT)].map(codeOf));
        await tenant.getSnapshot();
        await until(() => linesOf(file).length === 2);
      });

      it('aborts promises, runs the cleanups of callbacks, and waits for their asynchronous work', () => {
        expect(linesOf(file).slice(2)).to.have.members(['aborted', 'unlocking', 'unlocked']);
      });

      it('rejects waitFor and output with SYNOD_CLOSED, and completes subscribers', async () => {
        expect(await waiters).to.deep.equal(['SYNOD_CLOSED', 'SYNOD_CLOSED']);
        expect(seen).to.deep.equal(['complete']);
      });

      it('does not report work that was aborted by closing as a failure or a warning', () => {
        expect([closed.failuresOf('a'), closed.warnings]).to.deep.equal([[], []]);
      });

      if (mode !== 'in-memory')
        it('resumes aborted work at the next start with the same idempotency key', async () => {
          release(file);
          await using harness = await open(mode, dataDir);
          const { value } = await harness.system
            .get('tenant', 'a')
            .waitFor((s) => s.status === 'done', PATIENT);
          expect(value).to.equal('done');
          const [first, ...later] = linesOf(file).filter((line) => line.startsWith('key '));
          expect(later).to.deep.equal([first]);
          expect(linesOf(file).filter((line) => line === 'locked')).to.have.length(2);
          expect(harness.failuresOf('a')).to.deep.equal([]);
        });
    });

  it('stops waiting for a cleanup after closeGraceMs', async () => {
    const file = newPath();
    const harness = await open('durable', newPath(), { closeGraceMs: 1000 });
    await (await harness.system.start('tenant', { id: 'a', input: { file, isStuck: true } })).getSnapshot();
    const startMs = performance.now();
    await harness[Symbol.asyncDispose]();
    expect(performance.now() - startMs).to.be.within(950, PATIENT.timeoutMs);
    expect(linesOf(file)).to.include('unlocking').and.not.include('unlocked');
  });

  it('closes while an action blocks its thread, and processes the event at the next start', async () => {
    const [dataDir, file] = [newPath(), newPath()];
    {
      await using harness = await open('durable', dataDir, { closeGraceMs: 50 });
      await (await harness.system.start('ledger', { id: 'a' })).send({
        type: 'misbehave',
        how: 'block',
        file,
      });
      await until(() => linesOf(file).length > 0);
    }
    release(file);
    await using harness = await open('durable', dataDir);
    expect((await harness.system.get('ledger', 'a').getSnapshot(PATIENT)).context.entries).to.deep.equal([
      'block',
    ]);
  });
});

describe('the restart count of a supervised actor on threads', () => {
  const newPath = temporaryPaths();
  const options = { supervision: { restartsMax: 1, backOffMs: 1 } };

  /** Makes the actor throw, and returns whether it restarted. */
  async function survivesThrow(harness: Harness): Promise<boolean> {
    const ledger = await harness.system.start('ledger', { id: 'a', ...PATIENT });
    await ledger.send({ type: 'throwValue', value: 'no' }, PATIENT);
    const [outcome] = await Promise.allSettled([ledger.ask({ type: 'add', value: 1 }, PATIENT)]);
    return outcome.status === 'fulfilled';
  }

  it('resets the restart count 10 s after the last restart, in every mode', async () => {
    const outcomes = MODES.map(async (mode) => {
      await using harness = await open(mode, newPath(), options);
      const first = await survivesThrow(harness);
      await sleep(10_100);
      return [first, await survivesThrow(harness)];
    });
    expect(await Promise.all(outcomes)).to.deep.equal(MODES.map(() => [true, true]));
  });

  it('keeps the restart count when the system is closed and reopened', async () => {
    let survives: boolean;
    let restartMs: number;
    // An attempt that takes over ten seconds proves nothing, because the count is then rightly reset.
    do {
      const dataDir = newPath();
      {
        await using harness = await open('durable', dataDir, options);
        restartMs = performance.now();
        expect(await survivesThrow(harness)).to.equal(true);
      }
      await using harness = await open('durable', dataDir, options);
      survives = await survivesThrow(harness);
    } while (survives && performance.now() - restartMs > 10_000);
    expect(survives).to.equal(false);
  });
});
