import { expect } from 'chai';
import { PROTOCOL_NAMES } from '../../../../src/cluster/protocols.ts';
import { Releases } from './releases.ts';

/** No store is written unless something asks for it. */
const UNSAVED = { settings: { writeBehindMs: 600_000 } };
/** After this time, an idle node has journaled its checksums. */
const IDLE_MS = 300;

const codesOf = ({ stops }: Releases): string[] => [...new Set(stops.map(({ code }) => code))];

for (const protocol of PROTOCOL_NAMES)
  describe(`a ${protocol} cluster whose code is edited without a new version`, () => {
    for (const [old, edited] of [
      ['1', '1=2'],
      ['1', '2 1=2'],
      ['?1', '?2'],
    ] as const)
      for (const idleMs of [0, IDLE_MS])
        it(`keeps the results of ${old} that were acknowledged ${idleMs} ms before a kill, and refuses ${edited}`, async () => {
          await using releases = await Releases.start(protocol, old, UNSAVED);
          for (let count = 0; count < 3; count++) await releases.credit();
          await releases.wait(idleMs);
          await releases.kill();
          await releases.start(edited);
          await releases.wait(5000);
          expect(codesOf(releases)).to.deep.equal(['SYNOD_REPLAY_DIFFERS']);
          await releases.kill();
          await releases.start(old);
          expect(await releases.balances()).to.deep.equal([3, 3, 3]);
        });

    it('does not let a node that has missed the operations apply them first', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      await releases.credit();
      await releases.close([2]);
      await releases.credit();
      await releases.kill();
      await releases.start('1=2', [1, 2]);
      await releases.wait(5000);
      expect(codesOf(releases)).to.deep.equal(['SYNOD_REPLAY_DIFFERS']);
      await releases.kill();
      await releases.start('1');
      expect(await releases.balances()).to.deep.equal([2, 2, 2]);
    });

    it('starts after a kill if the checksums show the same results', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      await releases.credit();
      await releases.wait(IDLE_MS);
      await releases.kill();
      await releases.start('1=1');
      expect([await releases.credit(), codesOf(releases)]).to.deep.equal([2, []]);
    });

    it('keeps serving while one node after the other is killed under load, and gets a harmless edit', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      for (const node of [1, 0, 2]) {
        await releases.credit();
        await releases.kill([node]);
        await releases.credit();
        await releases.start('1=1', [node]);
      }
      expect([await releases.credit(), codesOf(releases)]).to.deep.equal([7, []]);
      expect(await releases.balances()).to.deep.equal([7, 7, 7]);
    });

    it('applies the operations with the edited code if `replayWithVersion` says so', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      await releases.credit();
      await releases.kill();
      releases.settings.replayWithVersion = { account: '1' };
      await releases.start('1=2');
      expect(await releases.balances()).to.deep.equal([2, 2, 2]);
    });
  });
