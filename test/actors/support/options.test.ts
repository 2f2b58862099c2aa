import { expect } from 'chai';
import { BadOptionError } from '../../../actors/support/errors.ts';
import {
  checkOptions,
  countMax,
  flag,
  milliseconds,
  number,
  oneOf,
  optionsOf,
  required,
  text,
  whole,
  withDefaults,
} from '../../../actors/support/options.ts';
import fc from '../../fast-check.ts';

interface Times {
  readonly beatMs?: number;
  readonly silenceMs?: number;
}

interface Options {
  readonly folder: string;
  readonly copies?: number;
  readonly isLoud?: boolean;
  readonly mode?: 'slow' | 'quick';
  readonly times?: Times;
}

const DEFAULTS = { beatMs: 10, silenceMs: 100 };
const RULE = required(
  optionsOf<Options>({
    folder: required(text),
    copies: whole(1, 9),
    isLoud: flag,
    mode: oneOf(['slow', 'quick']),
    times: optionsOf<Times>(
      { beatMs: milliseconds(1), silenceMs: milliseconds(1) },
      { defaults: DEFAULTS, orders: [{ less: 'beatMs', than: 'silenceMs' }] },
    ),
  }),
);

const VALID = { folder: './data', copies: 3, isLoud: true, mode: 'slow', times: { beatMs: 5 } };

function errorMessageOf(options: unknown): string | undefined {
  try {
    checkOptions(RULE, options);
    return undefined;
  } catch (error) {
    expect(error).to.be.instanceOf(BadOptionError).with.property('code', 'SYNOD_BAD_OPTION');
    return (error as Error).message;
  }
}

describe('option validation', () => {
  it('accepts valid options, and treats undefined as the default', () => {
    expect(errorMessageOf(VALID)).to.equal(undefined);
    expect(errorMessageOf({ folder: 'x', copies: undefined, times: { beatMs: undefined } })).to.equal(
      undefined,
    );
    expect(withDefaults<object>(DEFAULTS, { beatMs: undefined, silenceMs: 7 })).to.deep.equal({
      beatMs: 10,
      silenceMs: 7,
    });
  });

  it('rejects an unknown option and suggests the closest known name', () => {
    expect(errorMessageOf({ ...VALID, Folder: 'x' })).to.equal(
      'Folder: unknown option; did you mean folder?',
    );
    expect(errorMessageOf({ ...VALID, times: { baetMs: 5 } })).to.equal(
      'times.baetMs: unknown option; did you mean beatMs?',
    );
    expect(errorMessageOf({ ...VALID, colour: 'x' })).to.match(
      /^colour: .* valid options are folder, copies, isLoud, mode, times$/,
    );
    expect(errorMessageOf({ ...VALID, constructor: 1 })).to.match(/^constructor: unknown option/);
  });

  it('suggests a missing await if a value is a promise', () => {
    expect(errorMessageOf({ ...VALID, folder: Promise.resolve('a') })).to.equal(
      'folder: expected a non-empty string; received a promise. Is an `await` missing?',
    );
  });

  it('rejects an invalid value with a message that shows the value and what is expected', () => {
    expect(errorMessageOf({ ...VALID, copies: '3' })).to.equal(
      'copies: expected an integer from 1 to 9; received "3"',
    );
    expect(errorMessageOf({ ...VALID, times: { beatMs: Number.NaN } })).to.match(
      /^times\.beatMs: expected .* >= 1\b.*; received NaN/,
    );
    expect(errorMessageOf({ ...VALID, times: { beatMs: Number.POSITIVE_INFINITY } })).to.match(
      /^times\.beatMs: expected .*; received Infinity$/,
    );
    expect(errorMessageOf({ ...VALID, mode: 'quik' })).to.match(
      /^mode: expected one of 'slow', 'quick'; received "quik"/,
    );
    expect(errorMessageOf({ copies: 3 })).to.match(/^folder: expected .*; received undefined/);
    expect(errorMessageOf(undefined)).to.match(
      /^options: expected an object with options \(folder, .*; received undefined/,
    );
    expect(errorMessageOf({ ...VALID, folder: 'x'.repeat(1e6), copies: 0 })).to.have.length.below(200);
  });

  it('checks ordering constraints between options, using defaults for omitted ones', () => {
    expect(errorMessageOf({ ...VALID, times: { beatMs: 100 } })).to.equal(
      'times.beatMs: expected less than times.silenceMs (by default 100); received 100',
    );
    expect(errorMessageOf({ ...VALID, times: { silenceMs: 10 } })).to.equal(
      'times.silenceMs: expected more than times.beatMs (by default 10); received 10',
    );
    expect(errorMessageOf({ ...VALID, times: { beatMs: 100, silenceMs: 101 } })).to.equal(undefined);
  });

  it('accepts only numbers within the range for a numeric rule', async () => {
    await fc.assert(
      fc.property(fc.anything(), fc.double(), (value, min) => {
        fc.pre(!Number.isNaN(min));
        if (number(min).accepts(value)) expect(value).to.be.a('number').that.is.at.least(min);
        if (countMax(0).accepts(value))
          expect(value).to.satisfy((n: number) => n === Infinity || Number.isInteger(n));
      }),
    );
  });

  it('throws only BadOptionError for arbitrary input', async () => {
    await fc.assert(
      fc.property(fc.anything({ withBigInt: true, withDate: true }), (value) => void errorMessageOf(value)),
    );
  });
});
