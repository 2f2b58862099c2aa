import type { JournalKind } from '../../../actors/storage/memory.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { type CommandLine, ScenarioFailedError } from './errors.ts';
import type { Environment, ScenarioRun } from './grammar.ts';
import type { Placement } from './open-cluster.ts';
import type { Script, Step } from './parse.ts';
import { sleepIn } from './script-clock.ts';
import { ScriptSimulator } from './script-simulator.ts';

/** Reports an executed script line, for `--verbose`. */
export interface Progress {
  readonly line: number;
  readonly source: string;
  readonly tookMs: number;
  /** A short summary of the cluster's state after the line. */
  readonly state: string;
}

/** Options for running a script. */
export interface RunOptions extends Pick<Placement, 'dataDir' | 'hosts' | 'trace'> {
  /** The journal backend of the nodes. Defaults to `lmdb`. With `memory`, the folder stays empty. */
  readonly journal?: JournalKind | undefined;
  /** Runs the nodes in the simulator, with this seed. */
  readonly seed?: number | undefined;
  /** @param command The command that was running. */
  print(line: string, command: CommandLine | undefined): void;
  /** Called when a server exits unexpectedly or a script line looks like a mistake. */
  readonly warn?: ((error: Error) => void) | undefined;
  readonly watch?: ((progress: Progress) => void) | undefined;
  /** Aborts the run: output stops and all resources are released. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Runs a script on its own cluster, which is closed before the promise settles. @throws ScenarioFailedError
 * if a command fails.
 */
export async function runScript(script: Script, file: string, options: RunOptions): Promise<void> {
  const { dataDir, journal = 'lmdb', hosts, trace, watch, signal = new AbortController().signal } = options;
  const simulator = options.seed === undefined ? undefined : new ScriptSimulator(options.seed);
  let running: CommandLine | undefined;
  const environment: Environment = {
    simulator,
    dataDir,
    journal,
    hosts,
    isShortLived: true,
    trace,
    signal,
    warn: (error) => options.warn?.(error),
    print: (line) => {
      if (!signal.aborted) options.print(line, running);
    },
  };
  const execute = async (): Promise<void> => {
    const { run, steps } = script.open(environment);
    await using _ = run;
    await runSteps(steps, file, environment, {
      begins(step) {
        running = step;
      },
      ended: watch && (async (step, tookMs) => watch(await progress(step, run, tookMs, environment))),
    });
  };
  await (simulator === undefined ? execute() : simulator.runWhile(execute()));
}

export interface StepListener {
  readonly begins?: (step: Step) => void;
  readonly ended?: ((step: Step, tookMs: number) => void | Promise<void>) | undefined;
}

/** @throws ScenarioFailedError if a command fails. */
export async function runSteps(
  steps: readonly Step[],
  file: string,
  environment: Environment,
  listener: StepListener,
): Promise<void> {
  const { signal, simulator } = environment;
  using aborted = rejectOnAbort(signal);
  for (const [index, step] of steps.entries()) {
    const startedMs = performance.now();
    let acting: ReturnType<Step['act']>;
    listener.begins?.(step);
    try {
      acting = step.act();
      // Lines that do not wait run in the same tick, so that they reach the cluster together and in order.
      if (acting !== undefined) await Promise.race([acting, aborted.promise]);
    } catch (cause) {
      signal.throwIfAborted();
      if (cause instanceof SynodError) throw new ScenarioFailedError(file, step, cause);
      throw cause;
    }
    const reporting = listener.ended?.(step, performance.now() - startedMs);
    if (reporting !== undefined) await reporting;
    // A viewer can stop a simulation only between two events, so the next command begins in an event of its own.
    const isFollowedDirectly = acting === undefined && steps[index + 1]?.line === step.line + 1;
    if (simulator?.world !== undefined && !isFollowedDirectly) await sleepIn(environment, 0);
  }
}

async function progress(
  { line, source }: Step,
  run: ScenarioRun,
  tookMs: number,
  { simulator }: Environment,
): Promise<Progress> {
  // The requests for a status would change the run of a seed.
  const state =
    simulator === undefined
      ? await run.describe()
      : `at ${(simulator.world?.clock.now() ?? 0).toFixed(1)} ms`;
  return { line, source, tookMs, state };
}

/** Creates a promise that rejects when the signal aborts. Disposing the result removes the listener. */
export function rejectOnAbort(signal: AbortSignal): Disposable & { readonly promise: Promise<never> } {
  let abort = () => {};
  const promise = new Promise<never>((_, reject) => {
    abort = () => reject(signal.reason);
  });
  promise.catch(() => undefined);
  if (signal.aborted) abort();
  else signal.addEventListener('abort', abort, { once: true });
  return { promise, [Symbol.dispose]: () => signal.removeEventListener('abort', abort) };
}
