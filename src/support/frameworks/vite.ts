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
  return {
    name: 'synod',
    enforce: 'pre',
    config: () => ({ ssr: { external: ['synod'] } }),
    configResolved({ command, ssr: { external } }) {
      settings = { external: Array.isArray(external) ? external : [], isDevelopment: command === 'serve' };
    },
    async transform(source, id, options) {
      if (options?.ssr !== true || !/\.m?[jt]sx?$/.test(id) || id.includes('/node_modules/'))
        return undefined;
      const code = await inlineMachines(source, id, settings, (file) => this.addWatchFile(file));
      return code === undefined ? undefined : { code, map: null };
    },
  };
}
