import { basename, dirname } from 'node:path';
import { ModuleFailedError } from '../../../actors/support/errors.ts';

/** Bundled CommonJS packages need `require` for the modules of Node.js. */
const BANNER =
  "import { createRequire as __synodRequire } from 'node:module'; const require = __synodRequire(import.meta.url);";

const UNRESOLVED =
  '\nThe machines are bundled without the framework, so they cannot import its virtual modules. List a package ' +
  'with native code in `serverExternalPackages` or `ssr.external` (docs/frameworks.md#reloads-and-builds)';

/**
 * Returns a machines module and its imports as one ES module.
 *
 * @param external The packages to leave out, besides Synod and XState.
 * @param onSource Called with each file outside `node_modules` before it is read. It may throw.
 * @throws ModuleFailedError
 */
export async function bundleMachines(
  file: string,
  external: readonly string[] | 'all',
  onSource: (file: string) => void,
): Promise<string> {
  const esbuild = await import('esbuild').catch((cause: unknown) => {
    const diagnosis = 'bundling it needs the package esbuild. Run `npm install --save-dev esbuild`';
    throw new ModuleFailedError(file, cause, diagnosis);
  });
  try {
    const { outputFiles } = await esbuild.build({
      absWorkingDir: dirname(file),
      entryPoints: [`./${basename(file)}`],
      bundle: true,
      write: false,
      platform: 'node',
      format: 'esm',
      target: 'node20',
      // Bundling renames classes and functions whose names collide, and machines may depend on an error's name.
      keepNames: true,
      ...(external === 'all' ? { packages: 'external' } : { external: ['synod', 'xstate', ...external] }),
      banner: { js: BANNER },
      logLevel: 'silent',
      plugins: [
        {
          name: 'synod',
          setup(build) {
            // Next.js supplies this marker itself. The package of that name throws outside of React's server.
            build.onResolve({ filter: /^server-only$/ }, ({ path }) => ({ path, namespace: 'empty' }));
            build.onLoad({ filter: /./ }, ({ path, namespace }) => {
              if (namespace === 'empty') return { contents: '' };
              if (!path.includes('node_modules')) onSource(path);
              return undefined;
            });
          },
        },
      ],
    });
    return outputFiles[0]!.text;
  } catch (cause) {
    const { message } = cause as Error;
    const remedy = /Could not resolve "[^.]|No loader/.test(message) ? UNRESOLVED : '';
    throw new ModuleFailedError(file, cause, message + remedy);
  }
}
