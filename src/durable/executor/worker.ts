import type { LoadWorker, WorkerContext } from '../../../actors/core/worker.ts';
import { SharedTime } from '../../../actors/hosts/hosted/shared-time.ts';
import { ChannelPrograms } from '../../../actors/hosts/hosted/worker-channels.ts';
import { wrapGlobals } from '../../../actors/platform/ambient.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import {
  type ApplicationReference,
  loadApplications,
} from '../../../machines/replication/application/load-applications.ts';
import { type CallerChannel, connectToCaller } from '../messages/caller-channel.ts';
import { BackgroundTurns } from './background-turns.ts';
import { CallerLink } from './caller/caller-link.ts';
import { Executor, type ExecutorSettings } from './executor.ts';
import { unpackConfig } from './module/config.ts';
import { type UserCode, userCodeOf } from './module/machines-module.ts';
import { provideCode } from './module/provide-code.ts';
import { prepareThreadSdk } from './monitoring/tracing/thread-sdk.ts';

/** The URL of a machines module, or an application whose `code` property holds the machines. */
export type MachinesSource = string | ApplicationReference;

export interface ExecutorOptions extends ExecutorSettings {
  readonly callerChannel?: CallerChannel | undefined;
  readonly source: MachinesSource;
  /** The argument for the module's `provide` function, from `packConfig`. */
  readonly config?: Uint8Array | undefined;
  /** Whether several shards reach the thread through `WorkerChannels`. They share the machines and `provide`. */
  readonly isShared?: boolean | undefined;
  /** Makes the actors follow a {@link SharedTime} instead of the wall clock. */
  readonly timeMemory?: SharedArrayBuffer | undefined;
}

/** The entry point of an executor thread. */
export const worker: LoadWorker = async (context, options) => {
  const { source, config, isShared, timeMemory, callerChannel, ...settings } = options as ExecutorOptions;
  // This comes first, because it also aborts the calls of the thread that this one replaces.
  const port = callerChannel && (await connectToCaller(callerChannel, context.name!));
  await prepareThreadSdk();
  // The machines and their libraries may keep references to the global functions.
  wrapGlobals();
  const module = await loadCode(source);
  const caller = port && new CallerLink(callerChannel, port, { ...module, settings, warn: context.warn! });
  const loaded = { ...module, services: caller?.services };
  let onUncaught: (error: unknown) => void;
  const uncaught = new Promise<{ readonly error: unknown }>((resolve) => {
    onUncaught = (error) => resolve({ error });
  });
  if (loaded.provide !== undefined)
    context.noteOpening?.('the provide function of the machines', (error) => onUncaught(error));
  const { code, close } = await provideCode(loaded, unpackConfig(config), loaded.provide, uncaught);
  const { timeMs, alarm } = timeMemory === undefined ? context : new SharedTime(context, timeMemory);
  const turns = new BackgroundTurns(context.clock);
  const executorFor = (shard: WorkerContext): Executor =>
    new Executor({ ...shard, timeMs, alarm }, code, { ...settings, caller, turns }, unpackConfig(config));
  const executor = isShared ? new ChannelPrograms(context, executorFor) : executorFor(context);
  onUncaught = (error) => executor.uncaught(error, 0);
  return {
    charts: executor.charts,
    receive: (frame) => executor.receive(frame),
    uncaught: (error, owner, isRejection) => executor.uncaught(error, owner, isRejection),
    finish: () => executor.finish(),
    close(withinMs) {
      executor.stop();
      return close(withinMs);
    },
  };
};

async function loadCode(source: MachinesSource): Promise<UserCode> {
  if (typeof source === 'string') return userCodeOf(await importModule(source));
  const [application] = await loadApplications([source]);
  return (application as unknown as { readonly code: UserCode }).code;
}
