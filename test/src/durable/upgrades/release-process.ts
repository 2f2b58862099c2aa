// Runs a system of the release that `synod` resolves to, and executes the commands of its parent process.
import { extname } from 'node:path';
import {
  type ActorSystem,
  connectActorSystem,
  createActorSystem,
  createCluster,
  kv,
  restoreBackup,
} from 'synod';

const machines = new URL(`./release-machines${extname(import.meta.url)}`, import.meta.url);
const PATIENT = { timeoutMs: 120_000 };
let system: ActorSystem;
let openedWith: object;

const onWarning = ({ code, message }: Error & { code?: string }) =>
  void process.send!({ warning: { code, message } });

const commands = {
  async open(options: object) {
    openedWith = options;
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
  async reopen(): Promise<void> {
    await system.close();
    await commands.open(openedWith);
  },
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
  /** Opens and closes a cluster of one node that has no actors, and backs it up in between. */
  async openCluster(dataDir: string, file: string) {
    const cluster = await createCluster({ protocol: 'raft', nodes: 1, dataDir, application: kv });
    await cluster.backUp(file).finally(() => cluster.close());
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
