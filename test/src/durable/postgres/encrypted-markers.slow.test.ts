import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem, type EncryptionOptions } from 'synod';
import fc from '../../../fast-check.ts';
import { isLong } from '../../../long.ts';
import { inTransaction, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';
import {
  ALL_PLANTINGS,
  holds,
  MARKER_MACHINES,
  MARKER_OPTIONS,
  type MarkedSystem,
  type Planting,
  placesOf,
  plantMarkers,
} from '../operating/markers.ts';
import { TcpProxy } from './proxy.ts';

const SECRET = 'zwackelmann';
const KEY = Buffer.alloc(32, 'key').toString('base64');
/** Ids stay plain, and the name of a step is the state of its function. */
const isPlain = (place: string): boolean => place.startsWith('id-') || place === 'stepName';

/** Also finds a text in hexadecimal and in base64, at each alignment. */
function reveals(bytes: Buffer, text: string): boolean {
  const inBase64 = [0, 1, 2].map((skipped) =>
    Buffer.from(text.slice(skipped)).toString('base64').slice(0, -4),
  );
  return [text, Buffer.from(text).toString('hex'), ...inBase64].some((form) => holds(bytes, form));
}

describe('the markers of users on PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  /** Returns the places whose markers are in the traffic, in a dump and in a backup. */
  async function revealed(
    plantings: readonly Planting[],
    encryption?: EncryptionOptions,
  ): Promise<string[][]> {
    using proxy = await TcpProxy.start(server().port);
    const traffic = proxy.record();
    const [schema, file] = [server().newSchema(), newPath()];
    const postgres = { connectionString: proxy.url, schema, shards: 3, encryption, ...STEADY_LEASE };
    await using _owner = await createActorSystem({ machines: MARKER_MACHINES, postgres, ...MARKER_OPTIONS });
    // All calls of this process pass through the database.
    await using client = await connectActorSystem({
      machines: MARKER_MACHINES,
      postgres,
      onActorFailed() {},
    });
    await plantMarkers(client as MarkedSystem, SECRET, plantings);
    await using transaction = await server().connect(proxy.url);
    const event = { type: 'note', text: `${SECRET}:transaction:` };
    await inTransaction(transaction, () =>
      (client as MarkedSystem).get('holder', 'missing').send(event, { transaction }),
    );
    await until(async () => (await server().query(`SELECT FROM ${schema}.inbox`)).rowCount === 0);
    await client.backUp(file, PATIENT);
    const dump = Buffer.from(await server().run('pg_dump', '--schema', schema, server().url));
    const places = [...placesOf(plantings), 'transaction'].filter((place) => !isPlain(place));
    const sources = [Buffer.concat(traffic.flat()), dump, readFileSync(file)];
    for (const bytes of sources) expect(reveals(bytes, KEY) || bytes.includes('keykeykey')).to.equal(false);
    return sources.map((bytes) => places.filter((place) => reveals(bytes, `${SECRET}:${place}:`)));
  }

  it('are all found without encryption', async () => {
    const places = [...placesOf(), 'transaction'].filter((place) => !isPlain(place));
    expect(await revealed(ALL_PLANTINGS)).to.deep.equal([places, places, places]);
  });

  it('are in neither the traffic, a dump nor a backup with encryption', () =>
    fc.assert(
      fc.property(fc.shuffledSubarray(ALL_PLANTINGS), async (plantings) => {
        expect(await revealed(plantings, { keys: { k1: KEY }, current: 'k1' })).to.deep.equal([[], [], []]);
      }),
      { numRuns: isLong ? 50 : 1, examples: [[ALL_PLANTINGS]], endOnFailure: true },
    ));
});
