import { expect } from 'chai';
import type { Received } from '../../../../actors/core/address.ts';
import { uniqueName } from '../../../../src/durable/messages/addresses.ts';
import type { Submit } from '../../../../src/durable/messages/client-messages.ts';
import { OPERATION } from '../../../../src/durable/messages/operations.ts';
import { Admission } from '../../../../src/durable/shard/delivery/admission.ts';

const ASK = { kind: 'ask', machine: 'm', id: 'a', data: new Uint8Array(), path: [] } as const;

function submit(session: number, count = 1): Received<Submit> {
  const operations = Array(count).fill(OPERATION.encode(ASK));
  const positions = { first: 1, acknowledged: 0, stream: 0, received: [7], awaiting: [] };
  return { type: 'submit', from: 'clients/a', session, operations, ...positions };
}

function admits(admission: Admission, message: Submit): boolean {
  return admission.admits(message, () => message.operations.map(OPERATION.decode));
}

/** Returns an admission whose executor has just reported, and has these numbers of entries for its actors. */
function behind(
  depths: readonly number[],
  caller: { readonly session: number; readonly operation?: number } | undefined,
) {
  const link = {};
  const size = depths.reduce((sum, depth) => sum + depth, 0);
  const entries = { last: size, size, unloaded: new Map() };
  const busy = depths.map((dispatched) => ({
    mailbox: Object.assign([{ operation: ASK, caller }], { dispatched }),
  }));
  const clock = {
    nowMs: 0,
    turns: 0,
    now: () => clock.nowMs,
    after: () => () => {},
    requestTurn: () => clock.turns++,
  };
  const executors = { partitionOf: () => ({ link }) };
  const streams = { awaitsOutput: (session: number) => session === 1 };
  const admission = new Admission({
    shards: 1,
    entries,
    runner: { busy },
    executors,
    clock,
    streams,
  } as never);
  const report = (): void => admission.noteReported(link as never);
  report();
  return { admission, entries, busy, clock, report };
}

describe('the admission of messages to a shard', () => {
  it('holds back a client that waits for many actors, until the executor has caught up', () => {
    const { admission, entries, busy, report } = behind(Array(500).fill(1), { session: 1 });
    expect([1, 2].map((session) => admits(admission, submit(session)))).to.deep.equal([false, true]);
    entries.size = 100;
    busy.length = 100;
    report();
    expect(admits(admission, submit(1))).to.equal(true);
  });

  it('holds back no client for the backlog of a few actors, or for events that were acknowledged', () => {
    for (const depths of [[9000, ...Array(20).fill(1)], Array(8).fill(1000)])
      expect(admits(behind(depths, { session: 1 }).admission, submit(1))).to.equal(true);
    expect(admits(behind(Array(500).fill(100), undefined).admission, submit(1))).to.equal(true);
  });

  it('holds back only the starts of a client that waits for the outputs of many busy actors', () => {
    const { admission } = behind(Array(500).fill(1), undefined);
    const operations = [OPERATION.encode({ kind: 'start', machine: 'm', id: 'a', data: new Uint8Array() })];
    const messages = [submit(1), { ...submit(2), operations }, { ...submit(1), operations }];
    expect(messages.map((message) => admits(admission, message))).to.deep.equal([true, true, false]);
  });

  it('counts only the actors of a patient burst, also for the calls that follow it', () => {
    for (const [actors, isAdmitted] of [
      [50, true],
      [500, false],
    ] as const) {
      const { admission } = behind(Array(actors).fill(100), { session: 1, operation: 1 });
      expect(admits(admission, { ...submit(1), isPatient: true })).to.equal(isAdmitted);
      expect(admits(admission, submit(1))).to.equal(isAdmitted);
    }
  });

  it('does not wait for an executor that is silent', () => {
    const { admission, clock } = behind(Array(500).fill(1), { session: 1 });
    clock.nowMs = 1000;
    expect(admits(admission, submit(1))).to.equal(true);
  });

  it('leaves further messages to the next turn once its time slice is over', () => {
    const { admission, clock } = behind([], undefined);
    expect(admits(admission, submit(1))).to.equal(true);
    clock.nowMs = 10;
    expect([admits(admission, submit(1)), admits(admission, submit(2)), clock.turns]).to.deep.equal([
      false,
      false,
      1,
    ]);
    for (const isAdmitted of [false, true]) {
      expect(admits(admission, submit(2))).to.equal(false);
      admission.endTurn(() => expect(admits(admission, submit(1))).to.equal(isAdmitted));
    }
    expect(admits(admission, submit(1))).to.equal(true);
  });

  it('splits a message by its operations, and by the stored entries that they cause to be read', () => {
    const { admission, entries } = behind([], undefined);
    const partsOf = (count: number) =>
      (admission.partsOf(submit(1, count)) as Submit[]).map((part) => [
        part.first,
        part.operations.length,
        part.received,
      ]);
    expect(partsOf(100)).to.deep.equal([
      [1, 64, [7]],
      [65, 36, []],
    ]);
    entries.unloaded.set(uniqueName(['m', 'a']), { sequences: Array(3000) });
    expect(partsOf(3)).to.deep.equal([
      [1, 2, [7]],
      [3, 1, []],
    ]);
    expect(partsOf(0)).to.deep.equal([[1, 0, [7]]]);
  });
});
