// Runs a system of the release that `synod` resolves to, and executes the commands of its parent process.
import { extname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ActorSystem,
  chatroom,
  connectActorSystem,
  connectCluster,
  createActorSystem,
  createCluster,
  kv,
  openKeyValueStore,
  restoreBackup,
} from 'synod';

const machines = new URL(`./rollback-machines${extname(import.meta.url)}`, import.meta.url);
const PATIENT = { timeoutMs: 120_000 };
let system: ActorSystem;

const onWarning = ({ code }: Error & { code?: string }) => void process.send!({ warning: code });

const commands = {
  async open(options: object) {
    system = await createActorSystem({
      ...options,
      machines,
      onWarning,
      onNodeEnded: (_, error) => error && onWarning(error),
    });
  },
  async connect(options: object) {
    system = (await connectActorSystem({ ...options, machines, onWarning } as never)) as never;
  },
  setVariable(name: string, value: string) {
    process.env[name] = value;
  },
  close: () => system.close(),
  start: async (machine: string, id: string) => void (await system.start(machine, { id, ...PATIENT })),
  enqueue: async (machine: string, id: string) => void (await system.enqueue(machine, [{ id }], PATIENT)),
  queue: (method: 'pause' | 'resume' | 'describe') => system.queue('work')[method](PATIENT),
  send: (machine: string, id: string, event: object) => system.get(machine, id).send(event as never, PATIENT),
  cancel: (machine: string, id: string) => system.get(machine, id).cancel(PATIENT),
  inBulk: (method: 'pause' | 'resume' | 'cancel' | 'retry' | 'count', filter: object) =>
    system[method](filter, PATIENT),
  retry: (machine: string, id: string) => system.get(machine, id).retry(PATIENT),
  describe: (machine: string, id: string) => system.get(machine, id).describe(PATIENT),
  state: async (machine: string, id: string) => (await system.get(machine, id).getSnapshot(PATIENT)).value,
  output: (machine: string, id: string) => system.get(machine, id).output(PATIENT),
  setSchedule: (id: string, changes?: object) =>
    system.schedule(id).set({ machine: 'ledger', cron: '0 0 1 1 *', ...changes }, PATIENT),
  updateSchedule: (changes: object) => system.schedule('s').update(changes, PATIENT),
  describeSchedule: () => system.schedule('s').describe(PATIENT),
  tryStart: async (machine: string, id: string) => void (await system.start(machine, { id, timeoutMs: 500 })),
  sendOnce: (id: string, event: object, idempotencyKey: string) =>
    system.get('ledger', id).send(event as never, { idempotencyKey, ...PATIENT }),
  control: (method: 'pause' | 'resume' | 'erase', machine: string, id: string) =>
    system.get(machine, id)[method](PATIENT),
  backUp: (file: string) => system.backUp(file, PATIENT),
  restore: (options: object) => restoreBackup(options as never),
  /** Removes a node of a Raft cluster through a new connection. */
  async removeNode(members: Record<number, string>, node: number) {
    const cluster = await connectCluster({ members, onNodeEnded: () => {} });
    try {
      await cluster.removeNode(node, { timeoutMs: 20_000 });
    } finally {
      await cluster.close();
    }
  },
  /** Puts a value into a cluster, and closes it while the operation is only in the log. */
  async putUnsaved(protocol: 'raft' | 'paxos', dataDir: string, hasKv: boolean) {
    const application = hasKv ? [chatroom, kv] : [chatroom];
    const cluster = await createCluster({
      protocol,
      nodes: 1,
      dataDir,
      application,
      settings: { writeBehindMs: 1e9 },
    });
    try {
      await openKeyValueStore(await cluster.client()).put('colour', 'blue');
    } finally {
      await cluster.close();
    }
  },
  /** Calls `kv` in a Raft cluster that lacks it, and closes the cluster once all nodes have saved the rejection. */
  async putRejected(dataDir: string) {
    const cluster = await createCluster({ protocol: 'raft', nodes: 3, dataDir, application: chatroom });
    try {
      await openKeyValueStore(await cluster.client()).put('colour', 'blue');
    } finally {
      await cluster.settled();
      while ((await cluster.status()).nodes.some(({ applied, durable }) => applied !== durable))
        await sleep(20);
      await cluster.close();
    }
  },
  /** Opens the cluster of {@link putUnsaved} with `kv`, and returns the value. */
  async readValue(protocol: 'raft' | 'paxos', dataDir: string) {
    const cluster = await createCluster({ protocol, nodes: 1, dataDir, application: [chatroom, kv] });
    try {
      return (await openKeyValueStore(await cluster.client()).get('colour')) ?? 'none';
    } finally {
      await cluster.close();
    }
  },
};

export type Commands = typeof commands;

process.on('message', async ([id, name, ...values]: [number, keyof Commands, ...unknown[]]) => {
  try {
    process.send!({ id, result: await Reflect.apply(commands[name], undefined, values) });
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    process.send!({ id, error: { code, message } });
  }
});
process.on('disconnect', () => process.exit());
