import { expect } from 'chai';
import { pack, unpack } from '../../../../actors/encoding/codec.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ApplicationStore } from '../../../../machines/replication/application/application-store.ts';
import {
  type AccountsPage,
  type ChatServiceOperation,
  type ChatServiceQuery,
  chatService,
  chatServiceOperation,
  chatServiceQuery,
  DISCARDS_MAX,
  FETCH_MESSAGES_MAX,
  LIST_ACCOUNTS_MAX,
  LIST_CHECKED_MAX,
  type MessagesPage,
  PATTERN_CHARACTERS_MAX,
  REQUEST_TEXT_BYTES_MAX,
  statusWithoutAccounts,
} from '../../../../src/applications/chat-service/application.ts';
import { ChatStatus } from '../../../../src/applications/chat-service/chat-status.ts';
import fc from '../../../fast-check.ts';

const { create, delete: remove, message } = chatServiceOperation;
const { check, list, fetch } = chatServiceQuery;

/** Opens the service with all inputs and outputs passing through msgpack, as they do for a real client. */
function openService() {
  const journal = new MemoryJournal();
  let state = Object.assign(new ApplicationStore(journal, 0, chatService.name), { position: 1 });
  let transaction = 0;
  const applyUnchecked = (operation: unknown) =>
    unpack(pack(chatService.apply(unpack(pack(operation)) as ChatServiceOperation, state))) as ChatStatus;
  const queryUnchecked = (query: unknown) =>
    unpack(pack(chatService.query(unpack(pack(query)) as ChatServiceQuery, state.reader))) as
      | ChatStatus
      | AccountsPage
      | MessagesPage;
  return {
    applyUnchecked,
    queryUnchecked,
    apply: (operation: ChatServiceOperation) => {
      chatService.check?.(operation);
      return applyUnchecked(operation);
    },
    query: (query: ChatServiceQuery) => queryUnchecked(query),
    /** Returns the first page of matching accounts. */
    list: (pattern: string) => (queryUnchecked(list(pattern)) as AccountsPage).accounts,
    /** Returns the first page of messages, or an error status. */
    fetch: (name: string, id: number) => {
      const page = queryUnchecked(fetch(name, id));
      return typeof page === 'number' ? page : (page as MessagesPage).messages;
    },
    /** Flushes the state to the journal and reloads it. */
    restart: () => {
      const writes: JournalWrite[] = [];
      state.records.takeDirty(writes, ++transaction);
      journal.commit(writes, () => undefined);
      state = Object.assign(new ApplicationStore(journal, 0, chatService.name), { position: 1 });
    },
    keys: (prefix: string) => [...state.scan(prefix)].map(([key]) => key),
  };
}

