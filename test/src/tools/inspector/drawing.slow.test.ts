import { expect } from 'chai';
import { type Chart, chartOf } from '../../../../actors/core/inspection/chart.ts';
import { layoutsOf } from '../../../../src/tools/inspector/drawing/layout.ts';
import type { Detail, Measure } from '../../../../src/tools/inspector/drawing/text.ts';
import { chartsOf } from '../../../../src/tools/inspector/protocol-charts.ts';
import { SIMULATED_PROTOCOLS } from '../../../../src/tools/simulation/protocols/index.ts';
import { SPECIMENS } from '../../../machines/actor-system/specimens/index.ts';
import { faultsOf } from './drawing-faults.ts';
import * as drawn from './drawn-machines.ts';

const measure: Measure = (text, style) => text.length * (style === 'title' ? 7.5 : 6.5);
const DETAILS: readonly Detail[] = ['states', 'events', 'all'];

async function faultsIn(chart: Chart, details = DETAILS): Promise<string[]> {
  const faults: string[] = [];
  for (const detail of details)
    for (const drawing of await layoutsOf(chart, { measure, detail, tokens: detail === 'all' ? 0 : 7 }))
      faults.push(...faultsOf(chart, drawing, measure).map((fault) => `${chart.id}, ${detail}: ${fault}`));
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
    const [drawing] = await layoutsOf(chartOf(drawn.billing), { measure, detail: 'events' });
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
