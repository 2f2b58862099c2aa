import { expect } from 'chai';
import { SimulatedClock } from 'xstate';
import { uniqueName } from '../../../../src/durable/messages/addresses.ts';
import { StoredWaiters } from '../../../../src/durable/shard/limiter/stored-waiters.ts';

describe('StoredWaiters', () => {
  it('warns when it stops waiting for the load of a function with many queued steps', () => {
    const time = new SimulatedClock();
    const warnings: Error[] = [];
    function after(ms: number, run: () => void) {
      const id = time.setTimeout(run, ms);
      return () => time.clearTimeout(id);
    }
    const waiters = new StoredWaiters({
      clock: { after, requestTurn() {} },
      transaction: { warn: (warning: Error) => warnings.push(warning) },
      reads: { scan: () => [] },
      records: { due: () => [] },
      pace: () => 1,
    } as never);
    for (const id of 'abc') waiters.awaitLoad(['wide', id]);
    time.increment(9000);
    waiters.noteLoaded(uniqueName(['wide', 'a']));
    time.increment(9000);
    expect([waiters.scan(() => {}), warnings]).to.deep.equal([undefined, []]);
    time.increment(1000);
    expect(waiters.scan(() => {})).to.deep.equal([]);
    expect(warnings[0]).to.include({ code: 'SYNOD_ORDER_UNKNOWN' });
    expect(warnings[0]!.message).to.include('wide/b and 1 more');
  });
});
