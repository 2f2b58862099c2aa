import { expect } from 'chai';
import { setup } from 'xstate';
import { type Effect, persist } from '../../../../actors/core/effects.ts';
import type { WorkerListener } from '../../../../actors/core/worker.ts';
import { HostedNode } from '../../../../actors/hosts/hosted/hosted-node.ts';
import { TURN_BYTES_MAX } from '../../../../actors/hosts/hosted/worker-inbox.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';

const IGNORED = 255;

const recorder = setup({
  types: {} as { events: { readonly type: 'report'; readonly name: string } },
  actions: {
    record: ({ event }): Effect[] => [persist({ key: [event.name], value: new Uint8Array(1) })],
  },
}).createMachine({ on: { report: { actions: 'record' } } });

/** Hosts a program that writes one record for each frame of its worker, and for the worker's exit. */
function hostRecorder() {
  let listener: WorkerListener | undefined;
  const transactions: string[][] = [];
  const pending: (() => void)[] = [];
  const listen = (given: WorkerListener | undefined): void => {
    listener = given;
  };
  const hosted = new HostedNode({
    on: '0',
    run: 1,
    program({ workers, inject }) {
      const report = (name: string) => inject!('recorder', { type: 'report', name } as never);
      workers![0]!.listen({
        receive: ([number]) => number !== IGNORED && report(String(number)),
        ended: () => report('ended'),
      });
      return { roles: { recorder }, start: [{ role: 'recorder', input: undefined }] };
    },
    services: {
      clock: { now: () => 0, soon: () => {}, after: () => () => {} },
      random: { next: () => 0, integer: (from) => from },
      timeMs: () => 0,
      alarm: () => () => {},
    },
    workers: [{ charts: {}, post: () => {}, listen }],
    name: 'hosted',
    nodes: ['hosted'],
    journal: Object.assign(new MemoryJournal(), {
      commit(writes: readonly JournalWrite[], durable: () => void) {
        transactions.push(writes.map((write) => String('key' in write && write.key[0])));
        pending.push(durable);
      },
    }),
    send: () => {},
    warn: () => {},
    failed(error) {
      throw error;
    },
    wake: () => {},
  });
  return {
    transactions,
    pending,
    end: () => listener!.ended({ reason: 'exited', owner: 0, step: 0 }),
    /** Posts frames of which two fill a turn. */
    post(numbers: readonly number[]) {
      const frame = new Uint8Array(TURN_BYTES_MAX / 2);
      const frames = new Map(numbers.map((number) => [number, frame.slice().fill(number, 0, 1)]));
      for (const number of numbers) listener!.receive(frames.get(number)!);
    },
    run() {
      while (hosted.hasTurn) hosted.takeTurn();
    },
  };
}

describe('the frames of the workers of a hosted program', () => {
  it('are spread over several transactions, in order', () => {
    const { post, run, transactions } = hostRecorder();
    post([1, 2, 3, 4, 5]);
    run();
    expect(transactions).to.deep.equal([['1', '2'], ['3', '4'], ['5']]);
  });

  it('stay spread out while the program waits for its commits', () => {
    const { post, run, transactions, pending } = hostRecorder();
    post(new Array(200).fill(1));
    run();
    expect(transactions.length).to.be.below(100);
    for (; pending.length > 0; run()) pending.shift()!();
    expect(transactions).to.deep.equal(new Array(100).fill(['1', '1']));
  });

  it('are not held up by frames that the program ignores', () => {
    const { post, run, transactions } = hostRecorder();
    post([IGNORED, IGNORED, IGNORED, 1]);
    run();
    expect(transactions).to.deep.equal([['1']]);
  });

  it('all arrive before the exit of the worker, which is not delayed', () => {
    const { post, end, run, transactions } = hostRecorder();
    post([1, 2, 3, 4, 5]);
    end();
    run();
    expect(transactions).to.deep.equal([['1', '2', '3', '4', '5', 'ended']]);
  });
});
