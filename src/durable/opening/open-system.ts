import { ensureSupportedRuntime } from '../../../actors/platform/runtime.ts';
import { type AnySystem, afterClose } from './after-close.ts';
import { type BundledOptions, isBundled, openShared } from './shared-systems.ts';
import { isAnalysingRoutes, standInSystem } from './stand-in.ts';

/** The option that `createActorSystem` and `connectActorSystem` have for work at startup. */
export interface OnOpenOption<System> {
  /**
   * Called once when the system has opened, and awaited. If it throws, the system is closed. If it returns a
   * function, that function is called when the system has closed.
   *
   * A framework evaluates a module several times, and also while it builds the application. Use this option
   * there instead of top-level statements. See docs/actors/toolchains.md#frameworks.
   */
  readonly onOpen?: (system: System) => unknown;
}

/** Opens a system with `open`, which must check the options, unless a framework's module can do without a new one. */
export async function openSystem<
  Options extends OnOpenOption<never> & { readonly machines: URL | string },
  System extends AnySystem,
>(options: Options, open: (options: Options) => Promise<System>): Promise<System> {
  ensureSupportedRuntime();
  const openAndPrepare = async (given: Options): Promise<System> => {
    const system = await open(given);
    try {
      const cleanUp = await given.onOpen?.(system as never);
      if (typeof cleanUp === 'function') afterClose(system, cleanUp as () => unknown);
      return system;
    } catch (error) {
      await system.close({ drainMs: 0 });
      throw error;
    }
  };
  if (!isBundled(options?.machines)) return openAndPrepare(options);
  // A build often lacks the environment variables that the options come from, so they are not checked.
  if (isAnalysingRoutes()) return standInSystem() as System;
  return openShared(options as Options & BundledOptions, openAndPrepare);
}
