import { expect } from 'chai';
import { send } from 'synod/runtime';
import { defineProtocol, experiment, type ProtocolDefinition } from 'synod/simulation';
import { rejectionOf } from '../../../../errors.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does, peers } from './classics.ts';

/** A peer responds to a client once any other peer has acknowledged the request. */
const on = {
  go: does(({ others }, { from }) => others.map((other: Any) => send(other, { type: 'ask', client: from }))),
  ask: does((_, { from, client }) => send(from, { type: 'ack', client })),
  ack: does((_, { client }) => send(client, { type: 'ok' })),
};
const { definition } = peers(
  { on },
  {},
  {
    faults: ['crash', 'partition'],
    workload: ({ nodes, random, request }) =>
      request(`${random.integer(0, nodes.length - 1)}/peer`, { type: 'go' }),
  },
);

const run = (changes: Partial<ProtocolDefinition>, seed = 1) =>
  experiment({
    protocol: defineProtocol({ ...definition, ...changes }),
    seed,
    faults: { 'slow-world': 200, partition: 3 },
  });

describe('a protocol of a user in a slow world', () => {
  it('gets no such world unless it asks for one', async () => {
    expect((await run({})).faults).to.not.have.property('slow-world');
  });

  it('passes if a majority completes its operations', async () => {
    for (const seed of [1, 2, 3])
      expect((await run({ slowWorld: {} }, seed)).faults).to.have.property('slow-world');
  });

  it('fails if it needs more healthy nodes than it claims', async () => {
    const runAll = async () => {
      for (let seed = 1; seed <= 20; seed++) await run({ slowWorld: { healthyNodes: 1 } }, seed);
    };
    expect((await rejectionOf(runAll())).message).to.match(
      /for operations to complete, with the healthy nodes \d, round trips/,
    );
  });

  it('fails if it sends more bytes for an operation than it claims', async () => {
    const { message } = await rejectionOf(run({ slowWorld: { bytesPerOperationMax: 100 } }));
    expect(message).to.match(/\d+ bytes were sent for each operation, but bytesPerOperationMax is 100/);
  });

  it('cannot also assume timely messages', () => {
    const timely = { ...definition, slowWorld: {}, assumes: { timelyMessages: true } };
    expect(() => defineProtocol(timely)).to.throw(/slowWorld.*timelyMessages/);
  });
});
