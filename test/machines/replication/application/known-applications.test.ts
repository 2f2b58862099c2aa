import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { KnownApplications } from '../../../../machines/replication/application/known-applications.ts';
import {
  decodeChunk,
  encodeChunk,
  type NamedOperation,
} from '../../../../machines/replication/sessions/command.ts';
import { seeds } from '../../../seeds.ts';
import { openChunk } from '../counter.ts';

/** Names that end in each other, on both sides of the length at which msgpack changes the header of a string. */
const NAMES = ['v', 'kv', 'my-kv', 'a'.repeat(31), 'a'.repeat(32), `-${'a'.repeat(45)}`, 'a'.repeat(45)];

function chunkOf(...operations: NamedOperation[]): Uint8Array {
  return encodeChunk({ kind: 'operations', session: 1, first: 1, acknowledged: 0, operations });
}

describe('KnownApplications', () => {
  it('replaces exactly the operations for other applications', () => {
    for (const seed of seeds(300, 10_000)) {
      const random = seededRandom(seed);
      const pick = () => NAMES[random.integer(0, NAMES.length - 1)]!;
      const names = NAMES.filter(() => random.next() < 0.5);
      const operations = Array.from({ length: random.integer(1, 3) }, (): NamedOperation => [pick(), pick()]);
      const filtered = decodeChunk(new KnownApplications(names).rejectOthers(chunkOf(...operations)));
      const expected = operations.map((named) => (names.includes(named[0]) ? named : ['', null]));
      expect(filtered).to.have.deep.property('operations', expected);
    }
  });

  it('passes on other chunks unchanged, even if they are malformed', () => {
    const known = new KnownApplications(['kv']);
    for (const chunk of [
      openChunk(),
      chunkOf(['kv', 1]),
      chunkOf(['other', 1]).subarray(0, -1),
      new Uint8Array(),
    ])
      expect(known.rejectOthers(chunk)).to.equal(chunk);
  });
});
