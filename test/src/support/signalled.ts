// Drains until stdin closes. The argument names the listener that the application has for SIGTERM.
import { once } from 'node:events';
import { handleSignals } from '../../../src/support/signals.ts';

const drained = once(process.stdin.resume(), 'end').then(() => console.log('drained'));
handleSignals({ signals: ['SIGTERM'], received: () => drained, ending: () => console.log('ending') });

/** Like signal-exit, this removes itself and raises the signal again if it is the only listener. */
function exitIfAlone(): void {
  if (process.listenerCount('SIGTERM') > 1) return;
  process.off('SIGTERM', exitIfAlone);
  console.log('received');
  process.kill(process.pid, 'SIGTERM');
}

/** Node.js has removed this listener by now, so the second signal meets whatever is left. */
function repeatSignal(): void {
  process.kill(process.pid, 'SIGTERM');
  console.log('received');
}

if (process.argv[2] === 'once') process.once('SIGTERM', repeatSignal);
else process.on('SIGTERM', exitIfAlone);
console.log('ready');
// The signal has to end the process.
setInterval(() => {}, 1000);
