import { expect } from 'chai';
import { MembershipChangesPersist } from '../../../../src/protocols/replicated-log/invariants/membership-changes-persist.ts';
import { Violation } from '../../../../src/tools/simulation/violation.ts';

describe('MembershipChangesPersist', () => {
  it('requires the members of a completed change to remain, in any order', () => {
    const members = new MembershipChangesPersist();
    members.check(['0', '1']);
    members.changeRequested();
    members.ended(['0', '1', '2']);
    members.check(['2', '0', '1']);
    expect(() => members.check(['0', '1'])).to.throw(Violation, 'changed to 0 1 2, but are now 0 1');
  });

  it('allows different members while another change is in flight, or after one was abandoned', () => {
    const members = new MembershipChangesPersist();
    members.changeRequested();
    members.changeRequested();
    members.ended(['0', '1', '2']);
    members.check(['0']);
    members.ended(undefined);
    members.check(['0']);
    members.changeRequested();
    members.ended(['0', '3']);
    expect(() => members.check(['0'])).to.throw(Violation);
  });
});
