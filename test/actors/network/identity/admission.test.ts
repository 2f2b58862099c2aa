import { expect } from 'chai';
import { admit, type Candidate, type PeerReport } from '../../../../actors/network/identity/admission.ts';
import { initialRecord } from '../../../../actors/network/identity/member-record.ts';
import type { Standing } from '../../../../actors/network/identity/standing.ts';

const MEMBERS = ['0', '1', '2'];
const RECORD = initialRecord('cluster', MEMBERS);

const VOLATILE: Candidate = {
  name: '0',
  listed: MEMBERS,
  listedFirst: undefined,
  policy: { membership: 'fixed', needsAll: false, canRejoin: true },
  record: RECORD,
  state: 'empty',
  joins: false,
  isLost: false,
  isVolatile: true,
  damage: undefined,
  writes: 0,
  waitedMs: 60_000,
  quietMs: 60_000,
};

function peer(name: string, standing?: Partial<Standing>): PeerReport {
  if (standing === undefined) return { name, address: name, failure: 'no response' };
  const empty = { ...RECORD, status: 'founding', hasData: false, hasQuorum: false, writes: 0 } as const;
  return { name, address: name, standing: { ...empty, ...standing } };
}

function serving(...known: string[]): Partial<Standing> {
  const nodes = Object.fromEntries(known.map((name) => [name, `id of ${name}`]));
  return { status: 'serving', hasData: true, roster: { cluster: 'cluster', nodes } };
}

describe('the admission of a node whose journal is in memory', () => {
  it('creates a cluster only with all members, because an absent one may still have the data', () => {
    const majority = [peer('1', {}), peer('2')];
    expect(admit({ ...VOLATILE, isVolatile: false }, majority).kind).to.equal('start');
    expect(admit(VOLATILE, majority).kind).to.equal('wait');
    expect(admit(VOLATILE, [peer('1', {}), peer('2', {})])).to.deep.equal({ kind: 'start' });
  });

  it('starts with a vote if every member responds, and none has seen it before', () => {
    const verdict = admit(VOLATILE, [peer('1', serving('1')), peer('2', {})]);
    expect(verdict).to.include({ kind: 'start' }).and.not.to.have.property('endedLives');
  });

  it('waits while a member that may have seen its earlier run does not respond', () => {
    const peers = [peer('1', serving('1', '2')), peer('2')];
    expect(admit({ ...VOLATILE, isVolatile: false }, peers).kind).to.equal('start');
    expect(admit(VOLATILE, peers).kind).to.equal('wait');
  });

  it('starts without a vote if any member has seen it before', () => {
    const peers = [peer('1', serving('1', '2')), peer('2', serving('0', '1', '2'))];
    expect(admit(VOLATILE, peers)).to.deep.include({ kind: 'start', endedLives: [] });
  });
});
