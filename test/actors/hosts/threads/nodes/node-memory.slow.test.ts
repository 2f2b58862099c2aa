import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { ThreadHost } from '../../../../../actors/hosts/threads/thread-host.ts';
import { SynodError } from '../../../../../actors/support/errors.ts';
import { codeOf, errorCode, rejectionIfAny } from '../../../../errors.ts';
import { inLongRuns, isLong, matrix } from '../../../../long.ts';
import { useFolderOnce, useTemporaryFolder } from '../../../../temporary-folder.ts';
import { WORKBENCH, Workbench } from '../workbench.ts';

const NODES = ['a', 'b', 'c'];
const KINDS = ['journal', 'store'] as const;
const add = { type: 'add', bytes: 10 } as never;
const recall = { type: 'recall' } as never;
const store = (text: string) => ({ type: 'store', text }) as never;

/**
 * Ways to damage a journal or store, each with the code of the resulting warning and of the error if the
 * start is rejected.
 */
const DAMAGE: Readonly<
  Record<string, readonly [spoil: (folder: string) => void, warning: string, refusal: string]>
> = {
  'overwritten with other data': [
    (folder) => writeFileSync(join(folder, 'data.mdb'), 'this is no journal'),
    'SYNOD_SET_ASIDE',
    'SYNOD_CORRUPT_JOURNAL',
  ],
  truncated: [
    (folder) => truncateSync(join(folder, 'data.mdb'), 9000),
    'SYNOD_SET_ASIDE',
    'SYNOD_CORRUPT_JOURNAL',
  ],
  'corrupted in one record': [
    (folder) => rot(join(folder, 'data.mdb')),
    'SYNOD_SET_ASIDE',
    'SYNOD_CORRUPT_RECORD',
  ],
  emptied: [(folder) => truncateSync(join(folder, 'data.mdb')), 'SYNOD_SET_ASIDE', 'SYNOD_CORRUPT_JOURNAL'],
  deleted: [(folder) => rmSync(folder, { recursive: true }), 'SYNOD_FILES_MISSING', 'SYNOD_CORRUPT_JOURNAL'],
};

/** Flips a bit in every occurrence of the marker string that all records of these tests contain. */
function rot(file: string): void {
  const content = readFileSync(file);
  let found = 0;
  for (let at = content.indexOf('rotten'); at >= 0; at = content.indexOf('rotten', at + 1)) {
    content[at]! ^= 1;
    found += 1;
  }
  expect(found).to.be.greaterThan(0);
  writeFileSync(file, content);
}

