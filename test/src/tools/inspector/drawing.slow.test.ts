import { expect } from 'chai';
import { type Chart, chartOf } from '../../../../actors/core/inspection/chart.ts';
import { SIMULATED_PROTOCOLS } from '../../../../src/protocols/index.ts';
import { candidatesOf, largestIn } from '../../../../src/tools/inspector/drawing/candidates.ts';
import type { Engine } from '../../../../src/tools/inspector/drawing/engine.ts';
import { scaleToFit } from '../../../../src/tools/inspector/drawing/geometry.ts';
import { bestFit, layoutsOf } from '../../../../src/tools/inspector/drawing/layout.ts';
import { localEngine as engine } from '../../../../src/tools/inspector/drawing/local-engine.ts';
import type { Detail, Measure } from '../../../../src/tools/inspector/drawing/text.ts';
import { chartsOf } from '../../../../src/tools/inspector/protocol-charts.ts';
import { SPECIMENS } from '../../durable/nodes/specimens/index.ts';
import { faultsOf } from './drawing-faults.ts';
import * as drawn from './drawn-machines.ts';

const measure: Measure = (text, style) => text.length * (style === 'title' ? 7.5 : 6.5);
const DETAILS: readonly Detail[] = ['states', 'events', 'all'];

async function faultsIn(chart: Chart, details = DETAILS): Promise<string[]> {
  const faults: string[] = [];
  for (const detail of details) {
    const options = { engine, measure, detail, tokens: detail === 'all' ? 0 : 7 };
    for (const { leastSize, layOut } of candidatesOf(chart, options)) {
      for (const drawing of await layOut()) {
        const found = faultsOf(chart, drawing, measure);
        if (scaleToFit(leastSize, drawing) < 1 - 1e-9)
          found.push('the layout is smaller than its lower bound');
        faults.push(...found.map((fault) => `${chart.id}, ${detail}: ${fault}`));
      }
    }
  }
  return faults;
}

describe('chart layout', () => {
  for (const [name, machine] of Object.entries(drawn))
    it(`draws the ${name} machine legibly`, async () => {
      expect(await faultsIn(chartOf(machine))).to.deep.equal([]);
      expect(await faultsIn({ ...chartOf(machine), isHosted: true }, ['events'])).to.deep.equal([]);
    });

  it('separates lines that the first layout lets coincide', async () => {
    expect(await faultsIn(chartOf(drawn.billing), ['states'])).to.deep.equal([]);
  });

  it('gives each event between two states its own arrow', async () => {
    const [drawing] = await layoutsOf(chartOf(drawn.billing), { engine, measure, detail: 'events' });
    const arrows = drawing!.arrows.filter(({ target }) => target === 'billing.cancelled');
    expect(arrows.map(({ transitions }) => transitions.length)).to.deep.equal([1, 1, 1, 1, 1]);
  });

  for (const [name, protocol] of Object.entries(SIMULATED_PROTOCOLS))
    it(`draws every role of ${name} legibly`, async () => {
      for (const chart of Object.values(await chartsOf(protocol)))
        expect(await faultsIn(chart)).to.deep.equal([]);
    });

  describe('of the machines of the differential tests', () => {
    for (const [name, { machine }] of Object.entries(SPECIMENS))
      it(name, async () => {
        expect(await faultsIn(chartOf(machine))).to.deep.equal([]);
      });
  });
});

describe('the choice of a layout for an area', () => {
  const chart = chartOf(drawn.billing);
  const options = { engine, measure, detail: 'events' } as const;

  function counted() {
    const work = { runs: 0 };
    const counting: Engine = (graph) => {
      work.runs++;
      return engine(graph);
    };
    return { work, candidates: candidatesOf(chart, { ...options, engine: counting }) };
  }

  it('reaches the same scale as a comparison of all layouts', async () => {
    const layouts = await layoutsOf(chart, options);
    const candidates = candidatesOf(chart, options);
    for (let width = 200; width <= 6000; width += 200) {
      const area = { width, height: 600 };
      const drawing = await largestIn(area, candidates, 0);
      expect(scaleToFit(drawing!, area)).to.equal(scaleToFit(bestFit(layouts, area), area));
    }
  });

  it('does not run the engine if the chart cannot fit', async () => {
    const { work, candidates } = counted();
    expect(await largestIn({ width: 400, height: 200 }, candidates, 1)).to.equal(undefined);
    expect(work.runs).to.equal(0);
  });

  it('lays out a direction only when an area first needs it', async () => {
    const { work, candidates } = counted();
    const wide = { width: 10_000, height: 100 };
    const tall = { width: 100, height: 10_000 };
    const first = await largestIn(tall, candidates, 0);
    const runsForTall = work.runs;
    await largestIn(wide, candidates, 0);
    const runsForBoth = work.runs;
    expect(runsForBoth).to.be.above(runsForTall);
    expect(await largestIn(tall, candidates, 0)).to.equal(first);
    expect(work.runs).to.equal(runsForBoth);
  });
});
