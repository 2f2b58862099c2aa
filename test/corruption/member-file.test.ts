import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { seededRandom } from '../../actors/core/world.ts';
import {
  initialRecord,
  type MemberRecord,
  memberFileIn,
} from '../../actors/network/identity/member-record.ts';
import { withNextRun } from '../../actors/network/identity/runs.ts';
import { useSeed } from '../seeds.ts';
import { useTemporaryFolder } from '../temporary-folder.ts';
import { DAMAGES } from './damages.ts';

/**
 * Much smaller than a disk sector, so that some damaged files are still valid JSON and only the checksum can
 * reject them.
 */
const SECTOR_BYTES = 16;

const RECORD: MemberRecord = {
  ...initialRecord('cluster', ['0', '1', '2']),
  roster: { cluster: 'cluster', nodes: { 0: 'first', 1: 'second', 2: 'third' } },
  addresses: { 1: '192.0.2.1:7000', 2: '192.0.2.2:7000' },
  runs: withNextRun(withNextRun([], 1234, 0), 5678, 90),
};

describe('a damaged member.json', () => {
  const folder = useTemporaryFolder();

  for (const [name, damage] of Object.entries(DAMAGES))
    it(`yields the original record or a named error after ${name} at any position`, () => {
      const random = seededRandom(useSeed());
      const store = memberFileIn(folder());
      const path = join(folder(), 'member.json');
      store.write(RECORD);
      const intact = readFileSync(path);
      let rejections = 0;
      for (let position = 0; position < intact.length; position += SECTOR_BYTES) {
        const file = Buffer.from(intact);
        writeFileSync(path, damage(file, file.subarray(position, position + SECTOR_BYTES), random));
        let record: MemberRecord | undefined;
        try {
          record = store.read();
        } catch (error) {
          expect(error, `at ${position}`).to.have.property('code', 'SYNOD_CORRUPT_FOLDER');
          expect(error).to.have.property('message').that.contains('member.json');
          rejections += 1;
          continue;
        }
        expect(record, `at ${position}`).to.deep.equal(RECORD);
      }
      expect(rejections).to.be.greaterThan(0);
    });
});
