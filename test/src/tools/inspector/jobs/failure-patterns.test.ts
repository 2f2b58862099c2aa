import { expect } from 'chai';
import { patternOf } from '../../../../../src/tools/inspector/api/failure-patterns.ts';

describe('the pattern of a failure', () => {
  for (const [first, second, pattern] of [
    ['timed out after 1,500 ms', 'timed out after 3.5 ms', 'timed out after … ms'],
    ['550 no mailbox <ann@example.com>', '550 no mailbox <bo.b+x@mail.example.org>', '… no mailbox <…>'],
    ['connect ECONNREFUSED 10.0.0.1:5432', 'connect ECONNREFUSED ::1:25', 'connect ECONNREFUSED …'],
    ['no order o-17.', 'no order 123e4567-e89b-12d3-a456-426614174000.', 'no order ….'],
    ['GET https://a.example/x?y: refused', 'GET http://b.example: refused', 'GET …: refused'],
    ['getaddrinfo ENOTFOUND a.example', 'getaddrinfo ENOTFOUND b', 'getaddrinfo ENOTFOUND …'],
    ['cus_QwErTyUiOpAs at [fe80::abcd]:54', 'cus_9wErTyUiOpAs at 10.0.0.1:54', '… at …'],
    ['cannot bill ann', 'cannot bill bob', 'cannot bill …'],
  ])
    it(`is '${pattern}' for '${first}'`, () => {
      expect([patternOf(first!, 'ann'), patternOf(second!, 'bob')]).to.deep.equal([pattern, pattern]);
    });
});
