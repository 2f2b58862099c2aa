import { expect } from 'chai';
import type { WorkerContext } from '../../../actors/core/worker.ts';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { Executor } from '../../../machines/actor-system/executor/executor.ts';
import { userCodeOf } from '../../../machines/actor-system/executor/module/machines-module.ts';
import type {
  ReportFrame,
  Task,
  TaskFrame,
} from '../../../machines/actor-system/messages/executor-messages.ts';
import * as machines from './shard-machines.ts';

describe('Executor', () => {
  it('reports the results of a large batch in parts, even if no time passes', () => {
    const scheduled: (() => void)[] = [];
    const reportsPerFrame: number[] = [];
    const context: WorkerContext = {
      clock: { now: () => 0, soon: (run) => void scheduled.push(run), after: () => () => {} },
      timeMs: () => 0,
      alarm: () => () => {},
      post: (frame) => void reportsPerFrame.push((unpack(frame) as ReportFrame)[1].length),
      runAs: (_owner, _step, run) => run(),
      whenIdle: (done) => done(),
    };
    const executor = new Executor(context, userCodeOf(machines), { isDurable: true, strictData: false });
    const tasks = Array.from({ length: 150 }, (): Task => ['describe', 0, 0, []]);
    executor.receive(pack([0, 0, tasks] satisfies TaskFrame));
    for (const run of scheduled) run();
    expect(reportsPerFrame).to.deep.equal([64, 64, 22]);
  });
});
