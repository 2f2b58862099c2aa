import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { isLong } from '../../../long.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';
import { CURRENT, useProcesses } from '../upgrades/releases.ts';

/** As in the machine `lengthy`. */
const LIMIT = 8;

describe('steps of 20 to 40 s that ignore their signal, in real processes', () => {
  const [server, newPath, spawn] = [usePostgres(), temporaryPaths(), useProcesses()];

  it('start once and keep their limit from one process to three and back, and in a deploy', async () => {
    const [schema, KEYS] = [server().newSchema(), newPath()];
    const postgres = { connectionString: server().url, schema, shards: 6, ...STEADY_LEASE };
    const lines = () => readFileSync(KEYS, 'utf8').split('\n').slice(0, -1);
    const open = async (VERSION = '1') => {
      const started = spawn(CURRENT, { KEYS, VERSION });
      await started.call('open', { postgres, drainMs: 120_000, closeGraceMs: 120_000 });
      const query = `SELECT 1 FROM ${schema}.processes WHERE pid = ${started.pid} AND cardinality(shards) > 0`;
      await until(async () => (await server().query(query)).rows.length > 0);
      return started;
    };
    writeFileSync(KEYS, '');
    const [client, first] = [spawn(CURRENT), await open()];
    await client.call('connect', { postgres });
    const [idle, jobs] = [[...'abcdefgh'], [] as string[]];
    const start = async (...durations: number[]): Promise<void> => {
      jobs.push(...durations.map(String));
      await Promise.all(durations.map((ms) => client.call('start', 'lengthy', String(ms))));
      await until(() => lines().length >= Math.min(jobs.length, LIMIT));
    };
    for (const id of idle) await client.call('start', 'ledger', id);
    let [isCalling, longestMs] = [true, 0];
    const calls = (async () => {
      for (; isCalling; await sleep(200)) {
        const startMs = performance.now();
        await Promise.all(idle.map((id) => client.call('state', 'ledger', id)));
        longestMs = Math.max(longestMs, performance.now() - startMs);
      }
    })();

    await start(40_000, 35_000, 30_000, 25_000);
    const others = await Promise.all([open(), open()]);
    await start(20_000, 20_001, 20_002, 20_003);
    await start(1, 2, 3, 4);
    const closed = others.map((other) => other.close());
    await until(
      async () => (await server().query(`SELECT DISTINCT owner FROM ${schema}.shards`)).rows.length === 1,
    );
    const deployed = await open('2');
    await Promise.all([...closed, first.close(), ...jobs.map((id) => client.call('output', 'lengthy', id))]);
    isCalling = false;
    await calls;

    expect(lines().filter((line) => line.startsWith('start'))).to.have.length(jobs.length);
    let running = 0;
    for (const line of lines()) expect(line.startsWith('start') ? ++running : --running).to.be.at.most(LIMIT);
    expect([first, ...others, deployed].flatMap(({ warnings }) => warnings)).to.deep.equal([]);
    // A call that waited for a step would take longer. The long suite has the machine to itself.
    expect(longestMs).to.be.below(isLong ? 2000 : 15_000);
  });
});
