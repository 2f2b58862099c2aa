import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { startMarkerIn } from '../../../../actors/network/identity/start-marker.ts';

function markStart(nodeFolder: string | undefined) {
  const marker = startMarkerIn(nodeFolder);
  return { previous: marker.previous, current: marker.replace() };
}

describe('the start marker', () => {
  let folder = '';
  const [node, copy] = [() => join(folder, 'node'), () => join(folder, 'copy')];
  const copyFolder = (from: string, to: string) =>
    cpSync(from, to, { recursive: true, preserveTimestamps: true });
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    mkdirSync(node());
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it('returns the id of the last start, also after a change of permissions', () => {
    const first = markStart(node());
    chmodSync(join(node(), 'start.json'), 0o600);
    const second = markStart(node());
    expect(first.previous).to.equal(undefined);
    expect(second.previous).to.equal(first.current);
    expect(second.current).not.to.equal(first.current);
  });

  for (const isDeleted of [true, false]) {
    it(`returns an unknown id for a copy that ${isDeleted ? 'replaces' : 'overwrites'} the folder`, () => {
      const ids = [markStart(node()).current];
      copyFolder(node(), copy());
      ids.push(markStart(node()).current);
      if (isDeleted) rmSync(node(), { recursive: true });
      copyFolder(copy(), node());
      expect(markStart(node()).previous).to.be.a('string').and.not.oneOf(ids);
    });
  }

  it('replaces a damaged marker', () => {
    const { current } = markStart(node());
    writeFileSync(join(node(), 'start.json'), 'garbage');
    expect(markStart(node()).previous).not.to.equal(current);
  });

  it('returns no previous start for a node without a folder', () => {
    expect(markStart(undefined).previous).to.equal(undefined);
  });
});
