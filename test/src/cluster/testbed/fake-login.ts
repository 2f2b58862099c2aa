/*
 * Stands in for `ssh` and the watchdog behind it. Its arguments are a folder, a user and host, and `sh`. The user's name
 * selects the behaviour. Each attempt appends its process id to a file that is named after the user.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ControlChannel } from '../../../../src/cluster/testbed/control-channel.ts';
import { LOGGED_IN } from '../../../../src/cluster/testbed/login.ts';
import { type FromWatchdog, GREETING, type ToWatchdog } from '../../../../src/cluster/testbed/messages.ts';
import { versionOfPackage } from '../../../../src/support/version.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';

const [folder, login] = process.argv.slice(2) as [string, string];
const user = login.split('@')[0]!;
appendFileSync(join(folder, user), `${process.pid}\n`);
const isFirst = readFileSync(join(folder, user), 'utf8') === `${process.pid}\n`;

function fail(status: number, ...lines: string[]): void {
  for (const line of lines) console.error(line);
  process.exitCode = status;
}

function serve(): void {
  console.log(`${GREETING}${versionOfPackage()}`);
  const channel = new ControlChannel<ToWatchdog, FromWatchdog>('watchdog', process.stdin, process.stdout, {
    receive({ type }) {
      if (user === 'sharedBroken') console.log('synod<unreadable');
      else channel.send({ type: type === 'close' ? 'closed' : 'done' });
    },
    text: () => {},
    broken: () => {},
  });
  // A shared connection outlives the watchdog.
  if (user.startsWith('shared')) setTimeout(() => {}, WAIT_MS_MAX);
}

if (user === 'rejected')
  fail(255, 'Permission denied (publickey).', 'Connection closed by UNKNOWN port 65535');
else if (user === 'dropped' && isFirst)
  fail(255, 'kex_exchange_identification: read: Connection reset by peer');
else {
  console.log(LOGGED_IN);
  if (user === 'cut' && isFirst) fail(255, 'Connection to host0 closed by remote host.');
  else if (user === 'mute') fail(255);
  else if (user === 'bare') fail(127, 'sh: node: not found');
  else serve();
}
