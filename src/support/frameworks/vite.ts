import { type InlineOptions, inlineMachines } from './inline-machines.ts';

/** The part of Vite's `Plugin` that {@link synod} implements. */
export interface SynodVitePlugin {
  readonly name: string;
  readonly enforce: 'pre';
  config(): { ssr: { external: string[] } };
  configResolved(config: {
    readonly command: string;
    readonly ssr: { readonly external?: readonly string[] | true };
  }): void;
  configureServer(server: {
    readonly watcher: { on(event: 'all', listener: () => void): unknown };
    readonly moduleGraph: { onFileChange(file: string): void };
  }): void;
  transform(
    this: { addWatchFile(file: string): void },
    source: string,
    id: string,
    options?: { readonly ssr?: boolean | undefined },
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
  /** Vite records no dependencies for a module whose transform fails, so any change may be the fix. */
  const failed = new Set<string>();
  return {
    name: 'synod',
    enforce: 'pre',
    config: () => ({ ssr: { external: ['synod'] } }),
    configResolved({ command, ssr: { external } }) {
      settings = { external: Array.isArray(external) ? external : [], isDevelopment: command === 'serve' };
    },
    configureServer({ watcher, moduleGraph }) {
      watcher.on('all', () => {
        for (const id of failed) moduleGraph.onFileChange(id);
      });
    },
    async transform(source, id, options) {
      if (options?.ssr !== true || !/\.m?[jt]sx?$/.test(id) || id.includes('/node_modules/'))
        return undefined;
      failed.add(id);
      const code = await inlineMachines(source, id, settings, (file) => this.addWatchFile(file));
      failed.delete(id);
      return code === undefined ? undefined : { code, map: null };
    },
  };
}
