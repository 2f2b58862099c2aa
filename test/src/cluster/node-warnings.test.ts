import { expect } from 'chai';
import { SynodError } from '../../../actors/support/errors.ts';
import { nodeWarningCallback } from '../../../src/cluster/node-warnings.ts';
import { failureWarner } from '../../../src/durable/client/failure-warnings.ts';
import { ScheduleSkippingError } from '../../../src/durable/logic/schedules/errors.ts';
import { flushEqualWarnings } from '../../../src/support/equal-warnings.ts';
import { catchWarnings } from '../../printed-warnings.ts';

/** Returns the names of the warnings that become process warnings. */
function emitted(names: readonly string[]): string[] {
  using warnings = catchWarnings();
  const warn = nodeWarningCallback();
  for (const name of names) warn(new SynodError(`SYNOD_${name}`, name));
  return warnings.map(({ message }) => message);
}

describe('the warnings of nodes without onWarning', () => {
  it('are printed if the application must act, or if their code is new', () => {
    const names = ['UPGRADE_PENDING', 'BAD_SCHEMAS', 'BAD_ATTRIBUTES', 'CLOSE_FAILED', 'NEW_CODE'];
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

describe('equal warnings about many actors', () => {
  beforeEach(flushEqualWarnings);

  it('are printed once, and counted before the process exits', () => {
    using warnings = catchWarnings();
    const listeners = process.listeners('beforeExit');
    const warn = nodeWarningCallback();
    for (let index = 0; index < 1000; index++) {
      warn(new SynodError('SYNOD_DELAY_LOST', `order/o-${index} has lost its delay`));
      warn(
        new ScheduleSkippingError(`s${index}`, 3, { machine: 'job', id: `s${index}@2030-01-01T00:00:00Z` }),
      );
    }
    warn(new SynodError('SYNOD_DELAY_LOST', 'order/o-1 has lost another delay'));
    expect(warnings).to.have.length(3);
    for (const listener of process.listeners('beforeExit')) if (!listeners.includes(listener)) listener(0);
    expect(warnings.slice(3).map(({ message }) => message.slice(0, 56))).to.deep.equal([
      '999 more warnings were equal. The last one: order/o-999 ',
      '999 more warnings were equal. The last one: the schedule',
    ]);
  });

  it('include the failures of a machine whose errors differ only in the id', () => {
    using warnings = catchWarnings();
    const warn = failureWarner();
    for (const id of ['1', 'a.b', '(', 'x\ny']) warn({ machine: 'mail', id }, new Error(`no user ${id}`));
    warn({ machine: 'mail', id: '2' }, new Error('the disk is full'));
    warn({ machine: 'sms', id: '1' }, new Error('no user 1'));
    flushEqualWarnings();
    expect(warnings.map(({ message }) => message.replace(/ has failed.*/s, ''))).to.deep.equal([
      "mail '1'",
      "mail '2'",
      "sms '1'",
      "3 more warnings were equal. The last one: mail 'x\\u000ay'",
    ]);
  });
});
