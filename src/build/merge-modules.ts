/*
 * Merges the compiled modules into a few files. Node.js spends more time on locating, reading and linking a
 * small module than on its code, and every thread loads its own modules.
 *
 * Modules that the same entry points need share a file in dist/src/merged, so each module exists once. The
 * file at a module's own path re-exports it, and remains the value of its `import.meta.url`. The code is
 * neither minified nor pruned.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { posix, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type GetModuleInfo, type Plugin, rollup } from 'rollup';

const DIST = resolve('dist');
const FOLDERS = ['actors', 'machines', 'src'];
const MERGED = 'src/merged';

/** The executable, which keeps its own file. */
const CLI = 'src/cli/main';

/**
 * The entry points whose startup time matters most. Those with one name are loaded together. Otherwise none
 * of them loads a module that it does not import, except for small ones.
 */
const ENTRY_POINTS: Readonly<Record<string, readonly string[]>> = {
  // The host of services is imported on demand, and would otherwise share a file with the test tools.
  main: ['src/index', 'src/durable/services/service-host'],
  cluster: [
    'src/cluster/create-cluster',
    'src/cluster/join-cluster',
    'src/durable/backends/replicated/start-replicated',
    'src/durable/connect-actor-system',
  ],
  cli: [CLI],
  actor: ['src/durable/logic/index'],
  browser: ['src/durable/web/browser/index'],
  // The CLI and the inspector use it too, and must not load the browser's client with it.
  json: ['src/durable/web/json'],
  testing: ['src/durable/testing/index'],
  node: ['actors/hosts/threads/nodes/node-thread'],
  network: ['actors/hosts/threads/nodes/network-code'],
  disk: ['actors/storage/disk/disk-thread'],
  worker: ['actors/hosts/threads/workers/worker-thread'],
  shard: ['src/durable/programs/local', 'actors/hosts/threads/workers/thread-worker'],
  executor: ['src/durable/executor/worker'],
  replicated: ['src/durable/programs/replicated'],
  postgres: ['src/durable/backends/postgres/start-postgres'],
  member: ['src/durable/backends/postgres/thread-program'],
  raft: ['machines/raft/program'],
  paxos: ['machines/paxos/program'],
  // An entry point for each would divide the code that the other threads load into more files.
  stores: ['two-phase-commit', 'paxos-commit', 'eventual'].map((folder) => `machines/${folder}/program`),
  // A running node loads this, and would miss its heartbeats if the other tools came with it.
  probe: [
    ...['raft', 'paxos', 'transactions', 'eventual'].map((folder) => `src/protocols/${folder}/sampler`),
    'src/tools/inspector/samples/data-probe',
  ],
  // The nodes of scripts and prompts load all of these.
  applications: ['key-value-store', 'chatroom', 'chat-service', 'locks'].map(
    (folder) => `src/applications/${folder}/application`,
  ),
};

/** Entry points that only group the modules that none of {@link ENTRY_POINTS} needs. */
const TOOLS: Readonly<Record<string, readonly string[]>> = {
  simulation: ['src/simulation'],
  http: ['src/durable/web/handler/index'],
  mocha: ['src/mocha'],
  run: ['src/cli/commands/run-command'],
  serve: ['src/cli/commands/serve-command'],
  actors: ['src/cli/commands/actors-command'],
};

/** Parsing this much code takes about as long as locating, reading and linking a file. */
const SMALL_GROUP_BYTES = 13_000;

const fileOf = (module: string): string => resolve(DIST, `${module}.js`);
const moduleOf = (file: string): string => relative(DIST, file).replaceAll(sep, '/').replace(/\.js$/, '');
const ENTRY_FILES = Object.values(ENTRY_POINTS).flat().map(fileOf);

/**
 * Returns, for each file that the entry points import statically, the names of those entry points. A file's
 * imports are needed by at least the same entry points, so the groups form no cycles.
 */
function groupsOf(entryPoints: typeof ENTRY_POINTS, infoOf: GetModuleInfo): Map<string, string> {
  const groups = new Map<string, string>();
  for (const [name, modules] of Object.entries(entryPoints)) {
    const needed = new Set(modules.map(fileOf));
    for (const file of needed) {
      const info = infoOf(file);
      if (info === null) throw new Error(`${file} does not exist. Update the entry point "${name}".`);
      for (const imported of info.importedIds) needed.add(imported);
      groups.set(file, groups.has(file) ? `${groups.get(file)}-${name}` : name);
    }
  }
  return groups;
}

/**
 * Moves each small group into one that more entry points need, if those already load all its imports. The groups therefore still
 * form no cycles.
 */
