import { createRequire } from 'node:module';
import { basename, dirname } from 'node:path';
import { ModuleFailedError } from '../../../actors/support/errors.ts';

/** Bundled CommonJS packages need `require` for the modules of Node.js. */
const BANNER =
  "import { createRequire as __synodRequire } from 'node:module'; const require = __synodRequire(import.meta.url);";

export const KEEP_EXTERNAL: string =
  'If a package has native code or reads its own files, list it in `serverExternalPackages` or `ssr.external` ' +
  '(docs/actors/toolchains.md#the-bundle-of-the-machines)';

const UNRESOLVED = `\nThe machines cannot import the virtual modules of a framework. ${KEEP_EXTERNAL}`;

/** @throws ModuleFailedError if esbuild, which is an optional peer, is not installed. */
export function loadEsbuild(): typeof import('esbuild') {
  try {
    return createRequire(import.meta.url)('esbuild');
  } catch (cause) {
    const diagnosis = 'Synod needs it to compile the machines. Run `npm install --save-dev esbuild`';
    throw new ModuleFailedError('esbuild', cause, diagnosis);
  }
}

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
  const esbuild = loadEsbuild();
  try {
    const { outputFiles } = await esbuild.build({
      absWorkingDir: dirname(file),
      entryPoints: [`./${basename(file)}`],
      bundle: true,
      write: false,
      platform: 'node',
      format: 'esm',
      target: 'node26',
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
