import { cpSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { expect } from 'chai';
import { joinCluster, kv } from 'synod';
import { pack } from '../../../actors/encoding/codec.ts';
import { checkFolder } from '../../../actors/hosts/check-folder.ts';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { MARKS } from '../../../actors/network/identity/marked-journal.ts';
import { openDataFolder } from '../../../actors/storage/folder/data-folder.ts';
import { ownerOf } from '../../../actors/storage/lmdb/ownership.ts';
import { TransactionWriter } from '../../../actors/storage/lmdb/transaction-writer.ts';
import { tableFilesIn } from '../../../actors/storage/tables/manifest.ts';
import { codeOf } from '../../errors.ts';
import { ROOT } from '../../files.ts';
import { unpackFolder } from '../../packed-folder.ts';
import { useFolderOnce, useTemporaryFolder } from '../../temporary-folder.ts';
import { throughLog } from '../storage/wal/log-entries.ts';

const CLUSTERS = new URL('test/src/cluster/legacy-data/', ROOT);
const ACTORS = new URL('test/src/durable/upgrades/released-data/', ROOT);
const WITH_TABLES = new URL('raft-format-4.br', CLUSTERS);

describe('checkFolder', () => {
  const folder = useTemporaryFolder();

  const failures = async () =>
    (await checkFolder(folder())).flatMap(({ path, error }) =>
      error === undefined
        ? []
        : [`${relative(folder(), path).replaceAll(sep, '/')} ${(error as Error & { code: string }).code}`],
    );
  const stamps = () =>
    ['.', ...readdirSync(folder(), { recursive: true, encoding: 'utf8' })].map(
      (name) => `${name} ${statSync(join(folder(), name), { bigint: true }).ctimeNs}`,
    );

  for (const fixtures of [CLUSTERS, ACTORS]) {
    for (const name of readdirSync(fixtures).filter((file) => file.endsWith('.br'))) {
      it(`accepts a folder of an earlier release and changes nothing: ${fixtures === ACTORS ? 'actors, ' : ''}${name}`, async () => {
        unpackFolder(new URL(name, fixtures), folder());
        const before = stamps();
        expect(await failures()).to.deep.equal([]);
        expect(stamps()).to.deep.equal(before);
      });
    }
  }

  it('names every file that is damaged, missing or from another node', async () => {
    unpackFolder(WITH_TABLES, folder());
    const table = `${tableFilesIn(join(folder(), '0/store'))[0]}.table`;
    truncateSync(join(folder(), '0/store', table), 100);
    rmSync(join(folder(), '0/journal/ahead.log'));
    writeFileSync(join(folder(), '1/peers.json'), '{');
    rmSync(join(folder(), '1/store'), { recursive: true });
    cpSync(join(folder(), '1/journal'), join(folder(), '2/journal'), { recursive: true });
    expect(await failures()).to.deep.equal([
      '0/journal/ahead.log SYNOD_CORRUPT_JOURNAL',
      `0/store/${table} SYNOD_CORRUPT_JOURNAL`,
      '1/peers.json SYNOD_CORRUPT_FOLDER',
      '1/store/data.mdb SYNOD_CORRUPT_JOURNAL',
      '2/journal/data.mdb SYNOD_WRONG_FOLDER',
    ]);
  });

  describe('with the folder of a multi-process cluster member', () => {
    const copies = useFolderOnce(async (root) => {
      const dataDir = join(root, 'closed');
      const members = { 0: await freeAddress() };
      await using _ = await joinCluster({ protocol: 'raft', node: 0, members, application: kv, dataDir });
    });
    beforeEach(() => cpSync(join(copies(), 'closed'), folder(), { recursive: true }));

    for (const [file, code] of [
      ['0/member.json', 'SYNOD_CORRUPT_FOLDER'],
      ['0/journal/data.receipt', 'SYNOD_CORRUPT_JOURNAL'],
      ['0/store/data.receipt', 'SYNOD_CORRUPT_JOURNAL'],
    ] as const)
      it(`reports that ${file} is missing`, async () => {
        rmSync(join(folder(), file));
        expect(await failures()).to.deep.equal([`${file} ${code}`]);
      });

    it('accepts an empty data.receipt, which a power failure can leave', async () => {
      truncateSync(join(folder(), '0/journal/data.receipt'));
      expect(await failures()).to.deep.equal([]);
    });
  });

  for (const [writes, expected] of [
    [0, []],
    [1, ['a/member.json SYNOD_CORRUPT_FOLDER']],
  ] as const)
    it(`${writes === 0 ? 'does not require' : 'requires'} member.json when the write count is ${writes} and is only in the log`, async () => {
      const identity = { protocol: 'test', nodes: ['a'], cluster: 'id' };
      await (await openDataFolder(folder(), identity))[Symbol.asyncDispose]();
      const writer = await TransactionWriter.open(
        join(folder(), 'a/journal'),
        ownerOf('journal', 'a', 'id'),
        {
          journalBytesMax: 2 ** 30,
          collectMs: 0,
        },
      );
      try {
        await new Promise((durable, failed) => {
          writer.attach({ durable, failed });
          throughLog(writer)([{ key: MARKS, value: pack([writes, []]) }]);
        });
        expect(await failures()).to.deep.equal(expected);
      } finally {
        await writer.close();
      }
    });

  it('still verifies the nodes when cluster.json is missing', async () => {
    unpackFolder(WITH_TABLES, folder());
    rmSync(join(folder(), 'cluster.json'));
    truncateSync(join(folder(), '2/store/data.mdb'), 8192);
    expect(await failures()).to.deep.equal([
      'cluster.json SYNOD_CORRUPT_FOLDER',
      '2/store/data.mdb SYNOD_CORRUPT_JOURNAL',
    ]);
  });

  it('rejects a folder that is in use, and a path that is not a data folder', async () => {
    expect(await codeOf(checkFolder(folder()))).to.equal('SYNOD_BAD_OPTION');
    expect(await codeOf(checkFolder(join(folder(), 'missing')))).to.equal('SYNOD_BAD_OPTION');
    {
      await using _ = await openDataFolder(folder(), { protocol: 'test', nodes: ['a'] });
      expect(await codeOf(checkFolder(folder()))).to.equal('SYNOD_FOLDER_IN_USE');
    }
    expect(await failures()).to.deep.equal([]);
  });

  it('reports its progress, and stops when it is cancelled', async () => {
    unpackFolder(WITH_TABLES, folder());
    const controller = new AbortController();
    const parts: number[] = [];
    const onProgress = (part: number) => {
      parts.push(part);
      if (part > 0.5) controller.abort('cancelled');
    };
    const outcome = await checkFolder(folder(), { signal: controller.signal, onProgress }).catch(String);
    expect(outcome).to.equal('cancelled');
    expect(parts).to.deep.equal(parts.toSorted((a, b) => a - b));
    expect(parts.filter((part) => part > 0.5)).to.have.length(1);
  });
});
