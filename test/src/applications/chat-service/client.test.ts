import { expect } from 'chai';
import { type ChatService, ChatStatus, chatService, kv, openChatService } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ApplicationStore } from '../../../../machines/replication/application/application-store.ts';
import {
  chatService as application,
  type ChatServiceOperation,
  type ChatServiceQuery,
  chatServiceOperation,
  FETCH_MESSAGES_MAX,
  LIST_ACCOUNTS_MAX,
} from '../../../../src/applications/chat-service/application.ts';
import {
  type ChatServiceClient,
  chatServiceThrough,
} from '../../../../src/applications/chat-service/client.ts';
import { driverOf } from '../../../drive.ts';
import { codeOf } from '../../../errors.ts';

const LIMIT_MS = 60_000;

async function openSimulated(
  applications = [chatService] as Parameters<typeof createSimulatedCluster>[0]['application'],
) {
  const { cluster, world } = createSimulatedCluster({
    protocol: 'paxos',
    nodes: 3,
    application: applications,
    seed: 1,
  });
  const drive = driverOf(world, LIMIT_MS);
  await drive(cluster.start());
  const client = await drive(cluster.client({ timeoutMs: 2000 }));
  return { cluster, client, drive };
}

describe('openChatService', () => {
  it('returns a status for each operation', async () => {
    const { client, drive } = await openSimulated();
    const service = openChatService(client);
    expect(await drive(service.create('anna'))).to.equal(ChatStatus.done);
    expect(await drive(service.create('anna'))).to.equal(ChatStatus.failed);
    expect(await drive(service.check('bob'))).to.equal(ChatStatus.noSuchAccount);
    expect(await drive(service.message('anna', 'anna', 'hello'))).to.equal(ChatStatus.done);
    expect(await drive(service.fetch('anna', 1))).to.deep.equal({
      status: ChatStatus.done,
      messages: [{ sender: 'anna', text: 'hello' }],
    });
    expect(await drive(service.fetch('anna', 2))).to.deep.equal({
      status: ChatStatus.noSuchMessage,
      messages: [],
    });
    expect(await drive(service.list('a*'))).to.deep.equal({ status: ChatStatus.done, accounts: ['anna'] });
    expect(await drive(service.delete('anna'))).to.equal(ChatStatus.done);
    expect(await drive(service.create('x'.repeat(21)))).to.equal(ChatStatus.nameTooLong);
    expect(await drive(service.create('\ud800'))).to.equal(ChatStatus.failed);
  });

  it('finds the leader by default, and returns notLeader when pinned to a follower', async () => {
    const { cluster, client, drive } = await openSimulated();
    const follower = openChatService(client, { node: 1 });
    const first = openChatService(client, { node: 0 });
    for (const answer of [follower.create('anna'), follower.delete('anna'), follower.check('anna')])
      expect(await drive(answer)).to.equal(ChatStatus.notLeader);
    expect(await drive(follower.message('a', 'b', ''))).to.equal(ChatStatus.notLeader);
    expect(await drive(follower.list('*'))).to.deep.equal({ status: ChatStatus.notLeader, accounts: [] });
    expect(await drive(follower.fetch('a', 1))).to.deep.equal({ status: ChatStatus.notLeader, messages: [] });
    expect(await drive(follower.create('x'.repeat(21)))).to.equal(ChatStatus.nameTooLong);
    expect(await drive(first.list('*'))).to.deep.equal({ status: ChatStatus.done, accounts: [] });
    expect(await drive(first.create('anna'))).to.equal(ChatStatus.done);

    // Partition the leader so that the others elect a new one. The old leader learns of it after
    // reconnecting.
    await drive(cluster.disconnect(0, 1));
    await drive(cluster.disconnect(0, 2));
    expect(await drive(openChatService(client).create('bob'))).to.equal(ChatStatus.done);
    await drive(cluster.connect(0, 1));
    await drive(cluster.connect(0, 2));
    await drive(cluster.settled());
    const { leader } = await drive(cluster.status());
    expect(await drive(first.check('anna'))).to.equal(ChatStatus.notLeader);
    expect(await drive(openChatService(client, { node: leader ?? -1 }).check('anna'))).to.equal(
      ChatStatus.done,
    );
  });

  it('returns the failed status when a request times out', async () => {
    const { cluster, client, drive } = await openSimulated();
    await drive(cluster.crash(1));
    expect(await drive(openChatService(client, { node: 1 }).check('anna'))).to.equal(ChatStatus.failed);
    await drive(cluster.crash(2));
    const service = openChatService(client);
    expect(await drive(service.create('anna', { timeoutMs: 500 }))).to.equal(ChatStatus.failed);
    expect(await drive(service.check('anna', { timeoutMs: 500 }))).to.equal(ChatStatus.failed);
    expect(await drive(service.list('*', { timeoutMs: 500 }))).to.deep.equal({
      status: ChatStatus.failed,
      accounts: [],
    });
    // The operation that timed out is still applied exactly once, before all later operations.
    await drive(cluster.restart(2));
    expect(await drive(service.create('bob'))).to.equal(ChatStatus.done);
    expect((await drive(service.list('*'))).accounts).to.deep.equal(['anna', 'bob']);
  });

  it('throws if the client is closed or the cluster does not run the service', async () => {
    const closed = await openSimulated();
    await closed.drive(closed.client[Symbol.asyncDispose]());
    for (const service of [openChatService(closed.client), openChatService(closed.client, { node: 0 })])
      expect(await codeOf(closed.drive(service.check('anna')))).to.equal('SYNOD_CLOSED');
    const other = await openSimulated(kv);
    expect(await codeOf(other.drive(openChatService(other.client).create('anna')))).to.equal(
      'SYNOD_UNKNOWN_APPLICATION',
    );
  });
});

