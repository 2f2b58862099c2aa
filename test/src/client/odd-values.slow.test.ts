import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';
import { type Client, createCluster, kv, openKeyValueStore, restoreBackup, type SynodError } from 'synod';
import { inLongRuns } from '../../long.ts';
import { seeds } from '../../seeds.ts';
import { steady } from '../../steady-coordinator.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';
import { PATIENT } from '../../timeouts.ts';
import { LARGE, NOT_PLAIN, oddValues, PLAIN, type Recipe, valueBy } from './programs/odd-values.ts';

const SEEDS = [...seeds(3, 500)];
const BOMB = 'a list that doubles at each level';
const RECIPES: readonly Recipe[] = [...Object.keys({ ...PLAIN, ...NOT_PLAIN, ...LARGE }), ...SEEDS].filter(
  (recipe) => recipe !== BOMB,
);
const REJECTIONS = /^SYNOD_(BAD_OPERATION|(OPERATION|QUERY)_FAILED|(OPERATION|RESULT|VALUE)_TOO_LARGE)$/;

/**
 * Returns `'rejected'` for an invalid-data error and rethrows any other. Boxes the value, since it may have a
 * `then`.
 */
async function outcomeOf(call: Promise<unknown>): Promise<{ readonly value: unknown } | 'rejected'> {
  try {
    return { value: await call };
  } catch (error) {
    if (REJECTIONS.test((error as SynodError).code)) return 'rejected';
    throw error;
  }
}

/** Expects a call to resolve with the recipe's value if that is plain data, and to be rejected otherwise. */
async function expectValue(what: string, recipe: Recipe, call: Promise<unknown>): Promise<void> {
  const { value, isPlain } = valueBy(recipe);
  const isRight = isDeepStrictEqual(await outcomeOf(call), isPlain ? { value } : 'rejected');
  expect(isRight, `${what} ${recipe}`).to.equal(true);
}

async function expectRejection(what: string, recipe: Recipe, call: Promise<unknown>): Promise<void> {
  expect(await outcomeOf(call), `${what} ${recipe}`).to.equal('rejected');
}

async function useEverywhere(client: Client, recipe: Recipe): Promise<void> {
  const { value } = valueBy(recipe);
  for (const method of ['execute', 'query'] as const) {
    const call = (...given: [string, unknown]) => client[method as 'query'](oddValues, given as never);
    // Make the calls concurrently, so that they are encoded as one array.
    await Promise.all([
      expectValue(`${method} with`, recipe, call('echo', value)),
      expectValue(`${method} returning`, recipe, call('return', recipe)),
      expectRejection(`${method} throwing`, recipe, call('throw', recipe)),
      outcomeOf(call('scan', recipe)),
    ]);
  }
  await expectRejection('a key', recipe, client.execute(oddValues, ['key', recipe]));
  await expectRejection('a value of kv', recipe, openKeyValueStore(client).put('a', value as string));
  const stored = client.execute(oddValues, ['store', recipe]);
  await expectValue(
    'storing',
    recipe,
    stored.then(() => client.query(oddValues, ['load', recipe])),
  );
}

describe('unusual values', () => {
  const folder = useTemporaryFolder();
  const failures: unknown[] = [];
  const events = {
    onNodeEnded: (_: number, error: Error | undefined) => void failures.push(error),
    onWarning: (warning: Error) => void failures.push(warning),
  };
  afterEach(() => expect(failures.splice(0)).to.deep.equal([]));

  for (const protocol of ['raft', ...inLongRuns('paxos')] as const) {
    it(`arrive unchanged or are rejected with an error code, and survive a backup and restore, with ${protocol}`, async () => {
      const options = { protocol, application: [oddValues, kv], ...events };
      const file = join(folder(), 'backup');
      {
        await using cluster = await createCluster({
          ...options,
          nodes: 2,
          trace: join(folder(), 'trace.jsonl'),
        });
        const client = await cluster.client(PATIENT);
        for (const recipe of RECIPES) await useEverywhere(client, recipe);
        await cluster.actors();
        await cluster.backUp(file);
      }
      const dataDir = join(folder(), 'restored');
      await restoreBackup({ file, dataDir, nodes: 1 });
      await using restored = await createCluster({ ...options, nodes: 1, dataDir });
      const client = await restored.client(PATIENT);
      for (const recipe of RECIPES.filter((recipe) => valueBy(recipe).isPlain))
        await expectValue('restoring', recipe, client.query(oddValues, ['load', recipe]));
    });
  }

  it('are rejected before copying them exhausts the heap', async () => {
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 1,
      application: oddValues,
      journal: 'memory',
      ...events,
    });
    const client = await cluster.client(PATIENT);
    const error = await client.execute(oddValues, ['return', BOMB]).catch((error: SynodError) => error);
    expect(error).to.include({ code: 'SYNOD_RESULT_TOO_LARGE' });
  });

  it('arrive unchanged or are rejected with an error code in the eventually consistent store', async () => {
    await using cluster = await createCluster({ protocol: 'eventual', nodes: 2, ...events });
    const client = await cluster.client({ node: 0, ...PATIENT });
    for (const recipe of RECIPES) {
      const { value } = valueBy(recipe);
      const stored = client.put(String(recipe), value as string);
      await expectValue(
        'storing',
        recipe,
        stored.then(() => client.get(String(recipe))),
      );
      await expectRejection('a key', recipe, client.put(value as string, 1));
    }
    await cluster.stabilize();
    const plain = new Map(RECIPES.filter((one) => valueBy(one).isPlain).map((one) => [String(one), one]));
    for await (const [key, value] of cluster.entries(1)) {
      await expectValue('replicating', plain.get(key)!, Promise.resolve(value));
      plain.delete(key);
    }
    expect(plain.size).to.equal(0);
  });

  it('can be read from the eventually consistent store when their total size exceeds a frame', async () => {
    await using cluster = await createCluster({
      protocol: 'eventual',
      nodes: 1,
      journal: 'memory',
      ...events,
    });
    const client = await cluster.client({ node: 0, ...PATIENT });
    // Each character takes three bytes in UTF-8.
    const text = '語'.repeat(170_000);
    await client.put('text', text);
    const values = await Promise.all(Array.from({ length: 140 }, () => client.get('text')));
    expect(values.every((value) => value === text)).to.equal(true);
  });

  for (const coordinator of ['single', 'replicated'] as const) {
    it(`are rejected with an error code by transactions with a ${coordinator} coordinator`, async () => {
      await using cluster = await createCluster({
        ...steady(coordinator),
        nodes: 3,
        journal: 'memory',
        ...events,
      });
      const client = await cluster.client(PATIENT);
      for (const recipe of RECIPES) {
        const value = valueBy(recipe).value as string;
        await expectRejection('a value', recipe, client.put('a', value));
        await expectRejection('a key', recipe, client.get(value));
        await expectRejection('a condition', recipe, client.compareAndSet('a', value, 'b'));
      }
      for (const text of ['__proto__', 'constructor', '\0\x01', '1 2', `\ufeff${'é'.repeat(70)}`]) {
        expect(await client.put(text, text)).to.equal('committed');
        expect(await client.get(text)).to.equal(text);
      }
    });
  }
});
