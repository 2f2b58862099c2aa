/* A Mocha plugin that adds its seeds to the title of a test, and source lines and a command to its failure. */
import Mocha from 'mocha';
import { sourceOf } from '../files.ts';
import { seedLog } from '../seeds.ts';
import { repeatCommand } from './repeat-command.ts';
import { withSourceLines } from './source-maps.ts';

// Mocha lifts this limit, except in the workers of a parallel run. Actors store stacks, so all runs need the same.
Error.stackTraceLimit = 10;

/** Returns a string such as `seeds 1-20, 88`. */
function describeSeeds(seeds: ReadonlySet<number>): string {
  const sorted = [...seeds].sort((a, b) => a - b);
  const lasts = sorted.filter((seed) => !seeds.has(seed + 1));
  const ranges = sorted
    .filter((seed) => !seeds.has(seed - 1))
    .map((first, index) => (first === lasts[index] ? first : `${first}-${lasts[index]}`));
  return `${seeds.size === 1 ? 'seed' : 'seeds'} ${ranges.join(', ')}`;
}

function explain(failed: Mocha.Runnable, error: Error): void {
  const causes = new Set<Error>([error]);
  for (const each of causes) {
    Reflect.set(each, 'stack', withSourceLines(String(each.stack ?? each)));
    if (!(each.cause instanceof Error)) continue;
    causes.add(each.cause);
    // The worker of a parallel run sends only the enumerable properties of an error.
    Reflect.defineProperty(each, 'cause', { enumerable: true });
  }
  if (failed.file === undefined) return;
  const { running } = seedLog;
  const seed = running === undefined ? {} : { SYNOD_SEED: String(running), SYNOD_RUNS: '1' };
  const title = failed instanceof Mocha.Test ? failed.fullTitle() : undefined;
  const command = repeatCommand(sourceOf(failed.file), { ...process.env, ...seed }, title);
  Reflect.set(error, 'stack', `${error.stack}\n${command}`);
}

// A hook would run only after the reporter has seen the result.
const { emit } = Mocha.Runner.prototype;
Mocha.Runner.prototype.emit = function (this: Mocha.Runner, event: string, ...values: unknown[]) {
  const [runnable, error] = values;
  // The main process of a parallel run gets plain copies, which a worker has completed.
  if (runnable instanceof Mocha.Runnable) {
    if (event === 'test') Object.assign(seedLog, { used: new Set(), running: undefined });
    if (event === 'fail') explain(runnable, error as Error);
    const hasResult = event === 'pass' || event === 'fail';
    if (hasResult && runnable instanceof Mocha.Test && seedLog.used.size > 0)
      runnable.title += ` (${describeSeeds(seedLog.used)})`;
  }
  return emit.call(this, event, ...values);
};
