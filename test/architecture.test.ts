import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { Actor, createActor, createMachine, StateMachine } from 'xstate';
import { ROOT } from './files.ts';

const root = fileURLToPath(ROOT);
const SOURCE_FOLDERS = ['actors', 'machines', 'src'];
const FILES_PER_FOLDER_MAX = 25;

const within = (folder: string, layers: string): string[] =>
  layers.split(' ').map((layer) => posix.join(folder, layer));

/** A file may import only from its own layer and from the layers before it. See docs/internals/architecture.md. */
const LAYERS = [
  'actors/support/',
  'actors/xstate/',
  'actors/encoding/',
  'actors/core/',
  'actors/platform/',
  'actors/storage/',
  'actors/network/',
  'actors/hosts/',
  'actors/index.ts',
  'machines/shared/',
  'machines/replication/',
  'machines/raft/',
  'machines/paxos/',
  'machines/two-phase-commit/',
  'machines/paxos-commit/',
  'machines/eventual/',
  'machines/index.ts',
  'src/errors.ts',
  'src/support/',
  'src/traces/',
  'src/client/',
  'src/cluster/',
  'src/applications/',
  ...within('src/durable/', 'settings.ts messages/ logic/ data/'),
  ...within(
    'src/durable/shard/',
    'settings.ts pace.ts probation/trial-locks.ts backend.ts clock.ts storage/transaction.ts durability.ts storage/ responses/ state/ executors/ limiter/',
  ),
  ...within(
    'src/durable/shard/',
    'probation/ mailboxes/ activations/ lifecycle/ supervision/ deploys/ reports.ts',
  ),
  ...within(
    'src/durable/shard/',
    'delivery/ operations/ timers/ queries/ recovery.ts assembly/ assemble.ts shard',
  ),
  ...within(
    'src/durable/executor/',
    'module/ definitions/ reconcile/ instance/ monitoring/ caller/ activation/',
  ),
  ...within(
    'src/durable/',
    'executor/handover/ executor/background-turns.ts executor/task-queues.ts executor/journal-progress.ts ' +
      'executor/macrostep-runner.ts executor/executor.ts executor/worker.ts backup/ programs/ logic/index.ts',
  ),
  ...within(
    'src/durable/',
    'client/ operating/ queues/ schedules/ references/ monitoring/ inspection/ services/ system/ frameworks/ opening/ stored/ backends/',
  ),
  ...within('src/durable/', 'create-actor-system.ts connect-actor-system.ts open-actors.ts'),
  'src/on-demand.ts',
  'src/index.ts',
  ...within('src/durable/web/', 'json.ts protocol.ts browser/ requests.ts handler/'),
  'src/durable/testing/',
  'src/tools/built-in-protocols.ts',
  'src/tools/checks/',
  'src/tools/simulation/',
  'src/tools/model-checker/',
  'src/tools/scenario/',
  'src/tools/shell/',
  'src/tools/inspector/',
  'src/tools/mocha/',
  'src/tools/jest/',
  'src/tools/bench/',
  'src/cli/',
  // The tools load these by their URLs.
  ...within(
    'src/protocols/',
    'shared/ replicated-log/ raft/ raft-members/ paxos/ transactions/ two-phase-commit/ paxos-commit/ eventual/ durable/ index.ts variants/',
  ),
  'src/simulation.ts',
  'src/mocha.ts',
  'src/build/',
];

function layerOf(file: string): number {
  if (LAYERS.includes(file)) return LAYERS.indexOf(file);
  const layer = LAYERS.findIndex((prefix) => file.startsWith(prefix));
  if (layer < 0) throw new Error(`${file} is in no layer. Add its folder to LAYERS.`);
  return layer;
}

/** Patterns for reading real time or randomness, which would make two runs of one seed differ. */
const IMPURE = [
  // Dates as data are fine; these forms read the clock.
  /\bDate\.now\b|\bDate\(\s*\)|\bnew Date\b(?!\()/,
  /\bMath\.random\b/,
  /\bperformance\b/,
  // Allows `setTimeout:`, the method name in XState's clock interface.
  /\bsetTimeout\b(?!:)/,
  /\bsetInterval\b/,
  /\bsetImmediate\b/,
  // Hashing and parsing certificates involve no randomness.
  /(?<!import \{ (?:createPrivateKey, X509Certificate|createHash|createHmac, timingSafeEqual) \} from ')node:crypto/,
  /node:timers/,
];
/** The code that runs on nodes, and therefore also in the simulator. */
const NODE_FOLDERS = [
  'actors',
  'machines',
  ...within('src/durable', 'messages logic data shard executor backup programs'),
];
/** The exceptions: the real world of worker threads. */
const MAY_BE_IMPURE = [
  'actors/platform/real-time.ts',
  'actors/platform/real-timers.ts',
  'actors/platform/ambient.ts',
];

function sourcesOf(folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file))
    .map((file) => posix.join(folder, file.replaceAll(sep, '/')));
}

function uncommented(file: string): string {
  const text = readFileSync(join(root, file), 'utf8');
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/(^|\s)\/\/.*$/gm, '$1');
}

/** Returns the project files that a file imports. */
function importsOf(file: string, code = uncommented(file)): string[] {
  return [...code.matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g)].map(([, path]) =>
    posix.join(posix.dirname(file), path!),
  );
}