describe('chat service pagination', () => {
  /** Opens the service on a local in-memory replica. `meanwhile` runs after each query. */
  function openLocal(meanwhile: (apply: (operation: ChatServiceOperation) => void) => void): {
    service: ChatService;
    apply: (operation: ChatServiceOperation) => void;
  } {
    const state = Object.assign(new ApplicationStore(new MemoryJournal(), 0, application.name), {
      position: 1,
    });
    const apply = (operation: ChatServiceOperation) => void application.apply(operation, state);
    const client: ChatServiceClient = {
      execute: async (_application: unknown, operation: unknown) =>
        application.apply(operation as ChatServiceOperation, state) as never,
      query: async (_application: unknown, query: unknown) => {
        const answer = application.query(query as ChatServiceQuery, state.reader);
        meanwhile(apply);
        return answer as never;
      },
    };
    return { service: chatServiceThrough((work) => work(client)), apply };
  }

  const { create, delete: remove, message } = chatServiceOperation;
  const many = FETCH_MESSAGES_MAX + 10;

  it('lists accounts and fetches messages across several pages', async () => {
    const { service, apply } = openLocal(() => undefined);
    const names = Array.from({ length: LIST_ACCOUNTS_MAX + 10 }, (_, index) => `user ${index}`);
    for (const name of names) apply(create(name));
    expect((await service.list('user *')).accounts).to.deep.equal(names);
    for (let id = 1; id <= many; id += 1) apply(message('user 0', 'user 1', `${id}`));
    const { messages } = await service.fetch('user 1', 3);
    expect(messages.map(({ text }) => Number(text))).to.deep.equal(
      Array.from({ length: many - 2 }, (_, index) => index + 3),
    );
  });

  for (const [what, received] of [
    ['fewer', 1],
    ['as many', many],
  ] as const) {
    it(`restarts a fetch if the account is recreated with ${what} messages between two pages`, async () => {
      let changed = false;
      const { service, apply } = openLocal((meanwhile) => {
        if (changed) return;
        changed = true;
        meanwhile(remove('anna'));
        meanwhile(create('anna'));
        for (let id = 1; id <= received; id += 1) meanwhile(message('anna', 'anna', 'new'));
      });
      apply(create('anna'));
      for (let id = 1; id <= many; id += 1) apply(message('anna', 'anna', 'old'));
      const { status, messages } = await service.fetch('anna', 1);
      expect(status).to.equal(ChatStatus.done);
      expect(messages.map(({ text }) => text)).to.deep.equal(Array.from({ length: received }, () => 'new'));
    });
  }

  it('returns noSuchAccount and no messages if the account is deleted between two pages', async () => {
    const { service, apply } = openLocal((meanwhile) => meanwhile(remove('anna')));
    apply(create('anna'));
    for (let id = 1; id <= many; id += 1) apply(message('anna', 'anna', 'old'));
    expect(await service.fetch('anna', 1)).to.deep.equal({ status: ChatStatus.noSuchAccount, messages: [] });
  });
});
