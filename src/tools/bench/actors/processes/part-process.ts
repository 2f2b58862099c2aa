// Runs one part of a benchmark for `inNewProcess`.
import { buildBacklog, workOffBacklog } from '../backlog.ts';
import { reopenMany } from '../many-actors.ts';
import type { Reporting } from './new-process.ts';

const PARTS = { buildBacklog, workOffBacklog, reopenMany };

// Ctrl-C reaches the whole process group, and the parent then ends this process.
process.on('SIGINT', () => {}).on('disconnect', () => process.exit());
process.once('message', async ([name, options]: [keyof typeof PARTS, object]) => {
  const reporting: Reporting = {
    signal: new AbortController().signal,
    progress: (...values) => void process.send!(values),
  };
  process.send!({ result: await PARTS[name]({ ...options, ...reporting } as never) });
});
