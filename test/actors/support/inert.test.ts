import { expect } from 'chai';
import { SynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';
import { warningCallback } from '../../../actors/support/isolated-callback.ts';

describe('the text of users on a terminal', () => {
  it('has escapes for controls, line breaks and changes of direction', () => {
    expect(inert('\x1b[2J\x9b\r\n\u202e\u2066\u200b')).to.equal(
      '\\u001b[2J\\u009b\\u000d\\u000a\\u202e\\u2066\\u200b',
    );
  });

  it('keeps tabs, emoji and the writing of every language', () => {
    const text = 'a\tb ❤️ 👩‍💻 日本\u3000語 می\u200cروم e\u0301';
    expect(inert(text)).to.equal(text);
  });

  it('is escaped in a default warning, which keeps its class and its code', () => {
    const error = new SynodError('SYNOD_WARNING', 'actor \x1b[2J');
    const { emitWarning } = process;
    let emitted: unknown;
    process.emitWarning = (warning) => {
      emitted = warning;
    };
    try {
      warningCallback()(error);
    } finally {
      process.emitWarning = emitWarning;
    }
    expect(emitted)
      .to.be.instanceOf(SynodError)
      .and.to.include({ code: 'SYNOD_WARNING', message: 'actor \\u001b[2J' });
    expect(error.message).to.equal('actor \x1b[2J');
  });
});
