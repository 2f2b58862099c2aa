import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createActorSystem, createCluster, kv, SynodError } from 'synod';
import { moduleBeside, ROOT } from './files.ts';
import { useTemporaryFolder } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const built = (module: string): URL => new URL(`dist/${module}.js`, ROOT);

/** Returns the files and the libraries that a module imports statically, directly or not. */
function importsOf(entry: URL): { readonly files: string[]; readonly libraries: string[] } {
  const files = new Set([entry.href]);
  const libraries = new Set<string>();
  for (const file of files) {
    const code = readFileSync(new URL(file), 'utf8');
    for (const [, name] of code.matchAll(/^(?:import|export) (?!type )(?:[^;'=]* from )?'(.+)';/gm)) {
      if (name!.startsWith('.')) files.add(new URL(name!, file).href);
      else if (!name!.startsWith('node:')) libraries.add(name!.split('/')[0]!);
    }
  }
  return { files: [...files], libraries: [...libraries].sort() };
}

const sourcesOf = (module: string): string[] => importsOf(new URL(`${module}.ts`, ROOT)).files;

const ENTRY_POINTS: Readonly<Record<string, readonly string[]>> = {
  'src/index': ['msgpackr', 'pure-rand', 'xstate'],
  'src/cli/main': ['commander'],
  'actors/storage/disk/disk-thread': ['msgpackr'],
  'actors/hosts/threads/nodes/node-thread': ['msgpackr', 'pure-rand'],
  'actors/hosts/threads/workers/worker-thread': [],
  'src/durable/programs/local': ['msgpackr', 'xstate'],
  'src/durable/executor/worker': ['msgpackr', 'xstate'],
};
const FILES_MAX = 40;

/** The built-in programs and applications, which the thread of a node imports by their URLs. */
const NODE_MODULES = [
  ...['raft', 'paxos', 'two-phase-commit', 'paxos-commit', 'eventual'].map(
    (name) => `machines/${name}/program`,
  ),
  ...['key-value-store', 'chatroom', 'chat-service', 'locks'].map(
    (name) => `src/applications/${name}/application`,
  ),
];

describe('startup', () => {
  const folder = useTemporaryFolder();

  for (const [module, expected] of Object.entries(ENTRY_POINTS))
    it(`imports at most ${FILES_MAX} files and only the needed libraries for ${module}`, () => {
      const { files, libraries } = importsOf(built(module));
      expect(libraries).to.deep.equal(expected);
      expect(files.length, 'files, which the build merges').to.be.at.most(FILES_MAX);
    });

  it('imports no protocol with the package, and no network code with a node', () => {
    const protocols = /\/machines\/(raft|paxos|paxos-commit|two-phase-commit|eventual)\//;
    expect(sourcesOf('src/index').filter((file) => protocols.test(file))).to.deep.equal([]);
    const node = sourcesOf('actors/hosts/threads/nodes/node-thread');
    expect(node.filter((file) => file.includes('/actors/network/'))).to.deep.equal([]);
  });

  it('imports no handler of an operation with the client of an actor system', () => {
    const files = sourcesOf('src/durable/references/actors');
    expect(files.filter((file) => file.includes('/messages/operations/'))).to.have.length.above(5);
    expect(files.filter((file) => file.includes('/shard/operations/'))).to.deep.equal([]);
  });

  it('imports no test tool with the code that calls services', () => {
    const { files } = importsOf(built('src/durable/services/service-host'));
    expect(files.filter((file) => /\/merged\/src-(?:tools|durable-testing)-/.test(file))).to.deep.equal([]);
  });

  for (const module of NODE_MODULES)
    it(`imports neither a client nor the actor system with ${module}`, () => {
      const { files } = importsOf(built(module));
      expect(files.filter((file) => /\/merged\/src-(?:client|cluster|durable)-/.test(file))).to.deep.equal(
        [],
      );
    });

  it('has one copy of a merged module, whose URL is still that of its own file', async () => {
    expect((await import(built('actors/support/errors').href)).SynodError).to.equal(SynodError);
    expect(kv.module).to.equal(built('src/applications/key-value-store/application').href);
  });

  it('reads the options of a function that is loaded on demand when it is called', async () => {
    const options = { protocol: 'raft' as const, nodes: 0, application: kv };
    const creating = createCluster(options);
    options.nodes = -1;
    expect(await creating.catch(String)).to.match(/nodes: expected .*; received 0$/);
  });

  it('loads no command for synod --version', () => {
    const asUrl = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;
    const resolve = "(name, context, next) => next(name.endsWith('-command.js') ? 'none:' : name)";
    const hooks = `import { registerHooks } from 'node:module'; registerHooks({ resolve: ${resolve} });`;
    const args = ['--import', asUrl(hooks), fileURLToPath(built('src/cli/main')), '--version'];
    expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).to.match(/^\d+\.\d+\.\d+\n$/);
  });

  it('rejects with the cause if the disk thread cannot start', () => {
    const options = {
      machines: moduleBeside('./src/durable/machines', import.meta.url),
      dataDir: folder(),
    };
    const script = `import(${JSON.stringify(built('src/index'))})
      .then(({ createActorSystem }) => createActorSystem(${JSON.stringify(options)}))
      .catch((error) => console.log(error.message));`;
    const args = ['--disallow-code-generation-from-strings', '--eval', script];
    const output = execFileSync(process.execPath, args, { encoding: 'utf8', timeout: PROGRAM_MS_MAX });
    expect(output).to.include('Code generation from strings disallowed').and.not.include('Repair the disk');
  });

  it('starts one disk thread for a durable actor system', async () => {
    let threads = 0;
    const count = (): void => {
      threads += 1;
    };
    process.on('worker', count);
    try {
      const machines = moduleBeside('./src/durable/machines', import.meta.url);
      await using _ = await createActorSystem({ machines, dataDir: folder(), threads: 1 });
    } finally {
      process.off('worker', count);
    }
    // The other is the thread of the node, which starts the executor's.
    expect(threads).to.equal(2);
  });
});
