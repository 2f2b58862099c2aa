import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { connectProgram, type ProgramCluster } from 'synod';
import { freeAddress } from '../actors/hosts/processes/free-address.ts';
import { credentialsOf, writeCredentials } from './certificate-files.ts';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { type Ended, ended } from './src/cli/synod-process.ts';
import { WAIT_MS_MAX } from './timeouts.ts';
import { until } from './until.ts';

/** A variant whose head confirms a write as soon as it has stored it. */
const HASTY = `
import { send } from 'synod/runtime';
import { defineProtocol } from 'synod/simulation';
import { program as correct } from './chain.js';
import { protocol as chain } from './protocol.js';

export const program = (context) => {
  const { roles: { replica }, start } = correct(context);
  const save = (step) => [
    ...replica.implementations.actions.save(step),
    ...(step.event.type === 'write' ? [send(step.event.from, { type: 'written' })] : []),
  ];
  return { roles: { replica: replica.provide({ actions: { save } }) }, start };
};
export const protocol = defineProtocol({ ...chain.definition, program: import.meta.url });
`;

/** Tests the last step of the tutorial, in a project whose compiled files are in `out`. */
export function testChainOnHosts(folder: () => string): void {
  const started: { readonly child: ChildProcess; readonly exit: Promise<Ended> }[] = [];
  let addresses: string[];

  function synod(line: string, input = '') {
    const args = [...ENGINE_FLAGS, 'node_modules/synod/dist/src/cli/main.js', ...line.split(' ')];
    const child = spawn(process.execPath, args, { cwd: folder() });
    child.stdin.end(input);
    started.push({ child, exit: ended(child) });
    return started.at(-1)!;
  }

  async function kill({ child, exit }: (typeof started)[number]): Promise<void> {
    child.kill('SIGKILL');
    await exit;
  }

  function serve(name: string, node: number) {
    const config = {
      protocol: `${name}.js`,
      members: { ...addresses },
      tls: '../node',
      data: `${name}-${node}`,
    };
    writeFileSync(join(folder(), `out/${node}.json`), JSON.stringify(config));
    return synod(`serve --config out/${node}.json --node ${node}`);
  }

  const remote = (line: string) => synod(`${line} --connect ${addresses[0]} --tls client`).exit;
  const bench = (name: string, seconds: number) =>
    remote(`bench --protocol out/${name}.js --seconds ${seconds} --rounds 1`);

  async function connect(): Promise<ProgramCluster> {
    const cluster = await connectProgram({
      members: addresses,
      tls: credentialsOf('client'),
      timeoutMs: WAIT_MS_MAX,
      onNodeEnded() {},
    });
    await cluster.request('0/replica', { type: 'write', value: -1 }, { timeoutMs: WAIT_MS_MAX });
    await Promise.all(cluster.nodes.map((node) => cluster.whenUp(node)));
    return cluster;
  }

  beforeEach(async () => {
    addresses = await Promise.all([0, 1, 2].map(freeAddress));
    for (const name of ['node', 'client']) writeCredentials(join(folder(), name), credentialsOf(name));
  });
  afterEach(() => Promise.all(started.splice(0).map(kill)));

  it('has a linearizable history while its middle node is killed and restarted', async () => {
    const nodes = [0, 1, 2].map((node) => serve('protocol', node));
    await using cluster = await connect();
    const measured = bench('protocol', 8);
    await until(async () => (await cluster.request('2/replica', { type: 'read' })).value !== -1);
    await kill(nodes[1]!);
    serve('protocol', 1);
    const { status, stdout, stderr } = await measured;
    expect(stdout).to.match(/messages.*flushes.*chain.*\nok\n$/s);
    expect(stderr).to.include('node 1 was down');
    expect(status).to.equal(0);

    await cluster.whenUp(1);
    const input = 'request 0/replica {"type":"write","value":7}\nrequest 2/replica {"type":"read"}';
    expect((await synod(`connect ${addresses[1]} --tls client`, input).exit).stdout).to.equal(
      '{"type":"written"}\n{"type":"value","value":7}\n',
    );
    const report = await remote('status');
    expect([report.status, report.stdout.includes('replica: tail')]).to.deep.equal([0, true]);
    expect((await remote('backup file')).stderr).to.include('it comes from a module');
  });

  it('is caught if its head confirms writes while the middle node is down', async () => {
    writeFileSync(join(folder(), 'out/hasty.js'), HASTY);
    const nodes = [0, 1, 2].map((node) => serve('hasty', node));
    await using _ = await connect();
    await kill(nodes[1]!);
    const { status, stdout } = await bench('hasty', 1);
    expect(stdout).to.include('violated\n\nno order of these operations');
    expect([status, (await remote('status')).status]).to.deep.equal([1, 1]);
  });
}
