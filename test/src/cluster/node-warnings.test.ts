import { expect } from 'chai';
import { SynodError } from '../../../actors/support/errors.ts';
import { nodeWarningCallback } from '../../../src/cluster/node-warnings.ts';

/** Returns the names of the warnings that become process warnings. */
function emitted(names: readonly string[]): string[] {
  const seen: string[] = [];
  const { emitWarning } = process;
  process.emitWarning = (warning) => void seen.push((warning as Error).message);
  try {
    const warn = nodeWarningCallback();
    for (const name of names) warn(new SynodError(`SYNOD_${name}`, name));
  } finally {
    process.emitWarning = emitWarning;
  }
  return seen;
}

describe('the warnings of nodes without onWarning', () => {
  it('are printed if the application must act, or if their code is new', () => {
    const names = [
      'UPGRADE_PENDING',
      'BAD_SCHEMAS',
      'BAD_ATTRIBUTES',
      'CHILD_LOST',
      'CLOSE_FAILED',
      'NEW_CODE',
    ];
    expect(emitted(names)).to.deep.equal(names);
  });

  it('are not printed for a failed connection or a frame that is sent again', () => {
    expect(emitted(['NOT_REACHED', 'CERTIFICATE_MISSING', 'BAD_FRAME'])).to.deep.equal([]);
  });

  it('report a pending upgrade once for all shards, and every lost lease', () => {
    const names = ['BAD_QUEUES', 'BAD_QUEUES', 'LEASE_LOST', 'LEASE_LOST'];
    expect(emitted(names)).to.deep.equal(names.slice(1));
  });
});
