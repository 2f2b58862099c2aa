import { expect } from 'chai';
import type { WorkerContext } from '../../../actors/core/worker.ts';
import { Executor } from '../../../machines/actor-system/executor/executor.ts';
import { userCodeOf } from '../../../machines/actor-system/executor/module/machines-module.ts';
import { packTasks, unpackReports } from '../../../machines/actor-system/messages/executor-frames.ts';
import type { Task } from '../../../machines/actor-system/messages/executor-messages.ts';
import * as machines from './shard-machines.ts';

describe('Executor', () => {
  it('reports the results of a large batch in parts, even if no time passes', () => {
    const scheduled: (() => void)[] = [];
    const reportsPerFrame: number[] = [];
    const context: WorkerContext = {
      clock: { now: () => 0, soon: (run) => void scheduled.push(run), after: () => () => {} },
      timeMs: () => 0,
      alarm: () => () => {},
      post: (frame) => void reportsPerFrame.push(unpackReports(frame).reports.length),
      runAs: (_owner, _step, run) => run(),
      whenIdle: (done) => done(),
    };
    const executor = new Executor(context, userCodeOf(machines), { isDurable: true, strictData: false });
    const tasks = Array.from({ length: 150 }, (): Task => ({ kind: 'describe', histories: [] }));
    executor.receive(packTasks({ kind: 'tasks', epoch: 0, durable: 0, tasks }));
    for (const run of scheduled) run();
    expect(reportsPerFrame).to.deep.equal([64, 64, 22]);
  });
});
