import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { AnyActorRef } from 'xstate';
import { type Deferred, deferred } from '../../../../actors/platform/worker-threads.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { parentOf } from '../../../../actors/xstate/actors.ts';
import { createActor, fromPromise, toPromise } from '../../../../actors/xstate/library.ts';
import type { Runtime } from './runtime.ts';
import { blocker, cart, counter, workflow } from './workload-machines.ts';

const PACKAGE = 'better-sqlite3';
/** A caller on the same thread reads the count from the context, and needs no reply. */
const COUNTERS = { counter, cart, replyingCart: cart, blocker };

/** The part of a better-sqlite3 database that the baseline uses. */
interface Database {
  exec(sql: string): unknown;
  prepare(sql: string): { run(...values: string[]): unknown };
  close(): unknown;
}

/**
 * Opens the baseline: plain XState actors in this thread, with their snapshots in SQLite. better-sqlite3 is a
 * native module and not a dependency, so it is resolved from this package, and then from `workingDir`.
 * @returns The baseline, or a hint on how to install it.
 */
export function openSqliteBaseline(file: string, workingDir: string): Runtime | string {
  for (const parent of [import.meta.url, join(workingDir, 'package.json')]) {
    const require = createRequire(parent);
    try {
      require.resolve(PACKAGE);
    } catch {
      continue;
    }
    let database: Database;
    try {
      // The constructor loads the native code, which may be missing or built for another version of Node.js.
      database = new (require(PACKAGE))(file);
    } catch (error) {
      const [reason] = (isError(error) ? error.message : String(error)).split('\n');
      return `The XState + SQLite baseline was skipped. Run \`npm rebuild ${PACKAGE}\`, which failed to load: ${reason}`;
    }
    return baselineOn(new SnapshotTable(database));
  }
  return `To compare with XState + SQLite, run \`npm install --no-save ${PACKAGE}\` in this folder.`;
}

function baselineOn(table: SnapshotTable): Runtime {
  // As in a durable actor, a step starts only when the state that invokes it is on disk.
  const step = fromPromise<number, number>(async ({ input, self }) => {
    await table.save(parentOf(self)!);
    return input + 1;
  });
  const savingWorkflow = workflow.provide({ actors: { step } });
  return {
    async startCounter(machine, id) {
      const actor = createActor(COUNTERS[machine as 'counter'], { id: `${machine}/${id}` }).start();
      await table.save(actor);
      return async () => {
        actor.send({ type: 'increment' });
        const { context } = actor.getSnapshot();
        await table.save(actor);
        return context.count;
      };
    },
    async runWorkflow(id, input) {
      const actor = createActor(savingWorkflow, { id: `workflow/${id}`, input });
      const output = await toPromise(actor.start());
      await table.save(actor);
      return output;
    },
    flushes: async () => table.commits,
    [Symbol.asyncDispose]: async () => table.close(),
  };
}

/** Stores snapshots with group commit: all saves of one iteration of the event loop share a transaction. */
class SnapshotTable {
  commits = 0;
  readonly #database: Database;
  readonly #statements: Readonly<Record<'begin' | 'put' | 'commit', ReturnType<Database['prepare']>>>;
  #group: { readonly actors: Set<AnyActorRef>; readonly committed: Deferred<void> } | undefined;

  constructor(database: Database) {
    this.#database = database;
    // In WAL mode, only FULL flushes at every commit.
    database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
    database.exec('CREATE TABLE snapshots (actor TEXT PRIMARY KEY, json TEXT NOT NULL)');
    this.#statements = {
      begin: database.prepare('BEGIN'),
      // Unlike REPLACE, an upsert does not rewrite the index.
      put: database.prepare(
        'INSERT INTO snapshots VALUES (?, ?) ON CONFLICT DO UPDATE SET json = excluded.json',
      ),
      commit: database.prepare('COMMIT'),
    };
  }

  /** Resolves when the actor's current snapshot, or a later one, is on disk. */
  save(actor: AnyActorRef): Promise<void> {
    if (this.#group === undefined) {
      this.#group = { actors: new Set(), committed: deferred() };
      setImmediate(() => this.#commit());
    }
    this.#group.actors.add(actor);
    return this.#group.committed.promise;
  }

  close(): void {
    this.#database.close();
  }

  #commit(): void {
    const { actors, committed } = this.#group!;
    const { begin, put, commit } = this.#statements;
    this.#group = undefined;
    try {
      begin.run();
      for (const actor of actors) put.run(actor.id, JSON.stringify(actor.getPersistedSnapshot()));
      commit.run();
      this.commits += 1;
      committed.resolve();
    } catch (error) {
      committed.reject(error);
    }
  }
}
