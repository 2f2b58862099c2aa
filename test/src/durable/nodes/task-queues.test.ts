import { expect } from 'chai';
import { TaskQueues } from '../../../../src/durable/executor/task-queues.ts';
import { RANK } from '../../../../src/durable/messages/executor-messages.ts';

describe('the task queues of an executor', () => {
  for (const barriers of [1, 2])
    it(`promote an activation whose tasks wait behind ${barriers} tasks without an activation`, () => {
      const queues = new TaskQueues(true);
      for (let count = 0; count < barriers; count++) queues.push({ kind: 'describe', histories: [] });
      for (const activation of [1, 2])
        queues.push({ kind: 'permit', activation, sequence: 0, attemptId: '', rank: RANK.awaited });
      queues.promote(2);
      const urgent = [];
      while (queues.hasReady) {
        const queue = queues.next();
        urgent.push(queue.activation);
        queues.finish(queue);
      }
      expect(urgent.slice(barriers)).to.deep.equal([2]);
      expect(queues.nextBackground().activation).to.equal(1);
    });
});
