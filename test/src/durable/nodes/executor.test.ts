import { expect } from 'chai';
import type { WorkerContext } from '../../../../actors/core/worker.ts';
import { DataCodec } from '../../../../src/durable/data/codec/data-codec.ts';
import { BackgroundTurns } from '../../../../src/durable/executor/background-turns.ts';
import { Executor } from '../../../../src/durable/executor/executor.ts';
import { userCodeOf } from '../../../../src/durable/executor/module/machines-module.ts';
import { packTasks, unpackReports } from '../../../../src/durable/messages/executor-frames.ts';
import { type Load, RANK, type Task } from '../../../../src/durable/messages/executor-messages.ts';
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

  /** Starts the lists 1 to 3. The result sends tasks, and returns the actors that have stepped, in order. */
  function withLists(taskMs = 0) {
    const scheduled: (() => void)[] = [];
    const stepped: number[] = [];
    const context = contextWith(scheduled, (frame) => {
      for (const report of unpackReports(frame).reports)
        if (report.kind === 'stepped') stepped.push(report.activation);
    });
    let nowMs = 0;
    Object.assign(context.clock, { now: () => nowMs, noteWork: () => (nowMs += taskMs) });
    const turns = new BackgroundTurns(context.clock);
    const executor = new Executor(context, userCodeOf(machines), {
      isDurable: true,
      strictData: false,
      turns,
    });
    const run = (durable: number, tasks: Task[]): number[] => {
      executor.receive(packTasks({ kind: 'tasks', epoch: 0, durable, tasks }));
      while (scheduled.length > 0) scheduled.shift()!();
      return stepped.splice(0);
    };
    for (const activation of [1, 2, 3]) {
      const load = {
        key: ['list', `${activation}`],
        incarnation: 'a',
        lastChild: 0,
        isObserved: false,
      } as Load;
      run(0, [{ kind: 'load', activation, sequence: 0, load }, delivery(activation, 0, undefined)]);
    }
    return run;
  }

  /** Without a type, the task starts the actor. */
  function delivery(activation: number, sequence: number, type: string | undefined): Task {
    const operation = {
      machine: 'list',
      id: `${activation}`,
      data: new DataCodec().pack({ type }),
      path: [],
    };
    const kind = type === undefined ? 'start' : 'send';
    return {
      kind: 'deliver',
      activation,
      sequence,
      operation: { ...operation, kind },
      origin: 'stored',
      isObserved: false,
    };
  }

  it('lets actors take turns, so that a backlog does not delay another actor', () => {
    const backlog = [1, 2, 3].map((sequence) => delivery(1, sequence, 'add'));
    expect(withLists()(4, [...backlog, delivery(2, 4, 'add')])).to.deep.equal([1, 2, 1, 1]);
  });

  const events = (activation: number, length: number, rank: keyof typeof RANK): Task[] =>
    Array.from({ length }, () => ({ ...delivery(activation, 1, 'add'), rank: RANK[rank] }));

  it('serves a caller before background tasks that have arrived earlier', () => {
    expect(withLists()(1, [...events(1, 3, 'stored'), ...events(2, 2, 'called')])).to.deep.equal([
      2, 2, 1, 1, 1,
    ]);
  });

  it('advances the background tasks of an actor that is called', () => {
    const promote: Task = { kind: 'promote', activation: 2, sequence: 0 };
    const tasks = [...events(1, 2, 'stored'), ...events(2, 2, 'stored'), promote];
    expect(withLists()(1, tasks)).to.deep.equal([2, 2, 1, 1]);
  });

  it('advances all background tasks that a move is waiting for', () => {
    const tasks: Task[] = [...events(1, 2, 'stored'), ...events(2, 2, 'called'), { kind: 'hold' }];
    expect(withLists()(1, tasks)).to.deep.equal([2, 1, 2, 1]);
  });

  it('keeps the ranks of the tasks that follow the first task of a run', () => {
    const tasks: Task[] = [
      { kind: 'describe', histories: [] },
      ...events(1, 2, 'stored'),
      ...events(2, 2, 'called'),
    ];
    expect(withLists()(1, tasks)).to.deep.equal([2, 2, 1, 1]);
  });

  it('gives an awaited actor as many background turns as all stored work together', () => {
    const tasks = [...events(1, 2, 'stored'), ...events(2, 2, 'stored'), ...events(3, 3, 'awaited')];
    expect(withLists()(1, tasks).join('')).to.equal('3132312');
  });

  it('divides its time evenly if callers and background tasks both have a backlog', () => {
    expect(withLists(1)(1, [...events(1, 8, 'stored'), ...events(2, 12, 'called')]).join('')).to.equal(
      '22221111222211112222',
    );
  });

  it('lets other executors run background tasks for as long as its calls have taken', () => {
    const scheduled: (() => void)[] = [];
    const begun: string[] = [];
    const turns = new BackgroundTurns({
      ...contextWith(scheduled, () => {}).clock,
      now: () => 4 * begun.length,
    });
    for (const name of 'abcde') turns.request(() => begun.push(name), false);
    turns.noteForeground(12);
    scheduled.shift()!();
    expect(begun.join('')).to.equal('abc');
  });

  it('shares one background turn for each iteration of the event loop with the other executors of its thread', () => {
    const scheduled: (() => void)[] = [];
    const turns = new BackgroundTurns(contextWith(scheduled, () => {}).clock);
    const begun: string[] = [];
    for (const name of 'abcXY') turns.request(() => begun.push(name), 'XY'.includes(name));
    for (const name of 'XaYbc') {
      scheduled.shift()!();
      expect(begun.splice(0)).to.deep.equal([name]);
    }
    expect(scheduled).to.deep.equal([]);
  });

  it('runs other actors while one waits for the journal', () => {
    const run = withLists();
    expect(run(0, [delivery(1, 1, 'act'), delivery(1, 2, 'add'), delivery(2, 3, 'add')])).to.deep.equal([2]);
    expect(run(1, [])).to.deep.equal([1, 1]);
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
