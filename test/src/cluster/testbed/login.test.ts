import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { mayBeShared } from '../../../../src/cluster/testbed/login.ts';
import { testbedOf } from '../../../../src/cluster/testbed/testbed.ts';
import { WatchdogLauncher } from '../../../../src/cluster/testbed/watchdog-launcher.ts';
import { rejectionIfAny, rejectionOf } from '../../../errors.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

const FAKE_LOGIN = moduleBeside('./fake-login', import.meta.url);

describe('the login to a host of a testbed', () => {
  const folder = useTemporaryFolder();

  /** Logs in and out as a user of `fake-login.ts`. */
  async function logIn(user: string): Promise<void> {
    const via = [process.execPath, ...nodeArguments(FAKE_LOGIN), folder()];
    await using launcher = new WatchdogLauncher({
      testbed: testbedOf({ on: `${user}@localhost`, via }),
      modules: ['node:fs'],
      dataDir: undefined,
      tlsFolder: undefined,
      secret: undefined,
    });
    await launcher.open();
  }

  /** Returns the process id of each attempt. */
  const attemptsOf = (user: string): number[] =>
    readFileSync(join(folder(), user), 'utf8').trim().split('\n').map(Number);

  for (const [user, when] of [
    ['dropped', 'before authentication'],
    ['cut', 'before the watchdog starts'],
  ] as const)
    it(`is retried if the connection is dropped ${when}`, async () => {
      await logIn(user);
      expect(attemptsOf(user)).to.have.length(2);
    });

  it('is not retried if a gateway rejects the key, and names that cause', async () => {
    const { code, message } = await rejectionOf(logIn('rejected'));
    expect(code).to.equal('SYNOD_LOGIN_FAILED');
    expect(message).to.include('Permission denied');
    expect(attemptsOf('rejected')).to.have.length(1);
  });

  it('reports a missing installation only if the remote command fails, and not if SSH does', async () => {
    expect(await rejectionOf(logIn('bare'))).to.include({ code: 'SYNOD_NOT_INSTALLED' });
    expect(await rejectionOf(logIn('mute'))).to.include({ code: 'SYNOD_LOGIN_FAILED' });
  });

  for (const [user, event, code] of [
    ['shared', 'the run ends', undefined],
    ['sharedBroken', 'the watchdog is lost', 'SYNOD_HOST_LOST'],
  ] as const)
    it(`leaves a command that may carry other logins running when ${event}`, async () => {
      const error = await rejectionIfAny(logIn(user));
      // This throws if the process has already ended.
      process.kill(attemptsOf(user)[0]!);
      expect(error?.code).to.equal(code);
    });

  it('counts as private only if the master runs SSH itself, without -M', () => {
    const commands = ['ssh host0', '/usr/bin/ssh -p 22 host0', 'ssh -qM host0', 'sshpass -e ssh host0'];
    expect(commands.map((command) => mayBeShared(command.split(' ')))).to.deep.equal([
      false,
      false,
      true,
      true,
    ]);
  });
});
