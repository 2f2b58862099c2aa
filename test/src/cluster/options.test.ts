import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { BadOptionError, createCluster, kv, openKeyValueStore } from 'synod';

/** Expects a call to fail with BadOptionError, and returns the error's message. */
async function badOptionMessage(call: () => unknown): Promise<string> {
  try {
    await call();
  } catch (error) {
    expect(error).to.be.instanceOf(BadOptionError).with.property('code', 'SYNOD_BAD_OPTION');
    return (error as Error).message;
  }
  return expect.fail('the options were accepted');
}

/** `createCluster` without type checks, as called from JavaScript. */
const create = createCluster as (options?: unknown) => Promise<AsyncDisposable>;

describe('cluster option validation', () => {
  const paxos = { protocol: 'paxos', nodes: 1, application: kv, journal: 'memory' } as const;
  const echo = { name: 'echo', module: import.meta.url, apply: () => 1, query: () => 1 };

  it('rejects a misspelled option before touching any file', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    try {
      const { journal: _, ...onDisk } = paxos;
      expect(await badOptionMessage(() => create({ ...onDisk, datadir: folder }))).to.equal(
        'datadir: unknown option; did you mean dataDir?',
      );
      const trace = join(folder, 'trace');
      expect(await badOptionMessage(() => create({ ...paxos, trace, dataDir: folder }))).to.match(
        /^dataDir: /,
      );
      expect(existsSync(trace)).to.equal(false);
      expect(readdirSync(folder)).to.deep.equal([]);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });

  const wrong: readonly (readonly [what: string, options: unknown, message: RegExp])[] = [
    [
      'missing options',
      undefined,
      /^options: expected an object with options \(.*protocol.*; received undefined/,
    ],
    [
      'a missing protocol',
      { ...paxos, protocol: undefined },
      /^protocol: expected one of 'paxos', 'raft'.*; received undefined/,
    ],
    [
      'a version that is not a string',
      { ...paxos, application: { ...echo, version: 2 } },
      /^application.version: /,
    ],
    [
      '`previous` without a version',
      { ...paxos, application: { ...echo, previous: echo } },
      /^application.version: .*To roll back to code without a version, give that code a version/,
    ],
    [
      '`previous` with the same version',
      { ...paxos, application: { ...echo, version: '1', previous: { ...echo, version: '1' } } },
      /^application.previous.version: /,
    ],
    [
      '`previous` with another name',
      { ...paxos, application: { ...echo, version: '1', previous: kv } },
      /^application.previous.name: /,
    ],
    ['an unknown protocol', { ...paxos, protocol: 'Paxos' }, /^protocol: expected .*; received "Paxos"/],
    [
      'a string instead of a number',
      { ...paxos, nodes: '3' },
      /^nodes: expected an integer from 1 to 99.*; received "3"/,
    ],
    ['a number below its range', { ...paxos, memoryMbMax: -5 }, /^memoryMbMax: expected .*; received -5/],
    ['a seed that is NaN', { ...paxos, seed: Number.NaN }, /^seed: expected .*; received NaN/],
    [
      'a missing application',
      { ...paxos, application: undefined },
      /^application: expected an application.*; received undefined/,
    ],
    [
      'an empty array of applications',
      { ...paxos, application: [] },
      /^application: expected .*; received \[\]/,
    ],
    [
      'a duplicate application',
      { ...paxos, application: [kv, kv] },
      /^application\[1\]\.name: expected .*; received "kv"/,
    ],
    [
      'an application without its module',
      { ...paxos, application: { ...echo, module: undefined } },
      /^application\.module: expected `import\.meta\.url`.*; received undefined/,
    ],
    [
      'an XState machine as the application',
      { ...paxos, application: { id: 'lamp', config: {}, transition: () => {} } },
      /^application: expected an application \(`kv`.*; received .*/,
    ],
    ['a misspelled setting', { ...paxos, settings: { heartbeatMS: 1 } }, /did you mean heartbeatMs\?$/],
    [
      'a setting of another protocol',
      { ...paxos, settings: { leaseMs: 1 } },
      /^settings\.leaseMs: unknown option/,
    ],
    [
      'a lease longer than the election timeout',
      { ...paxos, protocol: 'raft', settings: { reads: 'lease', leaseMs: 1000, electionTimeoutMs: 300 } },
      /^settings\.leaseMs: expected less than settings\.electionTimeoutMs \(300\).*; received 1000/,
    ],
    [
      'a heartbeat interval longer than the election timeout',
      { ...paxos, settings: { heartbeatMs: 10_000 } },
      /^settings\.heartbeatMs: expected less than settings\.electionTimeoutMs \(by default.*; received 10000/,
    ],
    [
      'a single node for 2pc',
      { protocol: '2pc', nodes: 1 },
      /^nodes: expected an integer from 2.*; received 1/,
    ],
    [
      'a duplicate server id',
      { protocol: 'eventual', nodes: [1, 1] },
      /^nodes: expected .*; received \[ 1, 1 \]/,
    ],
  ];
  for (const [what, options, message] of wrong) {
    it(`rejects ${what}, and names the option`, async () => {
      expect(await badOptionMessage(() => create(options))).to.match(message);
    });
  }

  it('treats undefined options as defaults, and validates client and call options', async () => {
    await using cluster = await createCluster({
      ...paxos,
      trace: undefined,
      seed: undefined,
    } as typeof paxos);
    const numbers = { timeoutMs: -1, inFlightMax: -1 };
    for (const [name, value] of Object.entries(numbers))
      expect(await badOptionMessage(() => cluster.client({ [name]: value }))).to.match(
        new RegExp(`^${name}: expected .*; received -1$`),
      );
    const store = openKeyValueStore(await cluster.client());
    const waits = { timeoutMs: '5' } as unknown as { timeoutMs: number };
    expect(await badOptionMessage(() => store.put('a', '1', waits))).to.match(
      /^timeoutMs: expected .*; received "5"$/,
    );
    expect(await badOptionMessage(() => store.get('a', { timeoutMs: Number.NaN }))).to.match(
      /^timeoutMs: expected .*; received NaN$/,
    );
    expect(await badOptionMessage(() => store.scan('', { limit: -1 }).next())).to.match(
      /^limit: expected .*; received -1$/,
    );
    await store.put('a', '1', { timeoutMs: undefined } as object);
    expect(await store.get('a')).to.equal('1');
  });
});
