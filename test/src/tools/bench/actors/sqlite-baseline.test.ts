import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Runtime } from '../../../../../src/tools/bench/actors/runtime.ts';
import { openSqliteBaseline } from '../../../../../src/tools/bench/actors/sqlite-baseline.ts';
import { WORKLOADS } from '../../../../../src/tools/bench/actors/workloads.ts';
import { needs } from '../../../../requirements.ts';

/** Replaces better-sqlite3, and records the rows of each committed transaction. */
const FAKE = `
module.exports = class Database {
  static executed = [];
  static commits = [];
  static failure;
  exec(sql) { Database.executed.push(sql); }
  prepare(sql) {
    return { run: (actor, json) => {
      if (sql === 'BEGIN') this.rows = {};
      else if (sql !== 'COMMIT') this.rows[actor] = JSON.parse(json);
      else if (Database.failure) throw Database.failure;
      else Database.commits.push(this.rows);
    } };
  }
  close() {}
};`;

interface Fake {
  readonly executed: string[];
  readonly commits: Record<string, { value: unknown; context: { count: number } }>[];
  failure?: Error;
}

describe('the XState + SQLite baseline', () => {
  let folder: string;
  before(function () {
    try {
      createRequire(import.meta.url).resolve('better-sqlite3');
    } catch {
      return;
    }
    // The real module would take precedence over the fake.
    needs(this, 'a checkout without better-sqlite3', false);
  });
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const open = () => openSqliteBaseline(join(folder, 'baseline.sqlite'), folder);

  function install(source: string): string {
    const module = join(folder, 'node_modules', 'better-sqlite3');
    mkdirSync(module, { recursive: true });
    writeFileSync(join(module, 'index.js'), source);
    return module;
  }

  function openWithFake(): [Runtime, Fake] {
    const fake: Fake = createRequire(import.meta.url)(install(FAKE));
    return [open() as Runtime, fake];
  }

  it('explains how to install better-sqlite3 if it is missing', () => {
    expect(open()).to.include('npm install --no-save better-sqlite3');
  });

  it('reports in one line why better-sqlite3 failed to load', () => {
    install(`module.exports = function () { throw new Error('no bindings\\nin these places'); };`);
    expect(open()).to.match(/npm rebuild better-sqlite3.*: no bindings$/);
  });

  it('commits concurrent events in one flushed transaction before it responds', async () => {
    const [baseline, { executed, commits }] = openWithFake();
    const a = await baseline.startCounter('counter', 'a');
    const b = await baseline.startCounter('counter', 'b');
    expect(await Promise.all([a(), b(), a()])).to.deep.equal([1, 1, 2]);
    expect(executed.join()).to.include('synchronous = FULL');
    expect([commits.length, await baseline.flushes()]).to.deep.equal([3, 3]);
    expect(commits[2]).to.nested.include({ 'counter/a.context.count': 2, 'counter/b.context.count': 1 });
  });

  it('commits each state of a workflow', async () => {
    const [baseline, { commits }] = openWithFake();
    expect(await baseline.runWorkflow('w', 10)).to.equal(13);
    const states = commits.map((rows) => rows['workflow/w']?.value);
    expect(states).to.deep.equal(['reserving', 'charging', 'shipping', 'shipped']);
  });

  it('stores a context of 100 kB for the large workload', async () => {
    const [baseline, { commits }] = openWithFake();
    await (await baseline.startCounter('cart', 'c'))();
    expect(JSON.stringify(commits[1]?.['cart/c']?.context).length).to.be.within(100_000, 101_000);
  });

  it('rejects an operation whose commit fails', async () => {
    const [baseline, fake] = openWithFake();
    const operations = [await WORKLOADS.ask(baseline), await WORKLOADS.workflow(baseline)];
    for (const operation of operations) await operation();
    fake.failure = new Error('disk full');
    for (const operation of operations)
      expect(await operation().catch((error) => error)).to.equal(fake.failure);
  });
});