describe('data status (memory) of a node on a ThreadHost', () => {
  const folder = useTemporaryFolder();
  const pathOf = (node: string, kind: 'journal' | 'store') => join(folder(), node, kind);

  const filled = useFolderOnce(async (path) => {
    await using bench = new Workbench(path);
    await bench.host.start(NODES);
    for (const node of NODES) {
      await bench.ask(node, { type: 'keep', text: 'rotten' } as never);
      await bench.ask(node, store('rotten'));
    }
  });

  /** Copies in the files of a run in which each node wrote to its journal and its store. */
  function fill(): void {
    cpSync(filled(), folder(), { recursive: true });
  }

  it('reports "new" on a node\'s first start and "kept" after a restart', async () => {
    {
      await using bench = new Workbench(folder());
      await bench.host.start(['a', 'b']);
      expect(await bench.ask('a', recall)).to.include({ memory: 'new', count: 0 });
      await bench.ask('a', add);
      await bench.host.kill('a');
      await bench.host.kill('b');
      await bench.host.start(['a', 'b']);
      expect(await bench.ask('a', recall)).to.include({ memory: 'kept', count: 1 });
      // Node b has run before, although it has written nothing.
      expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 0 });
    }
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    expect(await bench.ask('a', recall)).to.include({ memory: 'kept', count: 1 });
    expect(await bench.ask('c', recall)).to.include({ memory: 'new' });
    await bench.host.remove('a');
    await bench.host.add('a');
    expect(await bench.ask('a', recall)).to.include({ memory: 'new', count: 0 });
    expect(bench.warnings).to.deep.equal([]);
  });

  it('still reports "new" after a start in which the program failed to load', async () => {
    {
      await using bench = new Workbench(folder(), {
        program: { module: WORKBENCH, options: 'refuse to load' },
      });
      await codeOf(bench.host.start(NODES));
    }
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    expect(await bench.ask('a', recall)).to.include({ memory: 'new' });
  });

  // The tests of the policy "refuse" apply each damage to the other file.
  for (const [kind, [how, [spoil, warning]]] of matrix(KINDS.toReversed(), Object.entries(DAMAGE))) {
    if (kind === 'journal')
      it(`reports "lost" and starts with an empty journal when the journal was ${how}`, async () => {
        fill();
        spoil(pathOf('b', 'journal'));
        {
          await using bench = new Workbench(folder());
          await bench.host.start(NODES);
          expect(await bench.ask('b', recall)).to.include({ memory: 'lost', count: 0, stored: 'rotten' });
          expect(await bench.ask('a', recall)).to.include({ memory: 'kept', count: 1, stored: 'rotten' });
          expect(bench.warnings.map(errorCode)).to.deep.equal([warning]);
          expect(bench.warnings[0]).to.have.property('message').that.contains(pathOf('b', 'journal'));
          expect(existsSync(`${pathOf('b', 'journal')}.damaged-1`)).to.equal(warning === 'SYNOD_SET_ASIDE');
          // The status stays "lost" until the node writes something, and is "kept" afterwards.
          await bench.host.kill('b');
          await bench.host.start(['b']);
          expect(await bench.ask('b', recall)).to.include({ memory: 'lost' });
          await bench.ask('b', add);
          await bench.host.kill('b');
          await bench.host.start(['b']);
          expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
          expect(bench.warnings).to.have.length(1);
        }
        await using bench = new Workbench(folder());
        await bench.host.start(isLong ? NODES : ['b']);
        expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
      });
    else
      it(`reports "kept" when only the store was ${how}`, async () => {
        fill();
        spoil(pathOf('b', 'store'));
        await using bench = new Workbench(folder());
        await bench.host.start(NODES);
        const recalled = await bench.ask('b', recall);
        expect(recalled).to.include({ memory: 'kept', count: 1 }).and.have.property('stored', undefined);
        expect(bench.warnings.map(errorCode)).to.deep.equal([warning]);
        expect(existsSync(`${pathOf('b', 'store')}.damaged-1`)).to.equal(warning === 'SYNOD_SET_ASIDE');
      });
  }

  it('detects damage when a node restarts within the same host', async () => {
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    await bench.ask('b', { type: 'keep', text: 'rotten' } as never);
    for (const [round, [spoil]] of Object.values(DAMAGE).entries()) {
      await bench.host.kill('b');
      spoil(pathOf('b', 'journal'));
      await bench.host.start(['b']);
      expect(await bench.ask('b', recall)).to.include({ memory: 'lost' });
      await bench.ask('b', { type: 'keep', text: 'rotten' } as never);
      expect(bench.warnings).to.have.length(round + 1);
    }
    const aside = readdirSync(join(folder(), 'b')).filter((name) => name.startsWith('journal.damaged'));
    expect(aside.sort()).to.deep.equal([1, 2, 3, 4].map((number) => `journal.damaged-${number}`));
  });

  it('reports "kept" for a restored journal, unless the node has run without it', async () => {
    fill();
    renameSync(pathOf('b', 'journal'), join(folder(), 'copy'));
    {
      await using bench = new Workbench(folder());
      await bench.host.start(['a', 'c']);
    }
    cpSync(join(folder(), 'copy'), pathOf('b', 'journal'), { recursive: true });
    {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
    }
    rmSync(pathOf('b', 'journal'), { recursive: true });
    {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      await bench.ask('b', add);
    }
    rmSync(pathOf('b', 'journal'), { recursive: true });
    renameSync(join(folder(), 'copy'), pathOf('b', 'journal'));
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    expect(await bench.ask('b', recall)).to.include({ memory: 'lost', count: 0 });
  });

  it('keeps reporting "lost" while the program rejects that status, and lets other nodes start', async () => {
    fill();
    rmSync(join(folder(), 'b'), { recursive: true });
    await using bench = new Workbench(folder(), {
      program: { module: WORKBENCH, options: 'refuse to run lost' },
    });
    for (const nodes of [NODES, ['b'], ['b']]) {
      expect(await codeOf(bench.host.start(nodes))).to.equal('SYNOD_START_FAILED');
    }
    await bench.host.start(['a', 'c']);
    expect(await bench.ask('a', recall)).to.include({ memory: 'kept' });
    expect(bench.warnings.map(errorCode)).to.deep.equal(['SYNOD_FILES_MISSING', 'SYNOD_FILES_MISSING']);
  });

  it('does not treat a temporarily unusable file as lost data', async () => {
    fill();
    const file = join(pathOf('b', 'journal'), 'data.mdb');
    renameSync(file, join(folder(), 'away'));
    mkdirSync(file);
    {
      await using bench = new Workbench(folder());
      expect(await codeOf(bench.host.start(NODES))).to.equal('SYNOD_FOLDER_NOT_WRITABLE');
      expect(bench.warnings).to.deep.equal([]);
    }
    rmSync(file, { recursive: true });
    renameSync(join(folder(), 'away'), file);
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
  });

  describe('when several nodes have lost data', () => {
    // The simulated host runs every combination.
    const combinations = [['c'], ['a', 'b'], ...inLongRuns(['a'], ['a', 'c'], ['b', 'c'], NODES)];
    for (const kind of KINDS) {
      for (const lost of combinations) {
        const enough = lost.length < 2;
        const whose = lost.join(', ');
        it(`${enough ? 'starts' : 'does not start'} a three-node cluster when the ${kind} is damaged on ${whose}`, async () => {
          fill();
          const spoils = Object.values(DAMAGE);
          for (const [index, node] of lost.entries()) spoils[index]![0](pathOf(node, kind));
          const before = lost.map((node) => readdirSync(join(folder(), node)));
          await using bench = new Workbench(folder());
          const outcome = await rejectionIfAny(bench.host.start(NODES));
          if (enough) {
            expect(outcome).to.equal(undefined);
            expect(bench.warnings).to.have.length(lost.length);
            return;
          }
          const rejectionCode = spoils[0]![2];
          expect(outcome?.code).to.equal(rejectionCode);
          // Starting the nodes one at a time also fails, because stopped nodes count with the status that
          // they would start with.
          for (const node of lost) expect(await codeOf(bench.host.start([node]))).to.match(/^SYNOD_CORRUPT_/);
          for (const node of NODES) {
            if (!lost.includes(node)) await bench.host.start([node]);
          }
          for (const node of lost) expect(await codeOf(bench.host.start([node]))).to.match(/^SYNOD_CORRUPT_/);
          expect(bench.warnings).to.deep.equal([]);
          expect(lost.map((node) => readdirSync(join(folder(), node)))).to.deep.equal(before);
        });
      }
    }

    it('requires a majority of the current members with data, counting running nodes that started without theirs', async () => {
      {
        await using bench = new Workbench(folder());
        await bench.host.start(NODES);
        for (const node of ['d', 'e']) await bench.host.add(node);
      }
      const nodes = [...NODES, 'd', 'e'];
      for (const node of ['a', 'd']) rmSync(join(folder(), node), { recursive: true });
      await using bench = new Workbench(folder());
      await bench.host.open();
      await bench.host.start(nodes);
      expect(await bench.ask('d', recall)).to.include({ memory: 'lost' });
      await bench.host.kill('e');
      rmSync(join(folder(), 'e'), { recursive: true });
      expect(await codeOf(bench.host.start(['e']))).to.equal('SYNOD_CORRUPT_JOURNAL');
      await bench.host.remove('a');
      // Two of four members have their data, which is still no majority. After one more removal it is two of
      // three.
      expect(await codeOf(bench.host.start(['e']))).to.equal('SYNOD_CORRUPT_JOURNAL');
      await bench.host.remove('d');
      await bench.host.start(['e']);
      expect(await bench.ask('e', recall)).to.include({ memory: 'lost' });
    });

    it('starts nodes that never ran, even if all their files are damaged', async () => {
      await (async () => {
        await using bench = new Workbench(folder());
        await bench.host.open();
      })();
      for (const node of NODES) {
        mkdirSync(pathOf(node, 'journal'), { recursive: true });
        writeFileSync(join(pathOf(node, 'journal'), 'data.mdb'), 'half a fi');
      }
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      expect(await bench.ask('a', recall)).to.include({ memory: 'new' });
      expect(bench.warnings.map(errorCode)).to.deep.equal(NODES.map(() => 'SYNOD_SET_ASIDE'));
    });
  });

  describe('with the damage policy "refuse"', () => {
    for (const [kind, [how, [spoil, , rejectionCode]]] of matrix(KINDS, Object.entries(DAMAGE))) {
      it(`rejects only the node whose ${kind} was ${how}, and leaves its files untouched`, async () => {
        fill();
        spoil(pathOf('b', kind));
        const before = readdirSync(join(folder(), 'b'));
        await using bench = new Workbench(folder(), { damaged: 'refuse' });
        expect(await codeOf(bench.host.start(NODES))).to.equal(rejectionCode);
        await bench.host.start(['a', 'c']);
        expect(await codeOf(bench.host.start(['b']))).to.equal(rejectionCode);
        expect(await bench.ask('a', recall)).to.include({ memory: 'kept', count: 1, stored: 'rotten' });
        expect(bench.warnings).to.deep.equal([]);
        expect(readdirSync(join(folder(), 'b'))).to.deep.equal(before);
      });
    }
  });

  describe('with files restored from a copy', () => {
    const copy = () => join(folder(), 'copy');
    const copyOut = (...names: string[]) => {
      for (const name of names) cpSync(join(folder(), name), join(copy(), name), { recursive: true });
    };
    const putBack = (...names: string[]) => {
      for (const name of names) {
        rmSync(join(folder(), name), { recursive: true });
        cpSync(join(copy(), name), join(folder(), name), { recursive: true });
      }
    };
    const runOnce = async (path = folder()) => {
      await using bench = new Workbench(path);
      await bench.host.start(NODES);
      for (const node of NODES) await bench.ask(node, add);
    };
    const ranOnce = useFolderOnce(runOnce);
    const ranTwice = useFolderOnce(async (path) => {
      cpSync(ranOnce(), path, { recursive: true });
      await runOnce(path);
    });
    const fillWithOneRun = () => cpSync(ranOnce(), folder(), { recursive: true });
    /** Leaves the files of the first run in the copy. */
    const fillWithTwoRuns = () => {
      cpSync(ranTwice(), folder(), { recursive: true });
      cpSync(ranOnce(), copy(), { recursive: true });
    };

    it('reports "lost" if the node has run since the copy, whether it was running or stopped when copied', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      await bench.ask('b', add);
      copyOut('b');
      for (const round of [1, 2]) {
        await bench.ask('b', add);
        await bench.host.kill('b');
        putBack('b');
        await bench.host.start(['b']);
        expect(await bench.ask('b', recall)).to.include({ memory: 'lost', count: 0 });
        // Each round sets aside both the journal and the store.
        expect(bench.warnings.map(errorCode)).to.deep.equal(Array(2 * round).fill('SYNOD_SET_ASIDE'));
        await bench.ask('b', add);
        await bench.host.kill('b');
        rmSync(copy(), { recursive: true });
        copyOut('b');
        await bench.host.start(['b']);
        expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
      }
    });

    it('reports "kept" if the node has not run since the copy', async () => {
      fillWithOneRun();
      copyOut(...NODES);
      putBack('b');
      await using bench = new Workbench(folder(), { damaged: 'refuse' });
      await bench.host.start(['a', 'c']);
      putBack('b');
      await bench.host.start(['b']);
      expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
      expect(bench.warnings).to.deep.equal([]);
    });

    it('rejects an older copy under the damage policy "refuse", and names the files to restore', async () => {
      fillWithTwoRuns();
      putBack('b');
      await using bench = new Workbench(folder(), { damaged: 'refuse' });
      const refused = await bench.host.start(NODES).catch((error: unknown) => error);
      expect(refused).to.have.property('code', 'SYNOD_OLD_COPY');
      expect(refused)
        .to.have.property('message')
        .that.contains(pathOf('b', 'journal'))
        .and.matches(/restore it .* the whole data folder/i);
      expect(readdirSync(join(folder(), 'b'))).to.have.members(['journal', 'store']);
      await bench.host.start(['a', 'c']);
      expect(await bench.ask('a', recall)).to.include({ memory: 'kept', count: 2 });
    });

    it('accepts a copy of the whole data folder, even one made while the nodes were running', async () => {
      {
        await using bench = new Workbench(folder());
        await bench.host.start(NODES);
        for (const node of NODES) await bench.ask(node, add);
        copyOut(...NODES, 'cluster.json');
      }
      await runOnce();
      {
        await using copied = new Workbench(copy());
        await copied.host.start(NODES);
        for (const node of NODES)
          expect(await copied.ask(node, recall)).to.include({ memory: 'kept', count: 1 });
      }
      putBack(...NODES, 'cluster.json');
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      for (const node of NODES)
        expect(await bench.ask(node, recall)).to.include({ memory: 'kept', count: 1 });
      expect(bench.warnings).to.deep.equal([]);
    });

    for (const [what, names] of [
      ['most nodes without cluster.json', ['a', 'b']],
      ['all nodes without cluster.json', NODES],
      ['a node with cluster.json', ['b', 'cluster.json']],
      ['only cluster.json', ['cluster.json']],
    ] as const) {
      it(`does not start the cluster after restoring ${what}, until the rest is restored`, async () => {
        fillWithTwoRuns();
        putBack(...names);
        const before = NODES.map((node) => readdirSync(join(folder(), node)));
        {
          await using bench = new Workbench(folder());
          for (const _ of [1, 2]) expect(await codeOf(bench.host.start(NODES))).to.equal('SYNOD_OLD_COPY');
          expect(bench.warnings).to.deep.equal([]);
        }
        expect(NODES.map((node) => readdirSync(join(folder(), node)))).to.deep.equal(before);
        putBack(...NODES, 'cluster.json');
        await using bench = new Workbench(folder());
        await bench.host.start(NODES);
        for (const node of NODES)
          expect(await bench.ask(node, recall)).to.include({ memory: 'kept', count: 1 });
      });
    }

    it('reports "kept" after the process exited between any two steps of a start', async () => {
      fillWithOneRun();
      const file = join(folder(), 'cluster.json');
      const clusterFile = (): { incarnations: Record<string, object> } =>
        JSON.parse(readFileSync(file, 'utf8'));
      const { incarnations: before } = clusterFile();
      await codeOf(
        (async () => {
          await using bench = new Workbench(folder(), {
            program: { module: WORKBENCH, options: 'refuse to load' },
          });
          await bench.host.start(NODES);
        })(),
      );
      // The files were opened for an incarnation that never ran.
      const { incarnations: reserved } = clusterFile();
      expect(Object.keys(reserved.b!)).to.have.members(['last', 'next']);
      expect(reserved.b).to.include(before.b);
      {
        await using bench = new Workbench(folder());
        await bench.host.start(NODES);
        expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
        expect(bench.warnings).to.deep.equal([]);
        copyOut('cluster.json');
      }
      // Simulates an exit before the host recorded that the files were closed.
      putBack('cluster.json');
      await using bench = new Workbench(folder(), { damaged: 'refuse' });
      await bench.host.start(NODES);
      expect(await bench.ask('b', recall)).to.include({ memory: 'kept', count: 1 });
    });

    it('reports "kept" in a folder last used by a release that did not track incarnations', async () => {
      fillWithOneRun();
      const file = join(folder(), 'cluster.json');
      for (const count of [1, 2]) {
        const { incarnations: _, checksum: __, ...old } = JSON.parse(readFileSync(file, 'utf8'));
        writeFileSync(file, JSON.stringify({ ...old, formatVersion: 2 }));
        await using bench = new Workbench(folder());
        await bench.host.start(NODES);
        for (const node of NODES) {
          expect(await bench.ask(node, recall)).to.include({ memory: 'kept', count });
          await bench.ask(node, add);
        }
        expect(bench.warnings).to.deep.equal([]);
      }
      await runOnce();
    });
  });

  describe('with a folder of format version 1', () => {
    async function makeOld(): Promise<void> {
      fill();
      const file = join(folder(), 'cluster.json');
      const { protocol, nodes, cluster } = JSON.parse(readFileSync(file, 'utf8'));
      writeFileSync(file, JSON.stringify({ formatVersion: 1, protocol, nodes, cluster }));
    }

    it('reports "kept" for all nodes of an intact folder', async () => {
      await makeOld();
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      for (const node of NODES)
        expect(await bench.ask(node, recall)).to.include({ memory: 'kept', count: 1 });
    });

    it('reports "lost" for a node whose files are missing', async () => {
      await makeOld();
      rmSync(join(folder(), 'c'), { recursive: true });
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      expect(await bench.ask('c', recall)).to.include({ memory: 'lost' });
    });
  });

  describe('with in-memory journals', () => {
    it('reports "lost" after a restart, and writes nothing to disk', async () => {
      await using bench = new Workbench(undefined);
      await bench.host.start(NODES);
      expect(await bench.ask('a', recall)).to.include({ memory: 'new' });
      await bench.ask('a', add);
      expect(await bench.ask('a', add)).to.include({ count: 2 });
      await bench.ask('a', store('kept'));
      await bench.host.kill('a');
      await bench.host.start(['a']);
      const recalled = await bench.ask('a', recall);
      expect(recalled).to.include({ memory: 'lost', count: 0 }).and.have.property('stored', undefined);
      await bench.ask('a', add);
      await bench.host.kill('a');
      await bench.host.start(['a']);
      expect(await bench.ask('a', recall)).to.include({ memory: 'lost', count: 0 });
      expect(bench.warnings).to.deep.equal([]);
      expect(readdirSync(folder())).to.deep.equal([]);
    });

    it('reports "new" for an added node that reuses the name of a removed one', async () => {
      await using bench = new Workbench(undefined);
      await bench.host.start(NODES);
      await bench.host.remove('b');
      await bench.host.add('b');
      expect(await bench.ask('b', recall)).to.include({ memory: 'new' });
      expect(bench.host.nodes).to.have.members(NODES);
    });

    it('sends early messages before durable ones, as with a journal on disk', async () => {
      for (const dataDir of [undefined, folder()]) {
        await using bench = new Workbench(dataDir);
        await bench.host.start(NODES);
        const responses = bench.listen('a', { type: 'both', to: 'b/bench' } as never, 2);
        expect((await Promise.all(responses)).map(({ text }) => text)).to.deep.equal(['early', 'held']);
      }
    });

    it('requires dataDir for journals on disk, and rejects it for journals in memory', () => {
      const program = { module: 'data:,', options: undefined };
      const options = { nodes: NODES, program, identity: { protocol: 'bench' } };
      expect(() => new ThreadHost(options)).to.throw(SynodError, /dataDir/);
      expect(() => new ThreadHost({ ...options, journal: 'memory', dataDir: folder() })).to.throw(SynodError);
    });
  });
});
