import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { type Application, connectCluster, joinCluster } from 'synod';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { until } from '../../until.ts';
import { ended, Workplace } from './synod-process.ts';

type Account = Application<'credit' | 'audit', readonly [version: number, balance: number], null, number>;

/** Version n credits n. Only version 2 has the operation `audit`. */
function sourceOf(version: number, previous?: string): string {
  return `
    ${previous === undefined ? 'const previous = undefined;' : `import { account as previous } from './${previous}'; export { previous as aPrevious };`}
    export const account = {
      name: 'account', module: import.meta.url, version: '${version}', previous,
      apply(operation, state) {
        if (operation === 'audit' && ${version} === 1)
          throw Object.assign(new Error('no such operation'), { code: 'SYNOD_UNKNOWN_OPERATION' });
        if (operation === 'credit') state.put('balance', (state.get('balance') ?? 0) + ${version});
        return [${version}, state.get('balance')];
      },
      query: (_, state) => state.get('balance'),
    };`;
}

async function load(path: string): Promise<Account> {
  return (await import(pathToFileURL(path).href)).account;
}

describe('a deploy of an application to `synod serve`', () => {
  for (const protocol of ['raft', 'paxos'])
    it(`changes \`apply\` and adds an operation one process at a time, and fails no call: ${protocol}`, async () => {
      using workplace = new Workplace();
      const first = workplace.file('first.mjs', sourceOf(1));
      const second = workplace.file('second.mjs', sourceOf(2, 'first.mjs'));
      const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
      const list = Object.entries(members)
        .map(([node, address]) => `${node}=${address}`)
        .join(',');
      const serve = (node: number, module: string) => {
        const place = ['--node', `${node}`, '--members', list, '--data', join(workplace.path, `${node}`)];
        const child = workplace.start(['serve', '--protocol', protocol, ...place, '--application', module]);
        return { child, exit: ended(child) };
      };
      const nodes = [0, 1, 2].map((node) => serve(node, first));
      try {
        await using cluster = await connectCluster({
          members: Object.values(members),
          timeoutMs: 60_000,
          onWarning: () => {},
        });
        const client = await cluster.client({ timeoutMs: 120_000 });
        const [old, current] = [await load(first), await load(second)];
        const results: (readonly [version: number, balance: number])[] = [];
        let isWriting = true;
        const writers = Array.from({ length: 8 }, async (_, writer) => {
          while (isWriting) results.push(await client.execute(writer % 2 === 0 ? old : current, 'credit'));
        });
        const audit = client.waitForVersion(current).then(() => client.execute(current, 'audit'));
        const calls = Promise.all([audit, ...writers]);
        calls.catch(() => {}); // Awaited below.
        const progress = async (): Promise<void> => {
          const count = results.length + 100;
          await until(() => results.length >= count);
        };
        for (const node of [0, 1, 2]) {
          await progress();
          expect(results.filter(([version]) => version !== 1)).to.deep.equal([]);
          nodes[node]!.child.kill('SIGTERM');
          await nodes[node]!.exit;
          nodes[node] = serve(node, second);
          await until(async () => {
            const status = (await cluster.status()).nodes[node]!;
            return status.ready && status.versions?.account?.available[0] === '2';
          });
        }
        await until(() => results.at(-1)![0] === 2);
        await progress();
        isWriting = false;
        const [[auditedBy]] = await calls;
        expect(auditedBy).to.equal(2);

        // Each credit took effect once, and the version changed once.
        results.sort((a, b) => a[1] - b[1]);
        const wrong = results.filter(([version, balance], index) => {
          const [versionBefore, before] = results[index - 1] ?? [1, 0];
          return balance !== before + version || version < versionBefore;
        });
        expect(wrong).to.deep.equal([]);
        await cluster.settled();
        for (const node of [0, 1, 2])
          expect(await client.query(current, null, { node, consistency: 'stale' })).to.equal(
            results.at(-1)![1],
          );
        const { stdout } = await workplace.run(['status', '--connect', members[0]]);
        expect(stdout).to.include('versions of "account" on node 2: 2, 1 (in force: 2)\n');
      } finally {
        for (const { child } of nodes) child.kill('SIGKILL');
        await Promise.all(nodes.map(({ exit }) => exit));
      }
    });

  it('backs up a node whose data differs with --node, although its only peer is gone', async () => {
    using workplace = new Workplace();
    const module = workplace.file('pid.mjs', sourceOf(1).replace('?? 0) + 1)', '?? 0) + process.pid)'));
    const addresses = [await freeAddress(), await freeAddress()];
    const nodes = addresses.map((_, node) => {
      const place = ['--node', `${node}`, '--members', `0=${addresses[0]},1=${addresses[1]}`];
      const child = workplace.start([
        'serve',
        ...place,
        '--data',
        join(workplace.path, `${node}`),
        '--application',
        module,
      ]);
      return { child, exit: ended(child) };
    });
    try {
      const events = { onWarning: () => {}, onNodeEnded: () => {} };
      await using cluster = await connectCluster({ members: addresses, timeoutMs: 60_000, ...events });
      await (await cluster.client()).execute(await load(module), 'credit');
      await until(async () => (await cluster.report(1))?.replica.whyNoSource !== undefined);
      nodes[0]!.child.kill('SIGKILL');
      await nodes[0]!.exit;
      const file = join(workplace.path, 'chosen.backup');
      const { status, stderr } = await workplace.run([
        'backup',
        file,
        '--connect',
        addresses[1]!,
        '--node',
        '1',
      ]);
      expect(status, stderr).to.equal(0);
    } finally {
      for (const { child } of nodes) child.kill('SIGKILL');
      await Promise.all(nodes.map(({ exit }) => exit));
    }
  });

  it('exits if the log needs another version, unless --replay-with-version names its own', async () => {
    using workplace = new Workplace();
    const first = workplace.file('first.mjs', sourceOf(1));
    const second = workplace.file('second.mjs', sourceOf(2));
    const members = { 0: await freeAddress() };
    const dataDir = join(workplace.path, '0');
    const application = await load(first);
    {
      const options = { node: 0, members, dataDir, application, settings: { writeBehindMs: 1e9 } };
      await using cluster = await joinCluster({ protocol: 'raft', ...options });
      await (await cluster.client()).execute(application, 'credit');
      await cluster.crash(0);
    }
    const serve = [
      'serve',
      '--node',
      '0',
      '--members',
      `0=${members[0]}`,
      '--data',
      dataDir,
      '--application',
      second,
    ];
    const { status, stdout, stderr } = await workplace.run(serve);
    expect(status).to.equal(1);
    expect(stdout + stderr).to.include('needs version "1" of application "account"');
    const child = workplace.start([...serve, '--replay-with-version', 'account=2']);
    const exit = ended(child);
    try {
      await using cluster = await connectCluster({
        members: [members[0]],
        timeoutMs: 60_000,
        onWarning: () => {},
      });
      expect(await (await cluster.client()).query(application, null)).to.equal(2);
    } finally {
      child.kill('SIGKILL');
      await exit;
    }
  });
});
