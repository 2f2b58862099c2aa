import { context, ROOT_CONTEXT, SpanStatusCode, trace } from '@opentelemetry/api';
import { AlwaysOffSampler, AlwaysOnSampler, ParentBasedSampler } from '@opentelemetry/sdk-trace-node';
import { expect } from 'chai';
import { rejectionOf } from '../../../errors.ts';
import { describeEachSystem } from '../operating/systems.ts';
import * as machines from './machines.ts';
import { TestSdk } from './sdk.ts';

describeEachSystem('tracing', (open) => {
  const openOrder = async () => {
    const system = await open({ machines });
    return { system, order: await system.start('order', { id: 'o' }) };
  };

  it('continues a trace through a delay, a crash and an invocation', async () => {
    using sdk = new TestSdk();
    const { system, order } = await openOrder();
    await using _ = system;
    await sdk.inSpan('call', () => order.ask({ type: 'wait', card: 'secret' }));
    await system.crash();
    await system.advance(60_000);
    const invocation = 'call > order wait > order xstate.after.60000.(machine).waiting > order invoke charge';
    expect(sdk.paths).to.include.members([
      `${invocation} > POST`,
      `${invocation} > order xstate.done.actor.charge`,
    ]);
    expect(sdk.named('order wait').attributes).to.deep.equal({
      'synod.machine': 'order',
      'synod.actor.id': 'o',
      'synod.event.type': 'wait',
      'synod.state': 'waiting',
    });
  });

  it('lets a sampler that distrusts remote parents drop only the traces that come from outside', async () => {
    const sampler = new ParentBasedSampler({
      root: new AlwaysOnSampler(),
      remoteParentSampled: new AlwaysOffSampler(),
    });
    using sdk = new TestSdk({ sampler });
    const { system, order } = await openOrder();
    await using _ = system;
    const outside = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), traceFlags: 1, isRemote: true };
    await context.with(trace.setSpanContext(ROOT_CONTEXT, outside), () =>
      order.ask({ type: 'wait', card: '' }),
    );
    await system.crash();
    await system.advance(60_000);
    expect(sdk.paths).to.deep.equal([]);
    const other = await system.start('order', { id: 'other' });
    await sdk.inSpan('call', () => other.ask({ type: 'restock' }));
    await system.advance(100);
    expect(sdk.paths).to.include('call > order restock > stock xstate.init');
  });

  it("makes all spans children of the caller's span if the provider chooses its own ids", async () => {
    using sdk = new TestSdk({ copiesContexts: true });
    const { system, order } = await openOrder();
    await using _ = system;
    await sdk.inSpan('call', () => order.ask({ type: 'wait', card: '' }));
    await system.crash();
    await system.advance(60_000);
    expect(sdk.paths).to.include.members(['call > order wait', 'call > order invoke charge', 'call > POST']);
    expect(sdk.paths.filter((path) => !path.startsWith('call'))).to.deep.equal([]);
  });

  it('follows starts, requests, replies, events and outputs between actors', async () => {
    using sdk = new TestSdk();
    const { system, order } = await openOrder();
    await using _ = system;
    await sdk.inSpan('a', () => order.ask({ type: 'restock' }));
    await sdk.inSpan('b', () => order.ask({ type: 'ask' }));
    await system.advance(100);
    const follower = await system.start('order', { id: 'f' });
    await follower.ask({ type: 'follow' });
    await sdk.inSpan('c', () => order.ask({ type: 'close' }));
    await system.advance(100);
    expect(sdk.paths).to.include.members([
      'a > order restock > stock xstate.init',
      'b > order ask > order invoke ask',
      'b > order ask > stock count > order synod.response',
      'c > order close > order synod.response',
      'c > order close > stock close',
    ]);
  });

  it('keeps all attempts of withRetry in the trace across a crash', async () => {
    using sdk = new TestSdk();
    const { system, order } = await openOrder();
    await using _ = system;
    await sdk.inSpan('call', () => order.ask({ type: 'insist' }));
    await system.advance(1);
    await system.crash();
    await system.advance(60_000);
    expect(sdk.paths).to.include.members(
      [1, 2].map((n) => `call > order insist > order invoke flaky > attempt ${n}`),
    );
  });

  it('records the number and the error of each attempt under its invocation', async () => {
    using sdk = new TestSdk();
    await using system = await open({ machines });
    const actor = await sdk.inSpan('call', () => system.start('unlimited', { id: 'u' }));
    await system.advance(60_000);
    await actor.getSnapshot();
    const invocation = 'call > unlimited xstate.init > unlimited invoke flaky';
    expect(sdk.paths).to.include.members(
      ['attempt 1', 'attempt 2', 'unlimited attempt flaky'].map((name) => `${invocation} > ${name}`),
    );
    const attempts = sdk.spans.filter(({ name }) => name === 'unlimited attempt flaky');
    expect(
      attempts.map(({ attributes, status }) => [attributes['synod.attempt'], status.message]),
    ).to.deep.equal([
      [1, 'unavailable'],
      [2, undefined],
    ]);
  });

  it('records the error of a transition, and traces its retry', async () => {
    using sdk = new TestSdk();
    const { system, order } = await openOrder();
    await using _ = system;
    await rejectionOf(sdk.inSpan('call', () => order.ask({ type: 'bug' })));
    expect(sdk.named('order bug').status).to.deep.equal({ code: SpanStatusCode.ERROR, message: 'bug' });
    await rejectionOf(sdk.inSpan('repair', () => order.retry()));
    await rejectionOf(order.retry());
    expect(sdk.paths.filter((path) => path.endsWith('bug'))).to.deep.equal([
      'call > order bug',
      'repair > order bug',
      'repair > order bug',
    ]);
    await sdk.inSpan('skip', () => order.retry({ skip: true }));
    expect(sdk.paths).to.include('skip > order synod.retry');
  });

  it('passes on an unsampled context without recording, and keeps untraced events out of traces', async () => {
    using sdk = new TestSdk();
    const { system, order } = await openOrder();
    await using _ = system;
    const parent = { traceId: '1'.repeat(32), spanId: '2'.repeat(16), traceFlags: 0 };
    await context.with(trace.setSpanContext(ROOT_CONTEXT, parent), () => order.ask({ type: 'pay' }));
    await system.advance(100);
    expect((await order.getSnapshot()).context.headers.traceparent).to.match(/^00-1{32}-.{16}-00$/);
    expect(sdk.paths).to.deep.equal([]);

    await Promise.all([order.ask({ type: 'note' }), sdk.inSpan('call', () => order.ask({ type: 'note' }))]);
    expect(sdk.paths).to.deep.equal(['action', 'call', 'call > order note', 'call > order note > action']);
  });
});
