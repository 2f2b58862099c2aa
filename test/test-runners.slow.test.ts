import { expect } from 'chai';
import { dependenciesOf, installFixture } from './fixture-packages.ts';
import { createHostProject, runIn } from './host-projects.ts';
import { packPackage } from './packed-package.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

/** Runs the projects in fixtures/hosts. Each of them installs fake timers. */
describe('the packed package under other test runners', () => {
  const project = useFolderOnce(async (folder) =>
    createHostProject(packPackage(folder), folder, dependenciesOf(installFixture('test-runners'))),
  );
  const jest = `node_modules/jest/bin/jest.js --cacheDirectory cache --testTimeout ${PROGRAM_MS_MAX}`;
  const vitest = `node_modules/vitest/vitest.mjs run --testTimeout ${PROGRAM_MS_MAX}`;

  it("runs in Jest's default mode with the preset", () => {
    expect(runIn(project(), `${jest} jest.test.cjs`)).to.include('5 passed');
  });

  it("runs in Jest's ES module mode", async () => {
    const output = runIn(project(), `--experimental-vm-modules ${jest} --detectOpenHandles jest.test.mjs`);
    expect(output).to.include('5 passed').and.not.include('open handle');
  });

  for (const pool of ['forks', 'threads'])
    it(`runs in Vitest's ${pool} pool`, async () => {
      expect(runIn(project(), `${vitest} --pool ${pool} vitest.test.mjs`)).to.include('5 passed');
    });
});
