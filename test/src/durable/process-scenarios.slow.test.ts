import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { moduleBeside, nodeArguments } from '../../files.ts';
import { PROGRAM_MS_MAX } from '../../timeouts.ts';
import { MODES, temporaryPaths } from './harness.ts';
import { WALL_CLOCK_ARGUMENTS } from './step-wall-clock.ts';

const SCENARIOS = moduleBeside('./process-scenarios', import.meta.url);

describe('an actor system in its own process', () => {
  const newPath = temporaryPaths();

  async function run(scenario: string): Promise<{ result: unknown; stderr: string }> {
    const folder = newPath();
    mkdirSync(folder);
    const args = [...WALL_CLOCK_ARGUMENTS, ...nodeArguments(SCENARIOS), scenario, folder];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { timeout: PROGRAM_MS_MAX });
    return { result: JSON.parse(stdout), stderr };
  }

  it('does not treat a debugger pause longer than hungMs as a hang', async () => {
    expect((await run('breakpoint')).result).to.deep.equal({
      pauses: 1,
      entries: ['pause'],
      runs: 1,
      warnings: [],
    });
  });

  it('fires delays that become overdue when the wall clock jumps forward, without any call to the actor', async () => {
    expect((await run('clockForward')).result).to.deep.equal(
      Object.fromEntries(MODES.map((mode) => [mode, { due: ['fired'], later: 'waiting' }])),
    );
  });

  it('postpones a delay while the wall clock is set back', async () => {
    expect((await run('clockBack')).result).to.deep.equal(['waiting', 'fired']);
  });

  it('emits process warnings for failures, with cause and location, and for data loss, with its path', async () => {
    const { result, stderr } = await run('warnings');
    expect(result).to.equal(3);
    expect(stderr).to.include('the ledger is locked');
    expect(stderr).to.match(/acceptance-machines\.[jt]s:\d+/);
    expect(stderr).to.include('insufficient funds').and.not.include('[object Object]');
    expect(stderr).to.match(/SYNOD_ACTOR_FAILED.*context\.values\.distance/);
  });
});
