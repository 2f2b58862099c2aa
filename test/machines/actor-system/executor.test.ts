import { expect } from 'chai';
import type { WorkerContext } from '../../../actors/core/worker.ts';
import { Executor } from '../../../machines/actor-system/executor/executor.ts';
import { userCodeOf } from '../../../machines/actor-system/executor/module/machines-module.ts';
import { packTasks, unpackReports } from '../../../machines/actor-system/messages/executor-frames.ts';
import type { Task } from '../../../machines/actor-system/messages/executor-messages.ts';
import * as machines from './shard-machines.ts';

function contextWith(scheduled: (() => void)[], post: WorkerContext['post']): WorkerContext {
  return {
    clock: { now: () => 0, soon: (run) => void scheduled.push(run), after: () => () => {} },
    timeMs: () => 0,
    alarm: () => () => {},
    post,
    runAs: (_owner, _step, run) => run(),
    whenIdle: (done) => done(),
  };
}

describe('Executor', () => {
  it('reports the results of a large batch in parts, even if no time passes', () => {
    const scheduled: (() => void)[] = [];
    const reportsPerFrame: number[] = [];
    const context = contextWith(
      scheduled,
      (frame) => void reportsPerFrame.push(unpackReports(frame).reports.length),
    );
    const executor = new Executor(context, userCodeOf(machines), { isDurable: true, strictData: false });
    const tasks = Array.from({ length: 150 }, (): Task => ({ kind: 'describe', histories: [] }));
    executor.receive(packTasks({ kind: 'tasks', epoch: 0, durable: 0, tasks }));
    for (const run of scheduled) run();
    expect(reportsPerFrame).to.deep.equal([64, 64, 22]);
  });

  it('closes its port for observers when it stops', () => {
    const inspection = { name: 'executor test', cells: new Int32Array(new SharedArrayBuffer(16)) };
    const settings = { isDurable: true, strictData: false, inspection };
    const executor = new Executor(
      contextWith([], () => {}),
      userCodeOf(machines),
      settings,
    );
    const { close } = BroadcastChannel.prototype;
    let closed = 0;
    BroadcastChannel.prototype.close = function () {
      closed += 1;
      close.call(this);
    };
    try {
      executor.stop();
      executor.stop();
    } finally {
      BroadcastChannel.prototype.close = close;
    }
    expect(closed).to.equal(1);
  });
});
