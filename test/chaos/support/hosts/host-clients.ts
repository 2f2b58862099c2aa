// Runs the clients of one host in a separate process: `node host-clients.js SETTINGS`, where SETTINGS is
// JSON.
import { setTimeout as sleep } from 'node:timers/promises';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { chatQuery, chatroom } from '../../../../src/applications/chatroom/application.ts';
import { kv, kvQuery } from '../../../../src/applications/key-value-store/application.ts';
import { connectCluster } from '../../../../src/cluster/connect-cluster.ts';
import { ledger } from '../../../../src/protocols/replicated-log/ledger.ts';
import { Workload } from '../../../../src/protocols/replicated-log/workload.ts';
import { type Call, type EndCall, HistoryRecorder } from '../../../../src/tools/checks/index.ts';
import { MovingKeys } from '../moving-keys.ts';
import type { ClientRequest, ClientResponses, ClientSettings } from './messages.ts';

const CLIENTS = 2;
const KEY_MS = 700;
const LONG_TIMEOUT_MS = 600_000;

/** Timestamps each event with the monotonic clock that all processes on the machine share. */
class TimedRecorder extends HistoryRecorder {
  readonly #timesNs: string[] = [];

  override invoke(call: Call): EndCall {
    this.#recordTime();
    const end = super.invoke(call);
    return (outcome, ending) => {
      end(outcome, ending);
      this.#recordTime();
    };
  }

  get events(): ClientResponses['stop']['events'] {
    return this.history.events.map((event, index) => ({ event, atNs: this.#timesNs[index]! }));
  }

  #recordTime(): void {
    this.#timesNs.push(String(process.hrtime.bigint()).padStart(20, '0'));
  }
}

const { host, seed, ...options }: ClientSettings = JSON.parse(process.argv[2]!);
process.on('disconnect', () => process.exit());
const cluster = await connectCluster({ ...options, timeoutMs: 60_000, onNodeEnded: () => {} });
const recorder = new TimedRecorder();
const keys = new MovingKeys(KEY_MS);
const clients = await Promise.all(
  Array.from({ length: CLIENTS }, () => cluster.client({ timeoutMs: 60_000 })),
);
const workloads = clients.map((client, number) => {
  const random = derivedRandom(seed, 'workload', host * CLIENTS + number);
  return new Workload({
    client,
    author: `${host}.${number}`,
    random,
    recorder,
    pause: sleep,
    keys: keys.now,
    timeoutMs: random.next() < 0.5 ? random.integer(500, 3000) : LONG_TIMEOUT_MS,
    readsOnly: false,
    burstMax: 3,
    pauseMsMax: 60,
  });
});
let working: Promise<unknown> = Promise.resolve();

const handlers: { [Name in ClientRequest]: () => Promise<ClientResponses[Name]> } = {
  async begin() {
    working = Promise.all(workloads.map((workload) => workload.run()));
    return true;
  },

  async stop() {
    keys.stop();
    for (const workload of workloads) workload.stop();
    await working;
    // Operations that timed out may still be pending, so wait for them to finish.
    await Promise.all(clients.map((client) => client.idle()));
    return { events: recorder.events, authors: workloads.map(({ entries }) => entries) };
  },

  async look() {
    await Promise.all(cluster.nodes.map((node) => cluster.whenUp(node)));
    await cluster.settled();
    const reader = clients[0]!;
    const views = cluster.nodes.map(async (node) => {
      const stale = { consistency: 'stale', node } as const;
      return JSON.stringify([
        await reader.query(kv, kvQuery.scan(''), stale),
        await reader.query(ledger, null, stale),
        await reader.query(chatroom, chatQuery.log(), stale),
      ]);
    });
    return { entries: await reader.query(ledger, null), views: await Promise.all(views) };
  },
};

process.on('message', async (request: ClientRequest) => {
  process.send!(await handlers[request]());
});
process.send!('ready');
