import { expect } from 'chai';
import type { Clock } from '../../../actors/core/world.ts';
import {
  DiskFullError,
  NodeDiedError,
  NotReachedError,
  type SynodError,
} from '../../../actors/support/errors.ts';
import { Outages } from '../../../src/client/outages.ts';
import { NoQuorumError, StaysDownError, TimeoutError } from '../../../src/errors.ts';

const FULL = new DiskFullError('/data', 'no space');
const DIED = new NodeDiedError('0', 'it exited');

class Stage {
  nowMs = 0;
  readonly down = new Set<string>();
  readonly host = { nodes: ['0', '1', '2'], clock: { now: () => this.nowMs } as Clock, lacksQuorum: false };
  readonly outages = new Outages(this.host, (node) => !this.down.has(node));

  needMajority(): this {
    const isUpWithout = (nodes: readonly string[]): boolean => new Set([...this.down, ...nodes]).size < 2;
    this.outages.voters = { isConnected: () => isUpWithout([]), isUpWithout, nonVoting: [] };
    return this;
  }

  end(node: string, error?: Error): this {
    this.down.add(node);
    this.outages.noteEnded(node, error);
    return this;
  }

  start(node: string): this {
    this.down.delete(node);
    this.outages.noteStarted(node);
    return this;
  }

  timeOut(...needed: string[]): SynodError {
    return this.outages.explain(new TimeoutError('the call', 100), 100, needed);
  }
}

describe('the cause of a call that gets no response', () => {
  it('replaces the advice to wait longer, and leaves the class and the code', () => {
    const error = new Stage().end('0', FULL).timeOut('0');
    expect(error).to.be.instanceOf(TimeoutError).and.include({ code: 'SYNOD_TIMEOUT', cause: FULL });
    for (const text of [error.message, error.stack])
      expect(text)
        .to.include(`before retrying. Cause: ${FULL.message}`)
        .and.not.include('increase timeoutMs');
  });

  it('is not the failure of a node that the call does not need', () => {
    expect(new Stage().end('1', FULL).timeOut('0').cause).to.equal(undefined);
    expect(new Stage().needMajority().end('1', FULL).timeOut().cause).to.equal(undefined);
  });

  it('is the reason why the node is down, until the node has restarted', () => {
    const stage = new Stage().end('0', DIED);
    expect(stage.timeOut('0').cause).to.equal(DIED);
    expect(stage.start('0').timeOut('0').cause).to.equal(undefined);
    expect(stage.end('0').timeOut('0').cause).to.have.property('code', 'SYNOD_NODE_DOWN');
  });

  it('is a storage error only if the node restarted during the call', () => {
    const stage = new Stage().end('0', FULL).start('0');
    expect(stage.timeOut('0').cause).to.equal(FULL);
    stage.nowMs += 101;
    expect(stage.timeOut('0').cause).to.equal(undefined);
    expect(stage.end('0').timeOut('0').cause).to.have.property('code', 'SYNOD_NODE_DOWN');
  });

  it('is a lost majority, with the storage error of one of its nodes', () => {
    const { cause } = new Stage().needMajority().end('0', DIED).end('1', FULL).timeOut();
    expect(cause).to.be.instanceOf(NoQuorumError).and.include({ cause: FULL });
  });

  it('is a lost majority if all nodes are reachable, but report that they are cut off from each other', () => {
    const stage = new Stage().needMajority();
    stage.host.lacksQuorum = true;
    expect(stage.timeOut().cause).to.be.instanceOf(NoQuorumError);
  });

  it('is not the failure of a removed node', () => {
    const stage = new Stage().needMajority().end('2', FULL).end('1');
    stage.host.nodes.pop();
    expect(stage.timeOut().message).not.to.include(FULL.message);
  });

  it('gives the clients of a cluster the code of a storage error in their own process', () => {
    const codeAfter = (failure: Error): string =>
      new Stage().end('0', failure).outages.explainInCode(new TimeoutError('the call', 1), 1, ['0']).code;
    expect(codeAfter(FULL)).to.equal('SYNOD_DISK_FULL');
    expect(codeAfter(new StaysDownError('0', 21, FULL))).to.equal('SYNOD_DISK_FULL');
    expect(codeAfter(new NotReachedError('node 0', undefined, FULL))).to.equal('SYNOD_TIMEOUT');
    expect(codeAfter(DIED)).to.equal('SYNOD_TIMEOUT');
  });
});
