// Starts a cluster whose heaps are too small for a thread, and prints the error.
import { createCluster, kv, type SynodError } from 'synod';

try {
  await using _ = await createCluster({
    protocol: 'raft',
    nodes: 3,
    journal: 'memory',
    application: kv,
    memoryMbMax: 4,
  });
} catch (error) {
  const { code, message } = error as SynodError;
  console.log(`${code}: ${message}`);
}
