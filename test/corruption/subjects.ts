import { createHash } from 'node:crypto';
import { createActorSystem } from 'synod';
import { checkFolder } from '../../actors/hosts/check-folder.ts';
import { verifyEnvironment } from '../../actors/storage/integrity/verify-environment.ts';
import type { JournalWrite } from '../../actors/storage/journal.ts';
import { Database } from '../../actors/storage/lmdb/lmdb.ts';
import { LmdbView } from '../../actors/storage/lmdb/lmdb-view.ts';
import { packTransaction } from '../../actors/storage/lmdb/packed-transaction.ts';
import { TransactionWriter } from '../../actors/storage/lmdb/transaction-writer.ts';
import { HEAVY_WRITES } from '../../actors/storage/tables/table-stack.ts';
import { CorruptJournalError } from '../../actors/support/errors.ts';
import { throughLog } from '../actors/storage/wal/log-entries.ts';
import { moduleBeside } from '../files.ts';

type Machines = typeof import('./machines.ts');

/** A system under test that stores data in a folder. */
export interface Subject {
  /** Writes one round of data, calls `beforeClose` when all of it is acknowledged, and closes the folder. */
  write(folder: string, round: number, beforeClose: () => void): Promise<void>;
  /** Opens the folder, writes a little more, and returns a fingerprint of all data. `notice` receives warnings and errors of nodes. */
  read(folder: string, notice: (error: unknown) => void): Promise<string>;
}

const fingerprintOf = (data: unknown): string =>
  createHash('sha256').update(JSON.stringify(data)).digest('hex');

/** Returns a standalone journal or store, which opens fast enough to test every 512-byte sector. */
function environment(kind: 'journal' | 'store'): Subject {
  const settings = {
    journalBytesMax: 2 ** 30,
    collectMs: kind === 'journal' ? 0 : 1,
  };

  async function commit(
    folder: string,
    transactions: JournalWrite[][],
    beforeClose = () => {},
  ): Promise<void> {
    const writer = await TransactionWriter.open(folder, 'sweep', settings);
    const write =
      kind === 'journal'
        ? throughLog(writer)
        : (writes: JournalWrite[]) => writer.write(packTransaction(writes));
    try {
      for (const writes of transactions) {
        await new Promise((durable, failed) => {
          writer.attach({ durable, failed });
          write(writes);
        });
      }
      beforeClose();
    } finally {
      await writer.close();
    }
  }

  const someWrites = (round: number, step: number): JournalWrite[] =>
    Array.from({ length: 20 }, (_, index) => ({
      key: ['k', (index * 7 + step * 31) % 150],
      value: index === 3 ? undefined : Buffer.alloc(index + step === 0 ? 6000 : 60, `${round} ${step} `),
    }));

  return {
    write(folder, round, beforeClose) {
      const transactions = Array.from({ length: 8 }, (_, step) => someWrites(round, step));
      const heavy = Array.from({ length: HEAVY_WRITES }, (_, id) => ({
        key: ['t', id % 1000],
        value: Buffer.of(id),
      }));
      return commit(
        folder,
        kind === 'store' && round > 0 ? [...transactions, heavy] : transactions,
        beforeClose,
      );
    },
    async read(folder) {
      if (!(await verifyEnvironment(folder))) throw new CorruptJournalError(folder, 'its files are missing');
      await commit(folder, [someWrites(9, 0), someWrites(9, 1)]);
      const db = new Database(folder, { readOnly: true });
      try {
        using view = new LmdbView(folder, db, () => {});
        view.refresh();
        return fingerprintOf([...view.range([])].map(([key, value]) => [key, value, view.get(key)]));
      } finally {
        await db.close();
      }
    },
  };
}

function actors(isReplicated: boolean): Subject {
  const ids = Array.from({ length: 12 }, (_, id) => `${id}`);

  function start(dataDir: string, notice: (error: unknown) => void) {
    const options = {
      machines: moduleBeside('./machines', import.meta.url),
      dataDir,
      threads: 1,
      onWarning: notice,
      onNodeEnded: (_: number, error: unknown) => notice(error),
    };
    return isReplicated
      ? createActorSystem<Machines>({ ...options, replicate: { protocol: 'raft', nodes: 3 } })
      : createActorSystem<Machines>(options);
  }

  return {
    async write(folder, round, beforeClose) {
      await using system = await start(folder, () => {});
      for (const id of ids) {
        const actor = await system.start('notebook', { id });
        await actor.send({ type: 'note', text: `${round} of ${id} `.repeat(id === '0' ? 700 : 20) });
      }
      // The first notebook is large, so these notes are patches. A kill leaves a reply that refers to the last one.
      for (const text of ['a', 'b', 'c']) await system.get('notebook', '0').ask({ type: 'note', text });
      if ('cluster' in system) await system.cluster.settled();
      beforeClose();
    },
    async read(folder, notice) {
      const checked = await checkFolder(folder).catch((error: unknown) => [{ error }]);
      const isCheckClean = checked.every(({ error }) => error === undefined);
      const ensureChecked = (error: unknown): void => {
        if (isCheckClean && /Corrupt|SetAside/.test(String(error)))
          notice(new Error(`check missed ${error}`));
      };
      try {
        await using system = await start(folder, (error) => {
          notice(error);
          ensureChecked(error);
        });
        // Make the damaged node the leader, so that it responds from its own files.
        if ('cluster' in system) {
          await system.cluster.settled();
          await system.cluster.transferLeadership(0);
        }
        for (const id of ['0', '1']) await system.get('notebook', id).send({ type: 'note', text: 'last' });
        const snapshots = await Promise.all(ids.map((id) => system.get('notebook', id).getSnapshot()));
        return fingerprintOf(snapshots.map(({ context }) => context));
      } catch (error) {
        ensureChecked(error);
        throw error;
      }
    },
  };
}

export const SUBJECTS = {
  journal: environment('journal'),
  store: environment('store'),
  'single-node actors': actors(false),
  'replicated actors': actors(true),
} as const;

export type SubjectName = keyof typeof SUBJECTS;
