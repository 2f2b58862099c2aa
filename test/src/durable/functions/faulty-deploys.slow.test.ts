import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createActorSystem } from '../../../../src/durable/create-actor-system.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { linesOf } from '../harness.ts';
import type { Edit } from './faulty-machines.ts';

const machines = moduleBeside('./faulty-machines', import.meta.url);
const hanging = moduleBeside('./hanging-machines', import.meta.url);

/** A data folder with orders that have charged, and that wait for an event. */
class Orders extends Workplace {
  readonly warnings: (Error & { code?: string })[] = [];
  readonly ends: unknown[] = [];

  readonly keys = join(this.path, 'keys');

  open(edit: Edit, threads = 1, module = machines) {
    return createActorSystem({
      machines: module,
      dataDir: join(this.path, 'data'),
      threads,
      config: { edit, keys: this.keys },
      hungMs: 3000,
      onWarning: (warning) => void this.warnings.push(warning),
      onActorFailed() {},
      onNodeEnded: (_, error) => void this.ends.push(error),
    });
  }

  async fill(ids = ['1'], threads = 1): Promise<void> {
    await using system = await this.open('none', threads);
    for (const id of ids)
      await (await system.start('order', { id })).waitFor(({ value }) => value === 'wait');
  }

  check(edit: Edit | undefined, module = machines, ...options: string[]) {
    const config = join(this.path, 'config.json');
    writeFileSync(config, JSON.stringify({ edit }));
    const provided = edit === undefined ? ['--no-provide'] : ['--config', config];
    return this.run([
      'actors',
      'check',
      '--machines',
      fileURLToPath(module),
      '--data',
      join(this.path, 'data'),
      ...provided,
      ...options,
    ]);
  }
}

describe('faulty durable functions on threads', () => {
  it('strands a run whose new code hangs, and loses nothing', async () => {
    using orders = new Orders();
    await orders.fill();
    {
      await using system = await orders.open('none', 1, hanging);
      const error = await rejectionOf(system.get('order', '1').send({ type: 'go' }));
      expect(error).to.include({ code: 'SYNOD_ACTOR_UNREADABLE' });
      expect(error.message).to.contain('blocked its thread');
    }
    await using system = await orders.open('none');
    await system.get('order', '1').send({ type: 'go' });
    expect(await system.get('order', '1').output()).to.equal('shipped');
  });

  it('ends a check whose new code hangs, and stops trying after three', async () => {
    using orders = new Orders();
    await orders.fill(['1', '2', '3', '4', '5']);
    const { status, stdout } = await orders.check('none', hanging, '--hung-ms', '3000');
    expect(stdout)
      .to.match(/3 actors\n.*while loading this actor/)
      .and.match(/2 actors.*\n.*several other actors/);
    expect(status).to.equal(1);
  });

  it('keeps the key of a step that has ended its thread, if a step is inserted before the retry', async () => {
    using orders = new Orders();
    await orders.fill();
    {
      await using system = await orders.open('exits');
      const order = system.get('order', '1');
      await order.send({ type: 'go' });
      expect((await rejectionOf(order.output())).cause).to.include({ code: 'SYNOD_POISONOUS_EVENT' });
    }
    const attempts = linesOf(orders.keys).length;
    await using system = await orders.open('screens');
    await system.get('order', '1').retry();
    expect(await system.get('order', '1').output()).to.equal('shipped');
    const keys = linesOf(orders.keys);
    expect([keys.length, new Set(keys).size]).to.deep.equal([attempts + 1, 1]);
  });

  it('gives a step a new key if another event leads to it after the one that has ended its thread is skipped', async () => {
    using orders = new Orders();
    await using system = await orders.open('exits');
    const order = await system.start('order', { id: '1' });
    await order.waitFor(({ value }) => value === 'wait');
    for (const _ of [1, 2]) {
      await order.send({ type: 'go' });
      expect((await rejectionOf(order.output())).cause).to.include({ code: 'SYNOD_POISONOUS_EVENT' });
      await order.retry({ skip: true });
    }
    expect(new Set(linesOf(orders.keys)).size).to.equal(2);
  });

  it('gives a step a new key if another event leads to it after the storage has gone back in time', async () => {
    using orders = new Orders();
    await orders.fill();
    const [data, copy] = [join(orders.path, 'data'), join(orders.path, 'copy')];
    cpSync(data, copy, { recursive: true });
    const ship = async (): Promise<void> => {
      await using system = await orders.open('none');
      await system.get('order', '1').send({ type: 'go' });
      await system.get('order', '1').output();
    };
    await ship();
    rmSync(data, { recursive: true });
    renameSync(copy, data);
    await ship();
    expect(new Set(linesOf(orders.keys)).size).to.equal(2);
  });

  it('strands a running actor whose added step leads away, and continues after a correction', async () => {
    using orders = new Orders();
    await orders.fill();
    {
      await using system = await orders.open('leadsAway');
      const order = system.get('order', '1');
      expect((await rejectionOf(order.output())).message).to.contain(
        "would start the step 'refund' before it has reached the stored step 'charge'",
      );
      expect(await order.describe()).to.include({ isStranded: true, status: 'active' });
    }
    await using system = await orders.open('leadsOn');
    await system.get('order', '1').send({ type: 'go' });
    expect(await system.get('order', '1').output()).to.equal('shipped');
  });

  it('describes an actor whose retry has hung', async () => {
    using orders = new Orders();
    await orders.fill();
    await using system = await orders.open('hangs');
    const order = system.get('order', '1');
    expect((await rejectionOf(order.output())).cause).to.include({ code: 'SYNOD_POISONOUS_EVENT' });
    await rejectionOf(order.retry());
    expect([(await order.describe()).status, orders.ends]).to.deep.equal(['error', []]);
  });

  it('reports an unhandled rejection as that, and names its step', async () => {
    using orders = new Orders();
    await using system = await orders.open('none');
    const trip = await system.start('trip', { id: '1' });
    const { cause } = await rejectionOf(trip.output());
    expect([cause.code, cause.cause.message]).to.deep.equal(['SYNOD_UNCAUGHT', 'no room']);
    expect(cause.message).to.match(/^unhandled rejection: no room/);
    expect((await trip.describe()).failedEvent).to.deep.equal({ type: 'step hotel', step: 'hotel' });
  });

  it('passes the store that a function has entered to no other actor', async () => {
    using orders = new Orders();
    await using system = await orders.open('none');
    const inputs = ['north', undefined, 'south', undefined];
    const reports = await Promise.all(
      inputs.map((input, id) => system.start('report', { id: `${id}`, input })),
    );
    expect(await Promise.all(reports.map((report) => report.output()))).to.deep.equal(inputs);
  });

  it('blames no code for missing services in a check', async () => {
    using orders = new Orders();
    await orders.fill();
    const { status, stdout } = await orders.check(undefined);
    expect(stdout).to.contain('--no-provide').and.contain('0 stranded, 0 changed, 0 unchanged, 1 undecided');
    expect(status).to.equal(3);
  });

  it('counts the runs that need each entry of `previous`', async () => {
    using orders = new Orders();
    await orders.fill(['1', '2']);
    const { stdout } = await orders.check('none', moduleBeside('./versioned-machines', import.meta.url));
    expect(stdout)
      .to.contain('order: 2 actors\n    still needs version none')
      .and.contain('order: no actor needs version 2')
      .and.contain('0 stranded, 0 changed, 2 unchanged');
    const withoutServices = await orders.check(
      undefined,
      moduleBeside('./versioned-machines', import.meta.url),
    );
    expect(withoutServices.stdout).to.contain('order: 2 actors\n    still needs version none');
  });
});
