/**
 * Integrates Synod with Vite and SvelteKit. Add `synod()` to the plugins of the configuration.
 *
 * @module
 */

import { resolve } from 'node:path';
import { type InlineOptions, inlineMachines } from './inline-machines.ts';

/** The part of Vite's `Plugin` that {@link synod} implements. */
export interface SynodVitePlugin {
  readonly name: string;
  readonly enforce: 'pre';
  /** Keeps `synod` out of the server's bundle. */
  config(): { ssr: { external: string[] } };
  /** Records the external packages, and whether Vite is serving or building. */
  configResolved(config: {
    readonly command: string;
    readonly ssr: { readonly external?: readonly string[] | true };
  }): void;
  /** Invalidates a module that opens a system when a file of its machines changes. */
  configureServer(server: {
    readonly watcher: { on(event: 'all', listener: (event: string, file: string) => void): unknown };
    readonly moduleGraph: { onFileChange(file: string): void };
  }): void;
  /** Compiles the machines module, with its imports, into the server module that names it. */
  transform(
    this: { addWatchFile(file: string): void },
    source: string,
    id: string,
    options?: {
      /** Only modules for the server are transformed. */
      readonly ssr?: boolean | undefined;
    },
  ): Promise<{ code: string; map: null } | undefined>;
}

/**
 * Returns the plugin for Vite and SvelteKit. The machines module is then compiled with its imports, and the
 * system follows reloads of the module that opens it.
 *
 * @example
 * // vite.config.ts
 * export default defineConfig({ plugins: [sveltekit(), synod()] });
 */
export function synod(): SynodVitePlugin {
  let settings: InlineOptions;
  /**
   * The files on which each transform depends, or undefined after a failure, which any change may fix. Vite records no
   * dependencies for a failure, and reuses a transform if the changed file is also a static import.
   */
  const dependencies = new Map<string, ReadonlySet<string> | undefined>();
  return {
    name: 'synod',
    enforce: 'pre',
    config: () => ({ ssr: { external: ['synod'] } }),
    configResolved({ command, ssr: { external } }) {
      settings = { external: Array.isArray(external) ? external : [], isDevelopment: command === 'serve' };
    },
    configureServer({ watcher, moduleGraph }) {
      watcher.on('all', (_, file) => {
        for (const [id, files] of dependencies)
          if (files?.has(resolve(file)) !== false) moduleGraph.onFileChange(id);
      });
    },
    async transform(source, id, options) {
      if (options?.ssr !== true || !/\.m?[jt]sx?$/.test(id) || id.includes('/node_modules/'))
        return undefined;
      const files = new Set<string>();
      const code = await inlineMachines(source, id, settings, (file) => files.add(file)).catch(
        (error: unknown) => {
          dependencies.set(id, undefined);
          throw error;
        },
      );
      files.delete(resolve(id));
      if (code === undefined) dependencies.delete(id);
      else dependencies.set(id, files);
      for (const file of files) this.addWatchFile(file);
      return code === undefined ? undefined : { code, map: null };
    },
  };
}
