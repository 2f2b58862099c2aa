/*
 * Measures the repair of a wiped node whose incoming connections share one slow link on loopback:
 *
 *   node dist/test/src/cluster/measure-repair.js raft|paxos
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import type { ProtocolName } from '../../../src/cluster/protocols.ts';
import { joinCluster, kv, openKeyValueStore } from '../../../src/index.ts';
import { until } from '../../until.ts';

const KEYS = 240;
const VALUE_BYTES = 100_000;
/** 10 Mbit/s. */
const BYTES_PER_MS = 1250;

/** A proxy that counts and delays the bytes that go to its target. */
class SlowLink {
  bytes = 0;
  bytesPerMs = Number.POSITIVE_INFINITY;
  readonly server: Server;
  /** The time at which the link has carried everything that it has accepted. */
  #freeMs = 0;

  constructor(target: string) {
    this.server = createServer({ noDelay: true }, (caller) => {
      const callee = connect({ host: '127.0.0.1', port: Number(target.split(':')[1]), noDelay: true });
      pipeline(caller, () => this.#carry(caller), callee).catch(() => {});
      pipeline(callee, caller).catch(() => {});
    });
  }

  async *#carry(caller: Socket): AsyncGenerator<Buffer> {
    for await (const chunk of caller as AsyncIterable<Buffer>) {
      this.bytes += chunk.length;
      this.#freeMs = Math.max(this.#freeMs, performance.now()) + chunk.length / this.bytesPerMs;
      await sleep(this.#freeMs - performance.now());
      yield chunk;
    }
  }
}

const protocol = process.argv[2] as ProtocolName;
const folder = mkdtempSync(join(tmpdir(), 'synod-repair-'));
const listen = await freeAddress();
const link = new SlowLink(listen);
await once(link.server.listen(0, '127.0.0.1'), 'listening');
const { port } = link.server.address() as AddressInfo;
const members = { 0: await freeAddress(), 1: await freeAddress(), 2: `127.0.0.1:${port}` };

function start(node: number) {
  const dataDir = join(folder, `${node}`);
  return joinCluster({ protocol, node, members, application: kv, dataDir, ...(node === 2 && { listen }) });
}

const [first, second, third] = await Promise.all([start(0), start(1), start(2)]);
const store = openKeyValueStore(await first.client({ timeoutMs: 120_000 }));
for (let key = 0; key < KEYS; key++) await store.put(`${key}`, `${key}`.padEnd(VALUE_BYTES, '.'));
await until(async () => (await first.status()).nodes.every(({ applied, durable }) => applied === durable));
await third.close();
rmSync(join(folder, '2'), { recursive: true });

link.bytes = 0;
link.bytesPerMs = BYTES_PER_MS;
const startMs = performance.now();
const repaired = await start(2);
const isReady = async () => (await first.status()).nodes.some(({ node, ready }) => node === 2 && ready);
while (!(await isReady())) await sleep(250);
const seconds = (performance.now() - startMs) / 1000;
const ratio = link.bytes / (KEYS * VALUE_BYTES);
const last = await store.get(`${KEYS - 1}`, { consistency: 'stale', node: 2 });
if (String(last).length !== VALUE_BYTES) throw new Error('the repaired node lacks the last value');
console.log(
  `${protocol}: repaired in ${seconds.toFixed(1)} s; the link carried ${ratio.toFixed(3)} times the data`,
);

await Promise.all([first, second, repaired].map((cluster) => cluster.close()));
link.server.close();
rmSync(folder, { recursive: true });
