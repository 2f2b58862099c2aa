import {
  closeSync,
  cpSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';
import { expect } from 'chai';
import { writeCheckedJson } from '../../../../actors/storage/folder/checked-json.ts';
import { readFolderFormat } from '../../../../actors/storage/folder/cluster-file.ts';
import { openDataFolder } from '../../../../actors/storage/folder/data-folder.ts';
import { loadBinary, lockFile } from '../../../../actors/storage/folder/kernel-lock.ts';
import { Child } from '../../../child.ts';
import { rejectionOf } from '../../../errors.ts';
import { needs } from '../../../requirements.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

const IDENTITY = { protocol: 'bench', nodes: ['a', 'b', 'c'] };

const recordsIn = (path: string) => readdirSync(path).filter((name) => name.startsWith('in-use-by'));

describe('data folder', () => {
  const folder = useTemporaryFolder();
  const refusal = async (
    identity: Parameters<typeof openDataFolder>[1],
    path = folder(),
  ): Promise<unknown> => {
    try {
      await using opened = await openDataFolder(path, identity);
      return opened.identity;
    } catch (error) {
      return error;
    }
  };

  it('creates a missing folder and keeps its cluster id across reopens', async () => {
    const path = join(folder(), 'deep', 'below');
    let cluster = '';
    {
      await using opened = await openDataFolder(path, IDENTITY);
      cluster = opened.identity.cluster;
      expect(opened.nodeFolder('a')).to.equal(join(path, 'a'));
      const { checksum, ...content } = JSON.parse(readFileSync(join(path, 'cluster.json'), 'utf8'));
      expect(checksum).to.be.a('number');
      expect(content).to.deep.equal({
        formatVersion: 18,
        cluster,
        ...IDENTITY,
        members: IDENTITY.nodes,
        former: [],
        ran: [],
        lost: [],
        incarnations: {},
      });
    }
    await using again = await openDataFolder(path, { ...IDENTITY, nodes: ['c', 'b', 'a'] });
    expect(again.identity.cluster).to.equal(cluster).and.not.equal('');
    await using other = await openDataFolder(join(folder(), 'other'), IDENTITY);
    expect(other.identity.cluster).not.to.equal(cluster);
  });

  it('escapes node names into distinct, portable folder names', async () => {
    await using opened = await openDataFolder(folder(), IDENTITY);
    for (const name of ['.', '..', 'a.b', 'a b', 'ä', 'a\\b', 'CON:']) {
      expect(relative(folder(), opened.nodeFolder(name))).to.match(/^[\w%-]+$/);
    }
    expect(opened.nodeFolder('a.b')).not.to.equal(opened.nodeFolder('a%2Eb'));
  });

  it('rejects another cluster and reports what differs', async () => {
    await refusal({ ...IDENTITY, cluster: 'mine' });
    for (const [identity, pattern] of [
      [{ ...IDENTITY, protocol: 'other' }, /runs bench, not other/],
      [{ ...IDENTITY, nodes: ['a', 'b', 'c', 'd', 'e'] }, /has 3 nodes, not 5/],
      [{ ...IDENTITY, nodes: ['a', 'b', 'd'] }, /nodes are a, b, c, not a, b, d/],
      [{ ...IDENTITY, cluster: 'yours' }, /id is mine, not yours/],
    ] as const) {
      expect(await refusal(identity)).to.have.property('code', 'SYNOD_WRONG_FOLDER');
      expect(await refusal(identity))
        .to.have.property('message')
        .that.matches(pattern);
    }
    expect(await refusal(IDENTITY)).to.have.property('cluster', 'mine');
  });

  it('rejects a folder with a newer format version', async () => {
    writeFileSync(join(folder(), 'cluster.json'), '{"formatVersion":99}');
    expect(await refusal(IDENTITY)).to.have.property('code', 'SYNOD_WRONG_FOLDER');
  });

  it('rejects a folder whose cluster.json is damaged or missing, and leaves it unchanged', async () => {
    for (const content of [
      '',
      '{"format',
      'null',
      '[]',
      '{"formatVersion":1}',
      '{"formatVersion":1,"protocol":"bench","nodes":[1],"cluster":"x"}',
      '{"formatVersion":2,"protocol":"bench","nodes":["a","b","c"],"cluster":"x"}',
      '{"formatVersion":2,"protocol":"bench","nodes":["a"],"cluster":"x","members":[],"ran":[],"lost":[]}',
      '{"formatVersion":2,"protocol":"bench","nodes":["a"],"cluster":"x","members":["a"],"lost":[]}',
    ]) {
      writeFileSync(join(folder(), 'cluster.json'), content);
      expect(await refusal(IDENTITY), content).to.have.property('code', 'SYNOD_CORRUPT_FOLDER');
      expect(readFileSync(join(folder(), 'cluster.json'), 'utf8')).to.equal(content);
    }
    const path = join(folder(), 'headless');
    mkdirSync(join(path, 'b'), { recursive: true });
    expect(await refusal(IDENTITY, path)).to.have.property('code', 'SYNOD_CORRUPT_FOLDER');
    expect(readdirSync(path)).to.deep.equal(['b']);
    mkdirSync(join(folder(), 'grown', 'z', 'journal'), { recursive: true });
    writeFileSync(join(folder(), 'grown', 'z', 'journal', 'data.mdb'), '');
    expect(await refusal(IDENTITY, join(folder(), 'grown'))).to.have.property('code', 'SYNOD_CORRUPT_FOLDER');
  });

  it('tracks the current members, and identifies the cluster by its initial members', async () => {
    {
      await using opened = await openDataFolder(folder(), IDENTITY);
      expect(opened.members).to.deep.equal(['a', 'b', 'c']);
      await opened.addMember('d');
      mkdirSync(join(opened.nodeFolder('a'), 'journal'), { recursive: true });
      await opened.removeMember('a');
      expect(opened.members).to.deep.equal(['b', 'c', 'd']);
      expect(readdirSync(folder())).not.to.include('a');
    }
    {
      await using again = await openDataFolder(folder(), IDENTITY);
      expect(again.members).to.deep.equal(['b', 'c', 'd']);
      expect(again.removedNodes).to.deep.equal(['a']);
      expect(again.identity.nodes).to.deep.equal(['a', 'b', 'c']);
    }
    {
      await using again = await openDataFolder(folder(), IDENTITY);
      await again.addMember('a');
      await again.removeMember('c');
      expect(again.removedNodes).to.deep.equal(['c']);
    }
    const refused = await refusal({ ...IDENTITY, nodes: ['b', 'c', 'd'] });
    expect(refused).to.have.property('code', 'SYNOD_WRONG_FOLDER');
  });

  it('opens a version 1 folder with its nodes as the members', async () => {
    const old = { formatVersion: 1, ...IDENTITY, cluster: 'old' };
    writeFileSync(join(folder(), 'cluster.json'), JSON.stringify(old));
    mkdirSync(join(folder(), 'a', 'journal'), { recursive: true });
    await using opened = await openDataFolder(folder(), IDENTITY);
    expect(opened.members).to.deep.equal(['a', 'b', 'c']);
    expect(opened.removedNodes).to.deep.equal([]);
    expect(opened.identity).to.deep.equal({ ...IDENTITY, cluster: 'old' });
  });

  for (const formatVersion of [1, 2, 3, 4, 5, 6, 7, 8, 11, 12, 14, 15, 17])
    it(`raises format ${formatVersion} as soon as it has accepted the folder`, async () => {
      const lists = { members: IDENTITY.nodes, ran: [], lost: [] };
      writeCheckedJson(join(folder(), 'cluster.json'), {
        formatVersion,
        ...IDENTITY,
        cluster: 'old',
        ...lists,
      });
      await rejectionOf(openDataFolder(folder(), { ...IDENTITY, protocol: 'another' }));
      expect(readFolderFormat(folder())).to.equal(formatVersion);
      await using _opened = await openDataFolder(folder(), IDENTITY);
      expect(readFolderFormat(folder())).to.equal(18);
    });

  it('opens after an interrupted membership change, and lets the change be repeated', async () => {
    await (await openDataFolder(folder(), IDENTITY))[Symbol.asyncDispose]();
    // Leave a draft that was never renamed, and the files of a partly removed member.
    writeFileSync(join(folder(), 'cluster.json.draft'), '{"formatVersion":2,"prot');
    mkdirSync(join(folder(), 'd', 'journal'), { recursive: true });
    writeFileSync(join(folder(), 'd', 'journal', 'data.mdb'), 'left over from a removed member');
    await using opened = await openDataFolder(folder(), IDENTITY);
    expect(opened.members).to.deep.equal(['a', 'b', 'c']);
    await opened.addMember('d');
    expect(opened.members).to.deep.equal(['a', 'b', 'c', 'd']);
    expect(readdirSync(folder()).filter((name) => !name.startsWith('in-use'))).to.deep.equal([
      'cluster.json',
    ]);
  });

  it('rejects a path that cannot be created or written', async () => {
    writeFileSync(join(folder(), 'file'), '');
    for (const path of [join(folder(), 'file'), join(folder(), 'file', 'below')]) {
      expect(await refusal(IDENTITY, path)).to.have.property('code', 'SYNOD_FOLDER_NOT_WRITABLE');
    }
  });

  it('rejects a second open in the same process until the first is disposed', async () => {
    const first = await openDataFolder(folder(), IDENTITY);
    expect(await refusal(IDENTITY)).to.have.property('code', 'SYNOD_FOLDER_IN_USE');
    await first[Symbol.asyncDispose]();
    expect(await refusal(IDENTITY)).to.have.property('protocol', 'bench');
    expect(readdirSync(folder())).to.deep.equal(['cluster.json']);
  });

  it('rejects an open while another process holds the folder, until that process is killed', async () => {
    const child = new Child('hold-folder', folder());
    for await (const line of child.lines()) {
      expect(line).to.equal('open');
      const error = await refusal({ protocol: 'bench', nodes: ['a'] });
      expect(error).to.have.property('code', 'SYNOD_FOLDER_IN_USE');
      expect(error).to.have.property('message').that.contains(`process ${child.pid}`);
      expect(String(error)).to.contain('connectActorSystem').and.not.contain('another folder');
      await child.kill();
    }
    expect(recordsIn(folder())).to.have.length(1);
    expect(await refusal({ protocol: 'bench', nodes: ['a'] })).to.have.property('protocol', 'bench');
    expect(readdirSync(folder())).to.deep.equal(['cluster.json']);
  });

  it('rejects an open based on the kernel lock alone, as between containers', async () => {
    const child = new Child('hold-folder', folder());
    for await (const _ of child.lines()) {
      for (const record of recordsIn(folder())) rmSync(join(folder(), record));
      const error = await refusal({ protocol: 'bench', nodes: ['a'] });
      expect(error).to.have.property('code', 'SYNOD_FOLDER_IN_USE');
      expect(error).to.have.property('message').that.contains(folder()).and.contains(`process ${child.pid}`);
      await child.kill();
    }
  });

  it('opens a copy while the original is in use', async () => {
    const [original, copy] = [join(folder(), 'original'), join(folder(), 'copy')];
    const child = new Child('hold-folder', original);
    for await (const _ of child.lines()) {
      cpSync(original, copy, { recursive: true });
      expect(await refusal({ protocol: 'bench', nodes: ['a'] }, copy)).to.have.property('protocol', 'bench');
      expect(readdirSync(copy)).to.deep.equal(['cluster.json']);
      expect(await refusal({ protocol: 'bench', nodes: ['a'] }, original)).to.have.property(
        'code',
        'SYNOD_FOLDER_IN_USE',
      );
      await child.kill();
    }
  });

  it('rejects an open while a release that takes no kernel lock holds the folder', async () => {
    const child = new Child('hold-folder', join(folder(), 'other'));
    for await (const _ of child.lines()) {
      const [record = ''] = recordsIn(join(folder(), 'other'));
      writeFileSync(join(folder(), record), '');
      expect(await refusal(IDENTITY))
        .to.have.property('message')
        .that.contains(record);
      await child.kill();
    }
    expect(await refusal(IDENTITY)).to.have.property('protocol', 'bench');
  });

  it('takes a kernel lock through both the package and its native binary', () => {
    const [first, second, other] = ['file', 'file', 'other'].map((name) =>
      openSync(join(folder(), name), 'a+'),
    ) as [number, number, number];
    try {
      expect(lockFile(first)).to.equal(true);
      expect(lockFile(second)).to.equal(false);
      const tryLock = loadBinary();
      // A length of 0 is the rest of the file, which includes the byte that is locked on Windows.
      expect(() => tryLock(second, 0, 0))
        .to.throw()
        .with.property('code')
        .that.is.oneOf(['EAGAIN', 'EBUSY']);
      expect(tryLock(other, 0, 0)).to.equal(true);
    } finally {
      for (const file of [first, second, other]) closeSync(file);
    }
  });

  it("opens a folder whose previous owner's pid has been reused", async function () {
    // Only Linux reports process start times. Elsewhere any live process with that pid counts as the owner.
    needs(this, 'Linux', process.platform === 'linux');
    writeFileSync(join(folder(), `in-use-by-${process.ppid}-1234-another-boot`), '');
    writeFileSync(join(folder(), `in-use-by-${process.pid}-1234-another-boot`), '');
    expect(await refusal(IDENTITY)).to.have.property('protocol', 'bench');
    expect(readdirSync(folder())).to.deep.equal(['cluster.json']);
  });
});
