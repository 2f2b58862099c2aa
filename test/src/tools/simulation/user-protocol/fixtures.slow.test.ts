import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { experiment } from 'synod/simulation';
import { protocol as chord } from '../../../../../fixtures/protocols/chord.ts';
import { protocol as orSet } from '../../../../../fixtures/protocols/or-set.ts';
import { protocol as ring } from '../../../../../fixtures/protocols/ring-termination.ts';
import { protocol as commit } from '../../../../../fixtures/protocols/three-phase-commit.ts';
import { showExplanation } from '../../../../../src/cli/output/explore-report.ts';
import { ROOT } from '../../../../files.ts';
import { isLong } from '../../../../long.ts';
import { seeds } from '../../../../seeds.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { changed, expectLoop, explore, explored } from './verdicts.ts';

/** The default search, for a small part of its minute. */
const DEFAULT = {
  alternates: true,
  surprises: Number.POSITIVE_INFINITY,
  isOver: ({ states }: Any) => states > (isLong ? 1_000_000 : 60_000),
};

for (const [protocol, roles, unsafe, stuck] of [
  [commit, ['site', 'coordinator', 'participant'], 'backup decides alone', 'no timeout after precommit'],
  [orSet, ['replica'], 'removes unobserved adds', 'gossips each change once'],
  [chord, ['peer'], 'adopts any successor', 'keeps its first predecessor'],
  [ring, ['worker', 'detector'], 'ignores the count', 'stays black'],
] as const)
  describe(`the protocol ${protocol.name}`, () => {
    const { invariants, eventually } = protocol.definition;

    it('passes the model checker, which reaches all of it and decides every run', async () => {
      const result = await explore(protocol, DEFAULT);
      expect(result).to.deep.include({ found: undefined, neverEntered: {}, neverFired: {} });
      expect(result.caveats.join()).not.to.match(/eventually|deadlock/);
    });

    it('passes the simulator', async () => {
      for (const seed of seeds(20, 1000)) await experiment({ protocol, seed });
    });

    it(`violates its invariant with the bug "${unsafe}"`, async () => {
      expect([await explored(changed(protocol, { options: unsafe }), DEFAULT)]).to.deep.equal(
        Object.keys(invariants!),
      );
    });

    it(`never finishes with the bug "${stuck}"`, async () => {
      const faulty = changed(protocol, { options: stuck });
      const result = await explore(faulty, DEFAULT);
      expect([result.found!.story.violation!.invariant]).to.deep.equal(Object.keys(eventually!));
      await expectLoop(faulty, result, roles);
    });
  });

describe('the guide to properties', () => {
  it('is right that three-phase commit needs timely messages', async () => {
    expect(await explored(changed(commit, { assumes: { crashStop: 1 } }), DEFAULT)).to.equal(
      'all decide alike',
    );
  });

  it('shows the ring and its counterexample', async () => {
    const guide = readFileSync(new URL('docs/protocols/properties.md', ROOT), 'utf8');
    expect(guide).to.include(readFileSync(new URL('fixtures/protocols/ring-termination.ts', ROOT), 'utf8'));
    const { found } = await explore(changed(ring, { options: 'stays black' }), DEFAULT);
    for (const line of /VIOLATED[^`]*/.exec(guide)![0].split('\n'))
      expect(showExplanation(found!.story)).to.include(line.replace('…', ''));
  });
});