describe('the chat service application', () => {
  it('creates an account only once, and finds it by its case-sensitive name', () => {
    const service = openService();
    expect(service.query(check('anna'))).to.equal(ChatStatus.noSuchAccount);
    expect(service.apply(create('anna'))).to.equal(ChatStatus.done);
    expect(service.apply(create('anna'))).to.equal(ChatStatus.failed);
    expect(service.query(check('anna'))).to.equal(ChatStatus.done);
    expect(service.query(check('Anna'))).to.equal(ChatStatus.noSuchAccount);
  });

  it('rejects an empty account name', () => {
    const service = openService();
    expect(service.apply(create(''))).to.equal(ChatStatus.failed);
    expect(service.query(check(''))).to.equal(ChatStatus.noSuchAccount);
    expect(service.apply(remove(''))).to.equal(ChatStatus.noSuchAccount);
  });

  it('measures name length in code points', () => {
    const service = openService();
    expect(service.apply(create('😀'.repeat(20)))).to.equal(ChatStatus.done);
    expect(service.list('?'.repeat(20))).to.deep.equal(['😀'.repeat(20)]);
    expect(service.apply(create('😀'.repeat(21)))).to.equal(ChatStatus.nameTooLong);
    expect(service.apply(create('é'.repeat(20)))).to.equal(ChatStatus.done);
    expect(service.apply(create('x'.repeat(21)))).to.equal(ChatStatus.nameTooLong);
  });

  it('measures message length in code points', () => {
    const service = openService();
    service.apply(create('anna'));
    expect(service.apply(message('anna', 'anna', '😀'.repeat(500)))).to.equal(ChatStatus.done);
    expect(service.apply(message('anna', 'anna', '😀'.repeat(501)))).to.equal(ChatStatus.textTooLong);
    expect(service.fetch('anna', 1)).to.deep.equal([['anna', '😀'.repeat(500)]]);
  });

  it('lists accounts in creation order, with a recreated account last', () => {
    const service = openService();
    for (const name of ['zoe', 'bob', 'anna']) service.apply(create(name));
    expect(service.list('*')).to.deep.equal(['zoe', 'bob', 'anna']);
    service.apply(remove('zoe'));
    service.apply(create('zoe'));
    expect(service.list('*')).to.deep.equal(['bob', 'anna', 'zoe']);
    expect(service.list('[a-b]*')).to.deep.equal(['bob', 'anna']);
    expect(service.list('nobody')).to.deep.equal([]);
  });

  it('fetches the messages of an account from any id, including messages sent to itself', () => {
    const service = openService();
    for (const name of ['anna', 'bob']) service.apply(create(name));
    service.apply(message('bob', 'anna', 'first'));
    service.apply(message('anna', 'bob', 'other'));
    service.apply(message('anna', 'anna', '  to myself '));
    expect(service.fetch('anna', 1)).to.deep.equal([
      ['bob', 'first'],
      ['anna', '  to myself '],
    ]);
    expect(service.fetch('anna', 2)).to.deep.equal([['anna', '  to myself ']]);
    expect(service.fetch('anna', 3)).to.equal(ChatStatus.noSuchMessage);
    expect(service.fetch('anna', 1e300)).to.equal(ChatStatus.noSuchMessage);
  });

  for (const id of [0, -1, 1.5, Number.NaN, Number.NEGATIVE_INFINITY]) {
    it(`rejects a fetch with the invalid message id ${id}`, () => {
      const service = openService();
      service.apply(create('anna'));
      service.apply(message('anna', 'anna', 'hello'));
      expect(service.fetch('anna', id)).to.equal(ChatStatus.failed);
    });
  }

  it('returns noSuchMessage for an account that has no messages', () => {
    const service = openService();
    service.apply(create('anna'));
    expect(service.fetch('anna', 1)).to.equal(ChatStatus.noSuchMessage);
  });

  it('deletes the messages that a deleted account received, but not those it sent', () => {
    const service = openService();
    for (const name of ['anna', 'bob']) service.apply(create(name));
    service.apply(message('anna', 'bob', 'stays'));
    service.apply(message('bob', 'anna', 'goes'));
    expect(service.apply(remove('anna'))).to.equal(ChatStatus.done);
    expect(service.apply(remove('anna'))).to.equal(ChatStatus.noSuchAccount);
    expect(service.fetch('anna', 1)).to.equal(ChatStatus.noSuchAccount);
    expect(service.fetch('bob', 1)).to.deep.equal([['anna', 'stays']]);
    expect(service.apply(message('anna', 'bob', 'from nobody'))).to.equal(ChatStatus.noSuchAccount);
    expect(service.apply(message('bob', 'anna', 'to nobody'))).to.equal(ChatStatus.noSuchAccount);
    service.apply(create('anna'));
    expect(service.fetch('anna', 1)).to.equal(ChatStatus.noSuchMessage);
    service.apply(message('bob', 'anna', 'again'));
    expect(service.fetch('anna', 1)).to.deep.equal([['bob', 'again']]);
  });

  it('garbage-collects the messages of a deleted account incrementally, without exposing them', () => {
    const service = openService();
    service.apply(create('anna'));
    const received = 3 * DISCARDS_MAX - 1;
    for (let i = 0; i < received; i += 1) service.apply(message('anna', 'anna', `${i}`));
    service.apply(remove('anna'));
    expect(service.keys('message/')).to.have.length(received - DISCARDS_MAX);
    service.apply(create('anna'));
    service.restart();
    expect(service.keys('message/')).to.have.length(DISCARDS_MAX - 1);
    expect(service.fetch('anna', 1)).to.equal(ChatStatus.noSuchMessage);
    // A message to the recreated account, which the final delete must also discard.
    service.apply(message('anna', 'anna', 'new'));
    expect(service.keys('message/')).to.have.length(1);
    service.apply(remove('anna'));
    expect(service.keys('')).to.deep.equal(['next']);
  });

  it('returns messages in pages', () => {
    const service = openService();
    service.apply(create('anna'));
    for (let i = 0; i <= FETCH_MESSAGES_MAX; i += 1) service.apply(message('anna', 'anna', `${i}`));
    const first = service.query(fetch('anna', 1)) as MessagesPage;
    expect([first.messages.length, first.next]).to.deep.equal([FETCH_MESSAGES_MAX, FETCH_MESSAGES_MAX + 1]);
    const second = service.query(fetch('anna', FETCH_MESSAGES_MAX + 1)) as MessagesPage;
    expect([second.messages.length, second.next]).to.deep.equal([1, null]);
    expect(second.account).to.equal(first.account);
    service.apply(remove('anna'));
    service.apply(create('anna'));
    service.apply(message('anna', 'anna', ''));
    expect((service.query(fetch('anna', 1)) as MessagesPage).account).not.to.equal(first.account);
  });

  it('lists accounts in pages, and limits the accounts examined per page', () => {
    const service = openService();
    for (let i = 0; i <= LIST_CHECKED_MAX; i += 1) service.apply(create(`user ${i}`));
    const all = service.query(list('*')) as AccountsPage;
    expect([all.accounts.length, all.next]).to.deep.equal([LIST_ACCOUNTS_MAX, LIST_ACCOUNTS_MAX]);
    const last = `user ${LIST_CHECKED_MAX}`;
    const some = service.query(list(last)) as AccountsPage;
    expect(some).to.deep.equal({ accounts: [], next: LIST_CHECKED_MAX });
    expect(service.query(list(last, LIST_CHECKED_MAX))).to.deep.equal({ accounts: [last], next: null });
  });

  const long = 'x'.repeat(21);
  const longText = 'y'.repeat(501);
  const invalidRequests: readonly (readonly [what: string, request: unknown, status: ChatStatus])[] = [
    [
      'an overlong recipient name combined with other errors',
      message('nobody', long, longText),
      ChatStatus.nameTooLong,
    ],
    [
      'an overlong sender name combined with other errors',
      message(long, 'nobody', longText),
      ChatStatus.nameTooLong,
    ],
    [
      'an overlong message to a missing account',
      message('nobody', 'nobody', longText),
      ChatStatus.textTooLong,
    ],
    ['a missing sender', message('nobody', 'anna', 'x'), ChatStatus.noSuchAccount],
    ['a missing recipient', message('anna', 'nobody', 'x'), ChatStatus.noSuchAccount],
    ['an overlong name combined with an invalid id', fetch(long, 0), ChatStatus.nameTooLong],
    ['a missing account combined with an invalid id', fetch('nobody', 0), ChatStatus.noSuchAccount],
    ['creating an overlong name', create(long), ChatStatus.nameTooLong],
    ['deleting an overlong name', remove(long), ChatStatus.nameTooLong],
    ['checking an overlong name', check(long), ChatStatus.nameTooLong],
    ['an overlong pattern', list('*'.repeat(PATTERN_CHARACTERS_MAX + 1)), ChatStatus.failed],
    ['a name that is not a string', create(5 as never), ChatStatus.failed],
    ['a message that is not a string', message('anna', 'anna', null as never), ChatStatus.failed],
    ['an id that is not a number', fetch('anna', '1' as never), ChatStatus.failed],
    ['a negative list cursor', list('*', -1), ChatStatus.failed],
    ['an unknown operation type', [9, 'anna'], ChatStatus.notSupported],
    ['a request that is not an array', 'create', ChatStatus.notSupported],
    ['nothing', null, ChatStatus.notSupported],
  ];
  for (const [what, request, status] of invalidRequests) {
    it(`returns status ${status} and changes nothing for ${what}`, () => {
      const service = openService();
      service.apply(create('anna'));
      const isQuery = Array.isArray(request) && request[0] >= check('')[0];
      expect(isQuery ? service.queryUnchecked(request) : service.applyUnchecked(request)).to.equal(status);
      expect(service.list('*')).to.deep.equal(['anna']);
      expect(service.fetch('anna', 1)).to.equal(ChatStatus.noSuchMessage);
    });
  }

  it('returns notSupported for an unknown operation, a query sent as an operation, and an operation sent as a query', () => {
    const service = openService();
    expect(service.applyUnchecked([9, 'anna'])).to.equal(ChatStatus.notSupported);
    expect(service.applyUnchecked(check('anna'))).to.equal(ChatStatus.notSupported);
    expect(service.queryUnchecked(create('anna'))).to.equal(ChatStatus.notSupported);
    expect(service.list('*')).to.deep.equal([]);
  });

  it('determines the status of an invalid request without reading any account', () => {
    expect(statusWithoutAccounts(create(long))).to.equal(ChatStatus.nameTooLong);
    expect(statusWithoutAccounts(message('a', 'b', longText))).to.equal(ChatStatus.textTooLong);
    expect(statusWithoutAccounts(create('\ud800'))).to.equal(ChatStatus.failed);
    expect(statusWithoutAccounts(create('anna'))).to.equal(undefined);
    expect(statusWithoutAccounts(fetch('anna', 0))).to.equal(undefined);
  });

  it('rejects a string over the request size limit on the client', () => {
    expect(() => chatService.check?.(message('a', 'b', 'x'.repeat(REQUEST_TEXT_BYTES_MAX + 1))))
      .to.throw()
      .with.property('code', 'SYNOD_VALUE_TOO_LARGE');
    expect(() => chatService.check?.(null as never)).not.to.throw();
  });

  it('matches an in-memory model for random operations and restarts', async () => {
    const name = fc.constantFrom('anna', 'bob', 'c c', '', long);
    const step = fc.oneof(
      fc.record({ do: fc.constant('create' as const), name }),
      fc.record({ do: fc.constant('delete' as const), name }),
      fc.record({
        do: fc.constant('message' as const),
        from: name,
        to: name,
        text: fc.constantFrom('', 'hi', longText),
      }),
      fc.record({ do: fc.constant('restart' as const) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const service = openService();
        const model = new Map<string, [string, string][]>();
        for (const each of steps) {
          if (each.do === 'restart') service.restart();
          else if (each.do === 'create') {
            const status = each.name === long ? 101 : each.name === '' || model.has(each.name) ? 199 : 0;
            expect(service.apply(create(each.name))).to.equal(status);
            if (status === 0) model.set(each.name, []);
          } else if (each.do === 'delete') {
            const status = each.name === long ? 101 : model.delete(each.name) ? 0 : 102;
            expect(service.apply(remove(each.name))).to.equal(status);
          } else {
            const { from, to, text } = each;
            const isKnown = model.has(from) && model.has(to);
            const status = from === long || to === long ? 101 : text === longText ? 103 : isKnown ? 0 : 102;
            expect(service.apply(message(from, to, text))).to.equal(status);
            if (status === 0) model.get(to)?.push([from, text]);
          }
          expect(service.list('*')).to.deep.equal([...model.keys()]);
          for (const [account, messages] of model) {
            expect(service.fetch(account, 1)).to.deep.equal(messages.length > 0 ? messages : 1);
            expect(service.fetch(account, 2)).to.deep.equal(messages.length > 1 ? messages.slice(1) : 1);
          }
        }
      }),
      { numRuns: 150 },
    );
  });
});
