import { expect } from 'chai';
import { answersTo, type QueriedState } from '../../../../machines/replication/sessions/queries.ts';
import { RESULT_BYTES_MAX } from '../../../../machines/shared/limits.ts';

describe('the answers to a batch of queries', () => {
  it('continue after one that is too large to send', () => {
    const state: QueriedState = {
      directAccess: () => undefined,
      query: (_, query) => (query === 'large' ? new Uint8Array(RESULT_BYTES_MAX + 1) : query),
    };
    const queries = ['first', 'large', 'last'].map((query) => ['shop', query] as const);
    const [message] = answersTo({ client: 'clients/anna', id: 1, queries }, state);
    const answers = [...message!.answers] as readonly unknown[][];
    expect(answers.map(([answer, code]) => answer ?? code)).to.deep.equal([
      'first',
      'SYNOD_RESULT_TOO_LARGE',
      'last',
    ]);
  });
});
