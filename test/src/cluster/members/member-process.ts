// Runs one cluster node in its own process: `node member-process.js OPTIONS`, where OPTIONS is JSON. Exits
// when stdin closes.
import { writeSync } from 'node:fs';
import { chatroom, createActorSystem, joinCluster, kv } from 'synod';
import { ledger } from '../../../../src/protocols/replicated-log/ledger.ts';

const { machines, actorSettings, dataDir, ...options } = JSON.parse(process.argv[2]!);
process.stdin.once('end', () => process.exit()).resume();
const events = {
  onNodeEnded: () => {},
  onWarning: (warning: Error) => void writeSync(3, `${warning.message}\n`),
};
const hasLog = options.protocol === 'raft' || options.protocol === 'paxos';
const applications = hasLog && { application: [kv, chatroom, ledger] };
// Ignore actor failures here. The clients that the tests connect receive them too.
const onActorFailed = (): void => {};
const member =
  machines === undefined
    ? await joinCluster({ ...options, ...applications, dataDir, ...events })
    : await createActorSystem({
        machines,
        dataDir,
        replicate: options,
        ...actorSettings,
        ...events,
        onActorFailed,
      });
process.once('SIGTERM', () => {
  process.stdin.destroy();
  void member[Symbol.asyncDispose]();
});
process.stdout.write('joined\n');
