import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { minVersion, satisfies } from 'semver';
import { filesUnder, ROOT } from './files.ts';
import { filesOf, fixturesOf } from './runner/lanes.ts';

const PACKAGES_MAX = 300;

interface LockedPackage {
  readonly engines?: { readonly node?: string };
  readonly resolved?: string;
}

const read = (path: string) => JSON.parse(readFileSync(new URL(path, ROOT), 'utf8'));
const packagesIn = (lockfile: string) => Object.entries<LockedPackage>(read(lockfile).packages);
const manifests = filesUnder('fixtures').filter((file) => file.endsWith('/package.json'));
const lockfileOf = (manifest: string): string => manifest.replace(/\.json$/, '-lock.json');

describe('npm ci', () => {
  const packages = packagesIn('package-lock.json');

  it(`installs at most ${PACKAGES_MAX} packages, even counting the binaries for every platform`, () => {
    expect(packages.length, 'Move what only slow tests need to a package in fixtures/').to.be.at.most(
      PACKAGES_MAX,
    );
  });

  it('warns about no engine on the oldest supported Node.js', () => {
    const oldest = minVersion(read('package.json').engines.node)!;
    const unsupported = packages.filter(([, { engines }]) => !satisfies(oldest, engines?.node ?? '*'));
    expect(unsupported.map(([path]) => path)).to.deep.equal([]);
  });

  it('installs all that the quick tests need', () => {
    expect(filesOf('quick').filter((file) => fixturesOf(file).length > 0)).to.deep.equal([]);
  });
});

describe('the lockfiles', () => {
  it('match the packages in fixtures/', () => {
    for (const manifest of manifests)
      expect(read(lockfileOf(manifest)).packages[''].dependencies, manifest).to.deep.equal(
        read(manifest).dependencies,
      );
  });

  it('name no registry', () => {
    const naming = ['package.json', ...manifests]
      .map(lockfileOf)
      .filter((file) => packagesIn(file).some(([, { resolved }]) => resolved));
    expect(naming, 'Run npm install --omit-lockfile-registry-resolved').to.deep.equal([]);
  });
});
