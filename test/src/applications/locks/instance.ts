// One instance of a service, as a process. It reports when its task starts, and closes on SIGTERM.
import { once } from 'node:events';
import { joinCluster, lockService, openLocks } from 'synod';

const { leaseMs, ...options } = JSON.parse(process.argv[2]!);
const quiet = { onWarning: () => {}, onNodeEnded: () => {} };
const member = await joinCluster({ ...options, ...quiet, application: lockService });
process.once('SIGTERM', () => void member.close());
const locks = openLocks(await member.client({ timeoutMs: 60_000 }));
process.send!({ type: 'competing' });
await locks.whileHolding(
  'billing',
  async ({ signal, token }) => {
    process.send!({ type: 'started', token });
    await once(signal, 'abort');
  },
  { leaseMs },
);
await member.close();
process.disconnect();