describe('architecture', () => {
  it('has no import from a lower layer to a higher one', () => {
    const upward = SOURCE_FOLDERS.flatMap(sourcesOf).flatMap((file) => {
      // The runtime's layers call each other through interfaces, so their types may refer to one another.
      const code = file.startsWith('actors/')
        ? uncommented(file).replace(/import type [^;]*?from '(?![./]*(?:machines|src)\/)[^']*';/g, '')
        : uncommented(file);
      return importsOf(file, code)
        .filter((imported) => layerOf(imported) > layerOf(file))
        .map((imported) => `${file} imports ${imported}`);
    });
    expect(upward).to.deep.equal([]);
  });

  it("has no import of a protocol's roles or messages in the tools", () => {
    const protocol = /^machines\/(?!shared\/|replication\/)/;
    const found = [...sourcesOf('src/tools'), ...sourcesOf('src/cli')].flatMap((file) =>
      importsOf(file)
        .filter((imported) => protocol.test(imported))
        .map((imported) => `${file} imports ${imported}`),
    );
    expect(found).to.deep.equal([]);
  });

  it('has no import between the shard and the executor, which run on different threads', () => {
    const crossing = sourcesOf('src/durable/executor')
      .flatMap((file) => importsOf(file))
      .filter((imported) => imported.startsWith('src/durable/shard/'));
    expect(crossing).to.deep.equal([]);
  });

  it("replaces no method of XState's objects outside actors/xstate", () => {
    const actor = createActor(createMachine({}));
    const owners = [Actor.prototype, StateMachine.prototype, actor.system, actor.getSnapshot()];
    const methods = owners.flatMap((owner) =>
      Object.entries(Object.getOwnPropertyDescriptors(owner)).flatMap(([name, { value }]) =>
        typeof value === 'function' ? name : [],
      ),
    );
    // These variables hold Synod's own objects, some of whose members have the same names.
    const own = 'this|host|key|record|request|target|value|keySpan';
    const theirs = 'actor|child|logic|machine|parent|root|self|system';
    const replacements = [
      `(?<!\\b(?:${own}))\\.(?:logic|${methods.join('|')}) (?:\\?\\?)?= `,
      `\\b(?:${theirs}|snapshot)\\[[a-z]\\w*\\] = `,
      // A member whose key is a symbol constant replaces nothing.
      `(?:Object\\.(?:assign|defineProperty)|Reflect\\.set)\\((?:${theirs})(?:\\.start\\(\\)|\\.system)?,(?! (?:\\{ \\[)?[A-Z_]+\\b)`,
    ];
    const pattern = new RegExp(replacements.join('|'), 'g');
    const found = SOURCE_FOLDERS.flatMap(sourcesOf)
      .filter((file) => !file.startsWith('actors/xstate/'))
      .flatMap((file) => Array.from(uncommented(file).matchAll(pattern), ([match]) => `${file}: ${match}`));
    expect(found).to.deep.equal([]);
  });

  it('starts each migration with the format that needs it', () => {
    const header = /^\/\*[\s*]+Needed by the data of formats? \d/;
    const unnamed = SOURCE_FOLDERS.flatMap(sourcesOf).filter(
      (file) => file.includes('/migrations/') && !header.test(readFileSync(join(root, file), 'utf8')),
    );
    expect(unnamed).to.deep.equal([]);
  });

  it('lists the exports of each entry point, so that no new name becomes public by accident', () => {
    const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
    const entryPoints = Object.values<{ default?: string }>(exports).flatMap(
      (entry) => entry.default?.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts') ?? [],
    );
    expect(entryPoints.filter((file) => /^export (?:type )?\*/m.test(uncommented(file)))).to.deep.equal([]);
  });

  it(`has no source folder with more than ${FILES_PER_FOLDER_MAX} files`, () => {
    const counts = new Map<string, number>();
    for (const folder of SOURCE_FOLDERS.flatMap(sourcesOf).map(posix.dirname))
      counts.set(folder, (counts.get(folder) ?? 0) + 1);
    expect([...counts].filter(([, count]) => count > FILES_PER_FOLDER_MAX)).to.deep.equal([]);
  });

  it('has no import cycles, including type imports', () => {
    const cycles: string[] = [];
    const done = new Set<string>();
    const walk = (file: string, path: readonly string[]): void => {
      if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(' → '));
      if (done.has(file) || path.includes(file)) return;
      for (const imported of importsOf(file)) walk(imported, [...path, file]);
      done.add(file);
    };
    for (const file of SOURCE_FOLDERS.flatMap(sourcesOf)) walk(file, []);
    expect(cycles).to.deep.equal([]);
  });

  it('reads no real time or randomness in the code of nodes', () => {
    const impure = NODE_FOLDERS.flatMap(sourcesOf)
      .filter((file) => !MAY_BE_IMPURE.includes(file))
      .flatMap((file) =>
        IMPURE.filter((use) => use.test(uncommented(file))).map((use) => `${file}: ${use.source}`),
      );
    expect(impure).to.deep.equal([]);
  });

  it('lists every error code in docs/errors.md', () => {
    const listed = readFileSync(join(root, 'docs/errors.md'), 'utf8');
    const codes = new Set(
      SOURCE_FOLDERS.flatMap(sourcesOf).flatMap((file) => uncommented(file).match(/'SYNOD_[A-Z_]+'/g) ?? []),
    );
    const missing = [...codes]
      .map((code) => code.slice(1, -1))
      .filter((code) => !listed.includes(`\`${code}\``));
    expect(missing).to.deep.equal([]);
  });
});
