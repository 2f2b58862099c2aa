import { expect } from 'chai';
import {
  changeState,
  type RequestState,
  WAITING,
} from '../../../../../src/durable/shard/limiter/permit-request.ts';

const permit = { hasRate: false, grantedMs: 1 };
const GRANTED: RequestState = { kind: 'granted', permit };
const SENT: RequestState = { kind: 'sent', permit };
const RELEASED: RequestState = { kind: 'released', permit, successor: undefined };

describe('a request for a permit', () => {
  for (const [mistake, state, next] of [
    ['be sent without a permit', WAITING, SENT],
    ['get a second permit', GRANTED, GRANTED],
    ['be sent twice', SENT, SENT],
    ['get a permit after its release', RELEASED, GRANTED],
  ] as const)
    it(`cannot ${mistake}`, () => {
      const request = { state };
      expect(() => changeState(request, next)).to.throw(`from ${state.kind} to ${next.kind}`);
      expect(request.state).to.equal(state);
    });
});
