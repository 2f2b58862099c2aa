// Runs a schedule on a clock that is a year ahead for a while. Exits once the schedule has recovered, and prints its warnings.
import { createActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { clockErrorMs } from './wrong-clock.ts';

const YEAR_MS = 365 * 86_400_000;
const [dataDir, jump, correction] = process.argv.slice(2);
const codes = new Set<string>();
const open = () =>
  createActorSystem({
    machines: moduleBeside('./machines', import.meta.url),
    dataDir,
    threads: 1,
    onWarning: ({ code }) => codes.add(code),
  });

let system = await open();
await system.schedule('s').set({ machine: 'echo', cron: '* * * * * *' }, PATIENT);
async function untilRunStarts(): Promise<void> {
  const fromMs = Date.now();
  // Unlike a call of `describe`, a list does not load the schedule.
  await until(async () => {
    for await (const { id } of system.list({}, PATIENT)) {
      const dueMs = Date.parse(id.slice('s@'.length));
      if (dueMs > Date.now() && dueMs < Date.now() + YEAR_MS / 2) throw new Error(`${id} has started early`);
      if (dueMs > fromMs && dueMs <= Date.now()) return true;
    }
    return false;
  });
}

/** Sets the error of the clock, and restarts the system meanwhile if the arguments say so. */
async function setClock(errorMs: number, isStopped: boolean): Promise<void> {
  if (isStopped) await system.close();
  clockErrorMs[0] = errorMs;
  if (isStopped) system = await open();
  await untilRunStarts();
}

await untilRunStarts();
await setClock(YEAR_MS, jump === 'stopped');
await setClock(0, correction === 'stopped');
for (let count = 0; count < 2; count++) await untilRunStarts();
await system.close();
console.log([...codes].join());
