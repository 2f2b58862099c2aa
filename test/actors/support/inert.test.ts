import { expect } from 'chai';
import { SynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';
import { warningCallback } from '../../../actors/support/isolated-callback.ts';
import { catchWarnings } from '../../printed-warnings.ts';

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
    using warnings = catchWarnings();
    warningCallback()(error);
    expect(warnings[0])
      .to.be.instanceOf(SynodError)
      .and.to.include({ code: 'SYNOD_WARNING', message: 'actor \\u001b[2J' });
    expect(error.message).to.equal('actor \x1b[2J');
  });

  it('cannot begin a line of a default warning or of its detail', () => {
    using warnings = catchWarnings();
    warningCallback()(new SynodError('SYNOD_WARNING', 'a\nINFO b'));
    warningCallback()(
      Object.assign(new SynodError('SYNOD_WARNING', 'a'), { detail: '\x1b[2J\nINFO b\n at c' }),
    );
    expect(warnings[0]!.message).to.equal('a\n  INFO b');
    expect(warnings[1]).to.have.property('detail', '\\u001b[2J\n  INFO b\n at c');
  });
});
