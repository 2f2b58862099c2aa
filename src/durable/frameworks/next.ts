/**
 * Integrates Synod with Next.js. Wrap the configuration in {@link withSynod}.
 *
 * @module
 */

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative, sep } from 'node:path';
import { threadFile } from '../../../actors/platform/worker-threads.ts';
import { loadEsbuild } from './bundle-machines.ts';
import { type InlineOptions, MACHINES_OPTION } from './inline-machines.ts';

/** The settings of Next.js that {@link withSynod} extends. */
interface NextSettings {
  readonly serverExternalPackages?: readonly string[];
  readonly outputFileTracingIncludes?: Readonly<Record<string, readonly string[]>>;
  readonly turbopack?: { readonly rules?: Readonly<Record<string, unknown>> };
  readonly webpack?: ((config: WebpackConfig, context: WebpackContext) => unknown) | null;
}

interface WebpackConfig {
  readonly module: { readonly rules: unknown[] };
}

interface WebpackContext {
  readonly isServer: boolean;
}

const SOURCES = '*.{js,jsx,mjs,ts,tsx,mts}';
const ALL_ROUTES = '/**';

/** Synod loads these optional peers on demand. Its other optional peers are development tools. */
const RUNTIME_PEERS = ['pg', '@opentelemetry/api'];

/**
 * Adds Synod to a configuration of Next.js 16 or later. The machines module is then compiled with its imports,
 * the system follows hot reloads, and standalone output contains the files that Synod's threads load. As in Next.js, the
 * configuration may be an object, a promise, or a function that returns either.
 *
 * If a route exports a handler from `synod/http` as `GET`, a client component gets its types from `import type { GET }` and
 * `connectActor<typeof GET, 'order'>`.
 *
 * @example
 * // next.config.ts
 * export default withSynod({ output: 'standalone' });
 */
export function withSynod<Config extends object>(config: Config = {} as Config): Config {
  if (typeof config === 'function')
    return ((...args: unknown[]) => withSynod(Reflect.apply(config, undefined, args))) as Config;
  if (config instanceof Promise) return config.then(withSynod) as Config;
  const { serverExternalPackages = [], outputFileTracingIncludes, turbopack, webpack }: NextSettings = config;
  const options: InlineOptions = {
    external: serverExternalPackages,
    isDevelopment: process.env.NODE_ENV === 'development',
  };
  // Next.js hides the error of a loader for a module that instrumentation.ts imports.
  if (options.isDevelopment) loadEsbuild();
  const loaders = [{ loader: threadFile('next-loader', import.meta.url), options }];
  const rule = {
    condition: { all: [{ not: 'foreign' }, { not: 'browser' }, { content: MACHINES_OPTION }] },
    loaders,
  };
  const packages = ['synod', 'xstate', ...serverExternalPackages];
  return {
    ...config,
    serverExternalPackages: [...new Set([...serverExternalPackages, 'synod'])],
    outputFileTracingIncludes: {
      ...outputFileTracingIncludes,
      [ALL_ROUTES]: [
        ...(outputFileTracingIncludes?.[ALL_ROUTES] ?? []),
        ...patternsOf([...packages, ...RUNTIME_PEERS]),
      ],
    },
    turbopack: {
      ...turbopack,
      rules: { ...turbopack?.rules, [SOURCES]: [turbopack?.rules?.[SOURCES] ?? [], rule].flat() },
    },
    webpack(given: WebpackConfig, context: WebpackContext): unknown {
      if (context.isServer)
        given.module.rules.push({
          test: /\.m?[jt]sx?$/,
          exclude: /node_modules/,
          enforce: 'pre',
          use: loaders,
        });
      return webpack ? webpack(given, context) : given;
    },
  };
}

/**
 * Returns glob patterns for the files of the installed packages and their dependencies. Next.js finds files by
 * following imports, which leads neither to the entry points of threads nor to native modules.
 */
function patternsOf(packages: readonly string[]): string[] {
  const project = process.cwd();
  const patterns = new Set<string>();
  const patternOf = (path: string): string => relative(project, path).replaceAll(sep, '/');
  const add = (name: string, importer: string): void => {
    const installed = createRequire(join(importer, 'package.json'))
      .resolve.paths(name)
      ?.map((modules) => join(modules, name))
      .find((folder) => existsSync(join(folder, 'package.json')));
    if (installed === undefined) return;
    const folder = realpathSync(installed);
    // pnpm installs a package as a link, which the output needs too.
    if (folder !== installed) patterns.add(patternOf(installed));
    const files = `${patternOf(folder)}/${name === 'synod' ? '{package.json,dist/**/*}' : '**/*'}`;
    if (patterns.has(files)) return;
    patterns.add(files);
    const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const peers = Object.keys(manifest.peerDependencies ?? {}).filter(
      (peer) => manifest.peerDependenciesMeta?.[peer]?.optional !== true || RUNTIME_PEERS.includes(peer),
    );
    const dependencies = Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies });
    for (const dependency of [...dependencies, ...peers]) add(dependency, folder);
  };
  for (const name of packages) add(name, project);
  return [...patterns];
}
