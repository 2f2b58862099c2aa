import { expect } from 'chai';
import { pack, unpack } from '../../../../actors/encoding/codec.ts';
import { NUMBERED_REPLY, UPDATE } from '../../../../src/durable/messages/client-messages.ts';
import { NOTICE } from '../../../../src/durable/messages/dead-letters.ts';
import { packTasks, unpackReports, unpackTasks } from '../../../../src/durable/messages/executor-frames.ts';
import type { Format } from '../../../../src/durable/messages/format.ts';
import { STEP } from '../../../../src/durable/messages/history.ts';
import { INQUIRY } from '../../../../src/durable/messages/inquiries.ts';
import { OPERATION } from '../../../../src/durable/messages/operations.ts';

const _ = undefined;
const data = Uint8Array.of(7);
const to = { machine: 'm', id: 'i' };
const path = ['child'];
const trace = { traceId: 't', spanId: 's', flags: 1 };
const TRACE = ['t', 's', 1];
const watcher = { machine: 'w', id: 'x', path, isLink: true, isForOutput: false, isNotified: true } as const;
const WATCHER = ['w', 'x', path, true, false, true];

/** The arrays are those of released versions, whose data this one must understand. */
function itEncodes<Value>(what: string, format: Format<Value>, value: Value, released: unknown): void {
  it(`encode ${what} as earlier releases do`, () => {
    expect(format.encode(value)).to.deep.equal(released);
    expect(format.decode(released as never)).to.deep.equal(value);
  });
}

function itDecodes<Value>(what: string, format: Format<Value>, value: Value, released: unknown): void {
  it(`decode ${what} as 0.4.0 has stored it`, () => {
    for (const data of [released, format.encode(value)])
      expect(format.decode(data as never)).to.deep.equal(value);
  });
}

describe('the formats of messages and records', () => {
  itEncodes('a start', OPERATION, { kind: 'start', ...to, data }, ['start', 'm', 'i', data]);
  itEncodes('a traced start', OPERATION, { kind: 'start', ...to, data, trace }, [
    'start',
    'm',
    'i',
    data,
    _,
    _,
    _,
    TRACE,
  ]);
  itEncodes(
    'a request',
    OPERATION,
    { kind: 'post', ...to, data, path, requester: watcher, isRepeated: true, trace },
    ['post', 'm', 'i', data, path, WATCHER, true, TRACE],
  );
  itDecodes(
    'a call with a key, which looks like the end of an unknown subscription,',
    OPERATION,
    { kind: 'keyed', ...to, data, hash: 'h', digest: 'd', trace, awaits: 'response' },
    ['unsubscribe', 'm', 'i', 'keyed', data, 'h', 'd', TRACE, 'response'],
  );
  itEncodes(
    'a rejection',
    OPERATION,
    { kind: 'error', ...to, data: _, path, watched: ['w', 'x'], reason: 'ended', trace, request: data },
    ['error', 'm', 'i', _, path, ['w', 'x'], 'ended', TRACE, data],
  );
  itEncodes('an outcome', OPERATION, { kind: 'outcome', ...to, data, path, parties: { sender: 3 }, trace }, [
    'outcome',
    'm',
    'i',
    data,
    path,
    3,
    _,
    TRACE,
  ]);
  itEncodes(
    'an input for a child',
    OPERATION,
    { kind: 'input', ...to, data, path, parties: { receiver: 3 } },
    ['input', 'm', 'i', data, path, -3],
  );
  itEncodes('a timer', OPERATION, { kind: 'timer', ...to, data, path, timer: 2, trace }, [
    'timer',
    'm',
    'i',
    data,
    path,
    2,
    _,
    TRACE,
  ]);
  itEncodes('a retry', OPERATION, { kind: 'retry', ...to, isSkipping: true, trace }, [
    'retry',
    'm',
    'i',
    true,
    _,
    _,
    _,
    TRACE,
  ]);
  itEncodes('a traced read', OPERATION, { kind: 'read', ...to, trace }, [
    'read',
    'm',
    'i',
    _,
    _,
    _,
    _,
    TRACE,
  ]);
  itEncodes('a watch', OPERATION, { kind: 'watch', ...to, watcher, trace }, [
    'watch',
    'm',
    'i',
    WATCHER,
    _,
    _,
    _,
    TRACE,
  ]);
  itEncodes('a subscription', OPERATION, { kind: 'subscribe', ...to, subscription: 4, skipsActive: true }, [
    'subscribe',
    'm',
    'i',
    4,
    true,
  ]);
  itEncodes(
    'a snapshot reply',
    NUMBERED_REPLY,
    { number: 1, reply: { kind: 'snapshot', snapshot: data, error: _ } },
    [1, ['snapshot', data, _]],
  );
  itEncodes('a failure reply', NUMBERED_REPLY, { number: 1, reply: { kind: 'failed', error: data } }, [
    1,
    ['failed', data],
  ]);
  itEncodes('an empty reply', NUMBERED_REPLY, { number: 1, reply: null }, [1, null]);
  itEncodes(
    'an update',
    UPDATE,
    {
      subscriptions: [1],
      change: {
        kind: 'step',
        revision: { incarnation: 'a', steps: 2 },
        notifications: [{ kind: 'emitted', data }],
      },
    },
    [[1], ['step', ['a', 2], [['emitted', data]]]],
  );
  itEncodes(
    'a dead letter',
    NOTICE,
    { kind: 'deadLetter', operation: { kind: 'send', ...to, data, path }, reason: 'full', atMs: 5 },
    ['deadLetter', ['send', 'm', 'i', data, path], 'full', 5],
  );
  itEncodes(
    'a step',
    STEP,
    { atMs: 5, type: 'go', state: '"a"', details: { operation: { kind: 'ask', ...to, data, path } } },
    [5, 'go', '"a"', { operation: ['ask', 'm', 'i', data, path] }],
  );
  itEncodes(
    'a listing',
    INQUIRY,
    {
      kind: 'list',
      filter: { status: 'done' },
      from: { kind: 'time', enteredAt: 5, indexedId: 'i' },
      countMax: 9,
    },
    ['list', { status: 'done' }, ['time', 5, 'i'], 9],
  );

  it('ignore the fields that a later release appends', () => {
    expect(STEP.decode([5, 'go', '"a"', _, 'later'] as never)).to.deep.equal({
      atMs: 5,
      type: 'go',
      state: '"a"',
      details: _,
    });
  });

  it('encode the frames for executors as earlier releases do', () => {
    const tasks = [
      { kind: 'settle' },
      { kind: 'drain', withinMs: 5 },
      { kind: 'permit', activation: 1, sequence: 0, attemptId: 't' },
    ] as const;
    expect(unpack(packTasks({ kind: 'tasks', epoch: 2, durable: 3, tasks }))).to.deep.equal([
      2,
      3,
      [
        ['settle', 0, 0],
        ['drain', 0, 0, 5],
        ['permit', 1, 0, 't'],
      ],
    ]);
    expect(unpack(packTasks({ kind: 'stop', epoch: 2 }))).to.deep.equal([2.5, 0, []]);
    expect(unpackTasks(pack([2.5, 0, []]))).to.deep.equal({ kind: 'stop', epoch: 2 });
    expect(unpackReports(pack([2, [['waiting', 4]]]))).to.deep.equal({
      epoch: 2,
      reports: [{ kind: 'waiting', sequence: 4 }],
    });
  });
});