function absorbSmallGroups(groups: Map<string, string>, infoOf: GetModuleInfo): Map<string, string> {
  const covers = (wide: string, narrow: string): boolean =>
    namesIn(narrow).every((name) => namesIn(wide).includes(name));
  const membersOf = (group: string): string[] => files.filter((file) => groups.get(file) === group);
  const widestFirst = [...new Set(groups.values())].sort((a, b) => namesIn(b).length - namesIn(a).length);
  const kept: string[] = [];
  for (const group of widestFirst) {
    const members = membersOf(group);
    const size = members.reduce((sum, file) => sum + infoOf(file)!.code!.length, 0);
    const imports = members
      .flatMap((file) => infoOf(file)!.importedIds)
      .filter((file) => !members.includes(file));
    const fits = (wider: string): boolean =>
      covers(wider, group) && imports.every((file) => covers(groups.get(file)!, wider));
    // The module of an entry point may have side effects.
    const isSmall = size < SMALL_GROUP_BYTES && !members.some((file) => ENTRY_FILES.includes(file));
    const target = isSmall ? kept.find(fits) : undefined;
    if (target !== undefined) for (const file of members) groups.set(file, target);
    // A page should download nothing that it does not need.
    else if (size > 0 && !namesIn(group).includes('browser')) kept.push(group);
  }
  return groups;
}

function namesIn(group: string): string[] {
  return group.split('-');
}

/** Returns the merged file of each grouped module. A file is named after the folder that supplies most of it. */
function mergedFilesOf(infoOf: GetModuleInfo): Map<string, string> {
  const groups = new Map([
    ...groupsOf(TOOLS, infoOf),
    ...absorbSmallGroups(groupsOf(ENTRY_POINTS, infoOf), infoOf),
  ]);
  groups.delete(fileOf(CLI));
  const merged = new Map<string, string>();
  const uses = new Map<string, number>();
  for (const group of new Set(groups.values())) {
    const members = files.filter((file) => groups.get(file) === group);
    const sizes = new Map<string, number>();
    for (const file of members) {
      const folder = posix.dirname(moduleOf(file)).replaceAll('/', '-');
      sizes.set(folder, (sizes.get(folder) ?? 0) + infoOf(file)!.code!.length);
    }
    const [folder] = [...sizes].sort(([, a], [, b]) => b - a)[0] ?? [];
    if (folder === undefined) continue;
    uses.set(folder, (uses.get(folder) ?? 0) + 1);
    for (const file of members) merged.set(file, `${folder}-${uses.get(folder)}`);
  }
  return merged;
}

/**
 * Rollup writes a merged file that no other file imports to the path of one of its modules, which would
 * mislead in stack traces. This plugin adds an importer of every export, and omits it from the output.
 */
function importEverything(): Plugin {
  const id = '\0everything';
  return {
    name: 'import-everything',
    buildStart() {
      this.emitFile({ type: 'chunk', id, fileName: 'everything.js' });
    },
    resolveId: (source) => (source === id ? id : null),
    async load(source) {
      if (source !== id) return null;
      const modules = await Promise.all(files.map((file) => this.load({ id: file })));
      return modules
        .flatMap(({ id, exports }) => exports!.filter((name) => name !== '*').map((name) => ({ id, name })))
        .map(({ id, name }, index) => `export { ${name} as _${index} } from ${JSON.stringify(id)};`)
        .join('\n');
    },
    generateBundle(_, bundle) {
      delete bundle['everything.js'];
      delete bundle['everything.js.map'];
    },
  };
}

const files = FOLDERS.flatMap((folder) =>
  readdirSync(resolve(DIST, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.js'))
    .map((name) => resolve(DIST, folder, name))
    .filter((file) => file !== fileURLToPath(import.meta.url))
    .sort(),
);
/** Only the build for the tests has source maps. */
const hasMaps = existsSync(`${fileOf(CLI)}.map`);

const build = await rollup({
  input: Object.fromEntries(files.map((file) => [moduleOf(file), file])),
  external: (id) => !id.startsWith('.') && !id.startsWith(DIST) && !id.startsWith('\0'),
  treeshake: false,
  preserveEntrySignatures: 'strict',
  onwarn(warning) {
    // A module that only declares types is empty, and the helpers of TypeScript test `this` before using it.
    if (warning.code !== 'EMPTY_BUNDLE' && warning.code !== 'THIS_IS_UNDEFINED')
      throw new Error(warning.message);
  },
  plugins: [
    importEverything(),
    {
      name: 'compiled-modules',
      load(file) {
        const code = readFileSync(file, 'utf8');
        return hasMaps ? { code, map: readFileSync(`${file}.map`, 'utf8') } : code;
      },
      resolveImportMeta(property, { chunkId, moduleId }) {
        if (property !== 'url') throw new Error(`${moduleId} may use import.meta only for its url.`);
        const own = `${moduleOf(moduleId)}.js`;
        if (own === chunkId) return null;
        return `new URL('./${posix.relative(posix.dirname(chunkId), own)}', import.meta.url).href`;
      },
    },
  ],
});

let merged: Map<string, string> | undefined;
await build.write({
  dir: DIST,
  chunkFileNames: `${MERGED}/[name].js`,
  manualChunks(file, { getModuleInfo }) {
    merged ??= mergedFilesOf(getModuleInfo);
    return merged.get(file);
  },
  hoistTransitiveImports: false,
  minifyInternalExports: false,
  generatedCode: 'es2015',
  sourcemap: hasMaps,
  sourcemapExcludeSources: true,
});
