import { closeSync, lstatSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { Command } from 'commander';
import { makeFolder } from '../../../actors/storage/folder/files.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { UsageError } from '../../support/exit-status.ts';
import { plainText, shellQuoted } from '../../support/text.ts';
import { folderOfPackage } from '../../support/version.ts';
import { writeOut } from '../output/streams.ts';

type Entries = Readonly<Record<string, string>>;

/** The part of a package.json that the starter project needs. */
interface Manifest {
  readonly type?: string;
  readonly scripts?: Entries;
  readonly dependencies?: Entries;
  readonly devDependencies?: Entries;
}

const PACKAGE = folderOfPackage();
const TEMPLATE = join(PACKAGE, 'examples/starter');
const COPIED = ['machines.ts', 'machines.test.ts', 'server.ts', 'shop.ts', 'tsconfig.json'];
/** The template cannot contain this file, because npm never packs a `.gitignore`. */
const GITIGNORE = 'data/\nnode_modules/\n';

/** `synod init`: writes the project in examples/starter to a folder. */
export function initCommand(): Command {
  return new Command('init')
    .description(
      'Create a small service with a machine, a durable function and their tests. Never changes an existing file.',
    )
    .argument('[folder]', 'folder of the project, which is created if necessary', '.')
    .action((folder: string) => {
      if (folder === '') throw new UsageError('the folder is an empty string; omit it, or pass a path');
      try {
        writeOut(init(resolve(folder)));
      } catch (error) {
        // The remedies of Synod's storage errors are about data folders.
        const cause = error instanceof SynodError && error.cause !== undefined ? error.cause : error;
        if (!(cause instanceof Error && 'syscall' in cause)) throw error;
        throw new UsageError(`cannot create the project: ${cause.message}. Choose another folder`);
      }
    });
}

/** Writes the project, and returns the instructions to print. */
function init(folder: string): string {
  const existing = manifestIn(folder);
  const template = manifestIn(TEMPLATE)!;
  const wanted = { ...template, dependencies: { ...template.dependencies, synod: ownSpecifier(folder) } };
  const files = new Map(COPIED.map((name) => [name, readFileSync(join(TEMPLATE, name), 'utf8')]));
  const hasGitignore = isTaken(join(folder, '.gitignore'));
  if (!hasGitignore) files.set('.gitignore', GITIGNORE);
  if (existing === undefined) files.set('package.json', `${JSON.stringify(wanted, null, 2)}\n`);
  writeAll(folder, files);

  const changes = existing === undefined ? [] : changesTo(existing, wanted, folder);
  const replaced = changes.filter(({ current }) => current !== undefined).map(({ key }) => key);
  const assignments = changes.map(({ key, value }) => shellQuoted(`${key}=${value}`));
  const commands = [
    ...(folder === process.cwd() ? [] : [`cd ${shellQuoted(folder)}`]),
    ...(changes.length > 0 ? [`npm pkg set ${assignments.join(' ')}`] : []),
    ...installCommands(),
  ];
  return [
    `Created ${[...files.keys()].join(', ')}`,
    ...(changes.length > 0 ? ['Kept package.json. The commands below add what it lacks.'] : []),
    ...(replaced.length > 0 ? [`They replace its values for: ${replaced.join(', ')}`] : []),
    ...(existing && existing.type !== 'module'
      ? ['They also make its .js files ES modules, which cannot use require().']
      : []),
    ...(hasGitignore ? ['Kept .gitignore. Make sure that it lists data/ and node_modules/.'] : []),
    '\nNext, run:',
    ...commands.map((command) => `  ${command}`),
    '',
  ].join('\n');
}

/** Returns the commands of the package manager that has started this process. */
function installCommands(): string[] {
  const manager = /^(?:pnpm|yarn|bun)(?=\/)/.exec(process.env.npm_config_user_agent ?? '')?.[0] ?? 'npm';
  // `bun test` would start Bun's own test runner.
  const run = manager === 'bun' ? 'bun run' : manager;
  return [`${manager} install`, `${run} test`, `${run} start`];
}

/** Unlike `existsSync`, also finds a symbolic link whose target is missing. */
function isTaken(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** Writes either all files or none. */
function writeAll(folder: string, files: ReadonlyMap<string, string>): void {
  const conflicts = [...files.keys()].filter((name) => isTaken(join(folder, name)));
  if (conflicts.length > 0)
    throw new UsageError(
      `${folder} already contains ${conflicts.join(', ')}, so nothing was written. Move what is in the way, or pass a new folder: synod init FOLDER`,
    );
  makeFolder(folder, { mode: 0o777 });
  const created: string[] = [];
  try {
    for (const [name, content] of files) {
      const descriptor = openSync(join(folder, name), 'wx');
      created.push(name);
      try {
        writeFileSync(descriptor, content);
      } finally {
        closeSync(descriptor);
      }
    }
  } catch (error) {
    for (const name of created) rmSync(join(folder, name));
    throw error;
  }
}

function manifestIn(folder: string): Manifest | undefined {
  const path = join(folder, 'package.json');
  if (!isTaken(path)) return undefined;
  try {
    return { ...JSON.parse(plainText(readFileSync(path, 'utf8'))) };
  } catch (error) {
    throw new UsageError(`cannot read ${path}: ${(error as Error).message}. Repair or remove it`);
  }
}

/** Returns the specifier with which the project in a folder depends on Synod. A path in it is made absolute. */
function specifierIn(folder: string): string | undefined {
  const { dependencies, devDependencies } = manifestIn(folder) ?? {};
  const specifier = dependencies?.synod ?? devDependencies?.synod;
  if (typeof specifier !== 'string') return undefined;
  return specifier.replace(/^file:(?!~)(.*)/s, (_, path: string) => `file:${resolve(folder, path)}`);
}

/**
 * Returns the specifier that installs this copy of Synod. Its version would not do, because that names a package in a
 * registry, and this copy may come from a tarball. `npx` records the specifier in a package.json too, in its cache.
 */
function ownSpecifier(folder: string): string {
  const [installer] = PACKAGE.split(`${sep}node_modules${sep}`) as [string];
  // In a workspace, the package is installed at the root, but a member depends on it.
  const members = [folder];
  for (let at = process.cwd(); at.startsWith(installer + sep); at = dirname(at)) members.push(at);
  for (const project of [installer, ...members]) {
    const specifier = specifierIn(project);
    if (specifier !== undefined) return specifier;
  }
  // A link to a checkout would bring its own version of XState, whose types conflict with those of the project's.
  throw new UsageError(
    `a new project cannot depend on ${PACKAGE}, which is a checkout or a global installation, or belongs to another member of a workspace. Run synod init in that member. Or build a tarball with npm pack, and run: npx --package TARBALL synod init`,
  );
}

/**
 * Returns the changes that an existing package.json needs. They replace other versions too, because with an old Zod,
 * for example, the service would run without validation.
 */
function changesTo(existing: Manifest, wanted: Manifest, folder: string) {
  const scripts = Object.entries(wanted.scripts!).map(([name, value]) => ({
    key: `scripts.${name}`,
    value,
    current: existing.scripts?.[name],
  }));
  const sections = ['dependencies', 'devDependencies'] as const;
  const packages = sections.flatMap((usual) =>
    Object.entries(wanted[usual]!).map(([name, value]) => {
      const section = sections.find((section) => existing[section]?.[name] !== undefined) ?? usual;
      const current = name === 'synod' ? specifierIn(folder) : existing[section]?.[name];
      return { key: `${section}.${name}`, value, current };
    }),
  );
  return [{ key: 'type', value: wanted.type, current: existing.type }, ...scripts, ...packages].filter(
    ({ value, current }) => value !== current,
  );
}
