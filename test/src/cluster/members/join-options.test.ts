import { expect } from 'chai';
import { joinCluster, kv, nats } from 'synod';

describe('joinCluster without certificates', () => {
  const options = { protocol: 'raft', node: 0, application: kv, dataDir: 'nowhere' } as const;
  const cases = [
    ['members on other machines', { members: { 0: '127.0.0.1:7400', 1: 'host1:7400' } }],
    [
      'a listen address that other machines can reach',
      { members: { 0: '127.0.0.1:7400' }, listen: '0.0.0.0:7400' },
    ],
  ] as const;
  for (const [what, network] of cases) {
    it(`rejects ${what}`, async () => {
      const refused = await joinCluster({ ...options, ...network }).catch((error: unknown) => error);
      expect(refused).to.have.property('code', 'SYNOD_BAD_OPTION');
      expect(refused).to.have.property('message').that.contains('tls').and.contains('insecure: true');
    });
  }
});

describe('the members option', () => {
  it('is rejected if Paxos Commit would have one node', async () => {
    const options = { protocol: '2pc', coordinator: 'replicated', node: 0, dataDir: 'nowhere' } as const;
    const error = await joinCluster({ ...options, members: { 0: '127.0.0.1:7400' } }).catch((error) => error);
    expect(error).to.have.property('code', 'SYNOD_BAD_OPTION');
    expect(error)
      .to.have.property('message')
      .that.matches(/number of members.* 2 to 33/);
  });

  for (const address of ['0.0.0.0:7400', '[::]:7400', '[0:0::0]:7400', '[::ffff:0.0.0.0]:7400', '0:7400'])
    it(`is rejected if it has the address ${address}, which no peer can dial`, async () => {
      const options = { protocol: 'raft', node: 0, application: kv, dataDir: 'nowhere' } as const;
      const members = { 0: '127.0.0.1:7400', 1: address };
      const error = await joinCluster({ ...options, members }).catch((error: unknown) => error);
      expect(error).to.have.property('code', 'SYNOD_BAD_OPTION');
      expect(error)
        .to.have.property('message')
        .that.matches(/node 1 .* all interfaces.*--listen/);
    });

  it('is rejected if a node number occurs twice', async () => {
    const transport = nats({ servers: '127.0.0.1:0' });
    const options = { protocol: 'raft', node: 0, application: kv, dataDir: 'nowhere', transport } as const;
    const error = await joinCluster({ ...options, members: [0, 1, 1] }).catch((error: unknown) => error);
    expect(error).to.have.property('message').that.contains('members lists node 1 twice');
  });
});
