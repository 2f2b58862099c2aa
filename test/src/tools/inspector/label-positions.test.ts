import { expect } from 'chai';
import {
  type Arrow,
  type Box,
  crosses,
  EMPTY,
  intersection,
  segmentsOf,
} from '../../../../src/tools/inspector/drawing/geometry.ts';
import { localEngine as engine } from '../../../../src/tools/inspector/drawing/local-engine.ts';
import { outlinesOf } from '../../../../src/tools/inspector/drawing/outline.ts';
import type { Measure } from '../../../../src/tools/inspector/drawing/text.ts';
import { placeLabels } from '../../../../src/tools/inspector/page/chart/label-positions.ts';
import { chartsOf } from '../../../../src/tools/inspector/protocol-charts.ts';
import { SIMULATED_PROTOCOLS } from '../../../../src/tools/simulation/protocols/index.ts';

const measure: Measure = (text) => text.length * 7;
const SIZE = { width: 140, height: 16 };
const VIEW = { x: -500, y: -500, width: 3000, height: 3000 };

/** Returns the gap between two boxes, which is negative if they overlap. */
function gapBetween(one: Box, other: Box): number {
  const { width, height } = intersection(one, other);
  return -Math.min(width, height);
}

function gapTo({ points }: Arrow, box: Box): number {
  return Math.min(...segmentsOf(points).map((segment) => gapBetween(segment, box)));
}

function downwardsAt(x: number): Arrow {
  return { points: [0, 60].map((y) => ({ x, y })), target: '', label: undefined, transitions: [] };
}

describe('the label of a highlighted arrow', () => {
  for (const [protocol, role] of [
    ['paxos', 'leader'],
    ['raft', 'server'],
  ] as const)
    it(`is attached to its own arrow and hides no state in the outline of ${protocol}`, async () => {
      const charts = await chartsOf(SIMULATED_PROTOCOLS[protocol]);
      const [downwards] = outlinesOf(charts[role]!, { engine, measure, tokens: 3 });
      const drawing = (await downwards!.layOut())[0]!;
      for (const arrow of drawing.arrows.filter(({ transitions }) => transitions.length > 0)) {
        const label = placeLabels([{ arrow, ...SIZE }], drawing, VIEW, measure)[0]!;
        const stem = segmentsOf(label.stem)[0]!;
        expect(gapTo(arrow, label)).to.be.within(0, 6.01);
        expect(gapBetween(stem, label)).to.be.closeTo(0, 0.01);
        expect(drawing.arrows.filter((other) => gapTo(other, stem) < 0.01)).to.deep.equal([arrow]);
        for (const state of drawing.states) expect(gapBetween(state, label)).to.be.at.least(-0.01);
      }
    });

  it('stays beside its arrow although there is more room beyond the neighbouring arrows', () => {
    const arrows = [0, 10, 20].map(downwardsAt);
    const arrow = arrows[1]!;
    const [label] = placeLabels([{ arrow, ...SIZE }], { ...EMPTY, arrows }, VIEW, measure);
    expect(gapTo(arrow, label!)).to.equal(6);
  });

  it('hides neither another label nor the arrow of that label', () => {
    const arrows = [0, 10, 20].map(downwardsAt);
    const labels = [1, 1, 2].map((index) => ({ arrow: arrows[index]!, ...SIZE }));
    const [first, second] = placeLabels(labels, { ...EMPTY, arrows }, VIEW, measure);
    expect(gapBetween(first!, second!)).to.be.at.least(0);
    expect(crosses(arrows[2]!.points, first!)).to.equal(false);
  });

  it('clears the boxes at both ends of a short horizontal arrow', () => {
    const arrow = { ...downwardsAt(0), points: [100, 116].map((x) => ({ x, y: 13 })) };
    const origins = [0, 116].map((x) => ({ x, y: 0, width: 100, height: 26, lines: [] }));
    const [label] = placeLabels([{ arrow, ...SIZE }], { ...EMPTY, arrows: [arrow], origins }, VIEW, measure);
    for (const box of origins) expect(gapBetween(box, label!)).to.be.within(0, 6);
  });

  it('has no other arrow between itself and its own arrow in the regions of eventual', async () => {
    const { replica } = await chartsOf(SIMULATED_PROTOCOLS.eventual);
    const [candidate] = outlinesOf(replica!, { engine, measure, tokens: 3 });
    for (const drawing of await candidate!.layOut()) {
      for (const arrow of drawing.arrows) {
        const [label] = placeLabels([{ arrow, ...SIZE }], drawing, VIEW, measure);
        const stem = segmentsOf(label!.stem)[0]!;
        expect(drawing.arrows.filter((other) => gapTo(other, stem) < 0.01)).to.deep.equal([arrow]);
      }
    }
  });

  it('stays inside the view', () => {
    const right = VIEW.x + VIEW.width;
    const arrow = downwardsAt(right - 20);
    const [label] = placeLabels([{ arrow, ...SIZE }], { ...EMPTY, arrows: [arrow] }, VIEW, measure);
    expect(label!.x + label!.width).to.be.below(right);
  });
});
