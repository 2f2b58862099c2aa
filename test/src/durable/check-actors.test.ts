import { expect } from 'chai';
import { type AnyStateMachine, assign, createMachine, fromCallback, fromPromise, sendParent } from 'xstate';
import { newRecord } from '../../../src/durable/data/actor-record.ts';
import { DataCodec } from '../../../src/durable/data/codec/data-codec.ts';
import { SnapshotLog } from '../../../src/durable/data/snapshot-log.ts';
import { userCodeOf } from '../../../src/durable/executor/module/machines-module.ts';
import { ActorChecker } from '../../../src/durable/stored/actor-checker.ts';
import { checkActors } from '../../../src/durable/stored/check-actors.ts';
import type { StoredShard } from '../../../src/durable/stored/stored-actors.ts';

function check(shard: object, module: Record<string, unknown>, warnings: string[] = []) {
  const checker = new ActorChecker(userCodeOf(module), 0, ({ message }) => warnings.push(message));
  return checkActors([shard as StoredShard], {
    check: (actors) => Promise.all(actors.map((actor) => checker.check(actor))),
  });
}

/** Checks an actor in the state `open` against a new definition of that state, and returns why it is stranded. */
async function causesOf(open: object): Promise<string[]> {
  const order: AnyStateMachine = createMachine({ initial: 'open', states: { open, closed: {} } });
  const record = {
    ...newRecord('first'),
    snapshot: new SnapshotLog(new DataCodec().pack([null, 'open', {}, [0, 0]])),
  };
  const shard = { keys: () => [['order', 'a']], record: () => record, histories: () => [] };
  const report = await check(shard, { order });
  expect(report.unchanged).to.equal(0);
  return report.causes.map((group) => JSON.stringify(group));
}

function fail(): never {
  throw new Error('broken');
}

describe('checking the attributes of actors', () => {
  it('warns once if the function throws, and strands no actor', async () => {
    const order = createMachine({ initial: 'open', states: { open: {} } });
    const snapshot = new SnapshotLog(new DataCodec().pack([null, 'open', {}, [0, 0]]));
    const keys = () => ['a', 'b'].map((id) => ['order', id]);
    const shard = { keys, record: () => ({ ...newRecord('first'), snapshot }), histories: () => [] };
    const warnings: string[] = [];
    const { unchanged } = await check(shard, { order, attributes: { order: fail } }, warnings);
    expect([unchanged, warnings.length]).to.deep.equal([2, 1]);
    expect(warnings[0]).to.match(/^order\/a: attributes\.order failed: .*broken/);
  });
});

describe('checking failed actors', () => {
  it('lists what a retry would do, and counts them only as failed', async () => {
    const order = createMachine({ version: '2', initial: 'new', states: { new: {} } });
    const snapshot = new SnapshotLog(new DataCodec().pack([null, 'open', {}, [0, 0]]));
    const record = { ...newRecord('first'), snapshot, error: new Uint8Array(1) };
    const shard = { keys: () => [['order', 'a']], record: () => record, histories: () => [] };
    const migrations = { order: (stored: object) => ({ ...stored, value: 'new' }) };
    for (const [module, expected] of [
      [{ order, migrations }, /^has failed; once retried, .*migrat/],
      [{ order }, /^has failed; once retried, is stranded: .*open/],
    ] as const) {
      const report = await check(shard, module);
      expect(report).to.include({ failed: 1, changed: 0, stranded: 0 });
      expect(report.changes[0]!.change).to.match(expected);
    }
  });
});

describe('checking the transition that adapts an actor', () => {
  const broken = createMachine({ context: fail });
  const greeter = createMachine({ entry: sendParent({ type: 'hello' }) });
  for (const [title, open] of Object.entries({
    'the `assign` of an added `always`': { always: { target: 'closed', actions: assign(fail) } },
    'the context of an added child': { invoke: { src: broken } },
    "the handler for an added child's event": {
      invoke: { src: greeter },
      on: { hello: { actions: assign(fail) } },
    },
  }))
    it(`reports an error in ${title}`, async () => {
      expect((await causesOf(open)).join()).to.include('broken');
    });

  it('accepts an error that the machine handles', async () => {
    expect(await causesOf({ invoke: { src: broken, onError: 'closed' } })).to.deep.equal([]);
  });

  it('runs no action and starts no promise or callback, in children either', async () => {
    let calls = 0;
    const call = () => void calls++;
    const invoke = [{ src: fromPromise(async () => call()) }, { src: fromCallback(call) }];
    const child = createMachine({ entry: call, invoke });
    expect(await causesOf({ invoke: [...invoke, { src: child }] })).to.deep.equal([]);
    expect(await causesOf({ always: { target: 'closed', actions: call } })).to.deep.equal([]);
    expect(calls).to.equal(0);
  });
});
