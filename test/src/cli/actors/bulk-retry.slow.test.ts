import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { openInspector } from 'synod/inspector';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { jsonLines, runActors } from './shop.ts';

describe('synod actors retry with a filter', () => {
  it('retries callees first, and leaves out the handled ones, as the console does', async () => {
    const shipped: string[] = [];
    let isDown = true;
    await using system = await createActorSystem({
      machines: moduleBeside('./refund-machines', import.meta.url),
      threads: 1,
      retention: { machines: { shipment: { doneMs: 0 } } },
      services: { ship: (id: string) => (isDown ? Promise.reject(new Error('down')) : shipped.push(id)) },
      onActorFailed() {},
      onDeadLetter() {},
    });
    const refunded = await system.start('order', { id: 'refunded', input: true });
    const open = await system.start('order', { id: 'open', input: false });
    await Promise.allSettled([refunded.output(PATIENT), open.output(PATIENT)]);
    isDown = false;
    await using inspector = await openInspector(system);
    const retry = (...flags: string[]) =>
      runActors(['retry', '--all', '--yes', '--url', inspector.url, ...flags]);

    const lines = jsonLines((await retry('--json')).stdout).map(
      ({ machine, id, outcome }) => `${machine} ${id} ${outcome}`,
    );
    expect(lines).to.have.members([
      'shipment refunded handled',
      'shipment open retried',
      'order open retried',
    ]);
    expect(lines.at(-1)).to.equal('order open retried');
    await open.output(PATIENT);

    const { status, stdout } = await retry();
    expect(stdout).to.match(
      /^shipment 'refunded' was not retried.*\n0 retried, 0 failed, 1 handled by a caller\n$/,
    );
    expect(status).to.equal(0);

    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"filter":{}}',
    };
    const response = await fetch(new URL('api/retry-all', inspector.url), request);
    expect(await response.json()).to.deep.equal({ retried: 0, failed: 0, handled: 1, failures: [] });
    expect(shipped).to.deep.equal(['open']);
  });
});
