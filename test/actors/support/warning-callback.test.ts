import { expect } from 'chai';
import { ClosedError, type Warning } from '../../../actors/support/errors.ts';
import { warningCallback } from '../../../actors/support/isolated-callback.ts';

describe('warningCallback', () => {
  it('passes on a warning that has a code, and wraps any other', () => {
    const warnings: Warning[] = [];
    const [coded, plain] = [new ClosedError('a call'), new Error('the mailbox is full')];
    for (const error of [coded, plain]) warningCallback((warning) => void warnings.push(warning))(error);
    expect(warnings[0]).to.equal(coded);
    expect(warnings[1]).to.include({ code: 'SYNOD_WARNING', message: plain.message, cause: plain });
  });
});
