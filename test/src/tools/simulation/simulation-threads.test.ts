import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { simulationThreads } from '../../../../src/tools/simulation/swarm/simulation-threads.ts';
import { moduleBeside } from '../../../files.ts';

describe('a pool of simulation threads', () => {
  it('ignores a result that arrives after its task was cancelled, but no other error', async () => {
    const pool = simulationThreads(fileURLToPath(moduleBeside('./support/echo-thread', import.meta.url)), 1);
    try {
      expect(await pool.run('task')).to.equal('task');
      // The race cannot be forced, so this emits the error with which Piscina reports it.
      expect(() =>
        pool.emit('error', new Error('Unexpected message from Worker: { taskId: 3 }')),
      ).not.to.throw();
      expect(() => pool.emit('error', new Error('out of memory'))).to.throw('out of memory');
    } finally {
      await pool.destroy();
    }
  });
});
