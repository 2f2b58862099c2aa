/*
 * A framework compiles the server into chunks that only its own runtime can load, but Synod's threads need the
 * machines as a module for Node.js. So the plugins bundle the machines module separately, and embed the result
 * in the module that opens the system. It then travels with that module through every cache and adapter.
 */
import { createHash } from 'node:crypto';
import { basename, dirname, resolve } from 'node:path';
import { ModuleFailedError } from '../../../actors/support/errors.ts';
import { moduleExists } from '../../../actors/support/module-files.ts';

/** What a plugin attaches, as `bundle`, to the URL in the `machines` option. */
export interface MachinesBundle {
  /** The machines module and its imports, as one ES module. */
  readonly code: string;
  /** The path of the module that opens the system. */
  readonly opener: string;
  /** A hash of the opener's source and of its machines. */
  readonly revision: string;
  /** A value that is unique to each evaluation of the opener. */
  readonly evaluation: object;
  readonly isDevelopment: boolean;
}

export interface InlineOptions {
  /** The packages that the framework leaves out of its own bundle. */
  readonly external: readonly string[];
  readonly isDevelopment: boolean;
}

/** Matches the option, or a variable of its name. */
export const MACHINES_OPTION: RegExp =
  /(\b\w*[mM]achines\w*\s*[:=]\s*)new URL\(\s*['"](\.[^'"]*)['"],\s*import\.meta\.url,?\s*\)/;

/** Bundled CommonJS packages need `require` for the modules of Node.js. */
const BANNER =
  "import { createRequire as __synodRequire } from 'node:module'; const require = __synodRequire(import.meta.url);";

/**
 * Attaches a {@link MachinesBundle} to each `machines: new URL('./file', import.meta.url)` in a module. Lines
 * keep their numbers.
 *
 * @param watch Called with each file whose change must reload the module, even if bundling fails.
 * @returns The new source, or undefined if the module names no machines.
 */
export async function inlineMachines(
  source: string,
  opener: string,
  { external, isDevelopment }: InlineOptions,
  watch: (file: string) => void,
): Promise<string | undefined> {
  const option = new RegExp(MACHINES_OPTION, 'g');
  const bundles = new Map<string, string>();
  for (const [, , path] of source.matchAll(option)) {
    const file = resolve(dirname(opener), path!);
    // The match may be in a comment. If it is not, opening the system reports the missing file.
    if (/\.[cm]?[jt]sx?$/.test(file) && moduleExists(file))
      bundles.set(path!, await bundle(file, external, watch));
  }
  if (bundles.size === 0) return undefined;
  const revision = createHash('sha256')
    .update(JSON.stringify([source, ...bundles]))
    .digest('hex');
  const inlined = source.replace(option, (match, name: string, path: string) => {
    const code = bundles.get(path);
    if (code === undefined) return match;
    const data = JSON.stringify({ code, opener, revision, isDevelopment }).replaceAll('*/', '*\\/');
    // Bundlers copy the target of a plain `new URL` as an asset, which may be public.
    const url = `Reflect.construct(URL, [${JSON.stringify(path)}, import.meta.url])`;
    const lineBreaks = match.slice(name.length).replace(/[^\n]/g, '');
    return `${name}Object.assign(${url}, { bundle: { ...${data}, evaluation: __synodEvaluation } })${lineBreaks}`;
  });
  return `${inlined}\nfunction __synodEvaluation() {}\n`;
}

async function bundle(
  file: string,
  external: readonly string[],
  watch: (file: string) => void,
): Promise<string> {
  const esbuild = await import('esbuild').catch((cause: unknown) => {
    const diagnosis = 'bundling it needs the package esbuild. Run `npm install --save-dev esbuild`';
    throw new ModuleFailedError(file, cause, diagnosis);
  });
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
    external: ['synod', 'xstate', ...external],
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
            if (!path.includes('node_modules')) watch(path);
            return undefined;
          });
        },
      },
    ],
  });
  return outputFiles[0]!.text;
}
