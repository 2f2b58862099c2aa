import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ENGINE_FLAGS } from '../../../engine-flags.ts';
import { moduleBeside, nodeArguments, ROOT } from '../../../files.ts';
import { needs } from '../../../requirements.ts';
import { temporaryPaths } from '../harness.ts';
import type { Commands } from './release-process.ts';

/** Release 0.5.0. */
export const PREVIOUS = '1b2fed2e';

/** The files that are compiled with an earlier release. */
const PORTABLE_FILES = [
  'durable/upgrades/release-process.ts',
  'durable/upgrades/release-machines.ts',
  'cluster/killed-clusters.ts',
];

/** The `node` arguments that run `release-process.ts` on a release. */
export type Release = readonly string[];

export const CURRENT: Release = nodeArguments(moduleBeside('./release-process', import.meta.url));

/**
 * Builds an earlier release from the history of the repository, once for the enclosing suite.
 * @param options.isMerged Whether to merge its modules, which does not pay for a suite that starts few threads.
 */
export function useRelease(commit: string, { isMerged = true } = {}): () => Release {
  const newPath = temporaryPaths();
  let release: Release;
  before(function () {
    const root = fileURLToPath(ROOT);
    const isInHistory =
      spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status === 0;
    needs(this, `the commit ${commit} in the history of the repository (git fetch --unshallow)`, isInHistory);
    release = buildRelease(commit, newPath(), isMerged);
  });
  return () => release;
}

/** Builds an earlier release in a new folder. */
export function buildRelease(commit: string, cwd: string, isMerged: boolean): Release {
  const root = fileURLToPath(ROOT);
  const archive = join(cwd, 'sources.tar');
  mkdirSync(cwd);
  const paths = ['actors', 'machines', 'src', 'package.json', 'tsconfig.json'];
  execFileSync('git', ['archive', '--output', archive, commit, ...paths], { cwd: root });
  execFileSync('tar', ['-xf', archive], { cwd });
  symlinkSync(realpathSync(join(root, 'node_modules')), join(cwd, 'node_modules'), 'junction');
  // Within that package, `synod` refers to the package itself.
  for (const file of PORTABLE_FILES)
    copyFileSync(join(root, 'test/src', file), join(cwd, 'src', basename(file)));
  const tsc = ['node_modules/typescript/bin/tsc', '-p', 'src', '--noCheck', '--declaration', 'false'];
  execFileSync(process.execPath, [...tsc, '--removeComments'], { cwd });
  // Each thread would otherwise load hundreds of files.
  if (isMerged) execFileSync(process.execPath, [...ENGINE_FLAGS, mergeScriptIn(cwd)], { cwd });
  return [...ENGINE_FLAGS, join(cwd, 'dist/src/release-process.js')];
}

/** Up to release 0.3.0, the build's scripts were among the tools. */
function mergeScriptIn(checkout: string): string {
  const folder = existsSync(join(checkout, 'src/build')) ? 'src/build' : 'src/tools/build';
  return `dist/${folder}/merge-modules.js`;
}

interface Response {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: object;
  readonly warning?: { readonly code: string; readonly message: string };
}

/** A child process that runs a release. */
export class ReleaseProcess {
  /** The codes of its warnings. */
  readonly warnings: string[] = [];
  /** The messages of those warnings. */
  readonly messages: string[] = [];
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #pending = new Map<number, (response: Response) => void>();
  #lastId = 0;

  constructor(release: Release, env: Record<string, string> = {}) {
    this.#child = spawn(process.execPath, ['--no-warnings', ...release], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      env: { ...process.env, ...env },
    });
    this.#child.on('message', (response: Response) => {
      if (response.warning === undefined) return this.#pending.get(response.id)?.(response);
      this.warnings.push(response.warning.code);
      this.messages.push(response.warning.message);
    });
    this.#exited = once(this.#child, 'exit').then(() => {
      for (const [id, respond] of this.#pending) respond({ id, error: { code: 'EXITED' } });
    });
  }

  get pid(): number {
    return this.#child.pid!;
  }

  call<Name extends keyof Commands>(
    name: Name,
    ...values: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      const respond = ({ result, error }: Response): void => {
        this.#pending.delete(id);
        if (error === undefined) resolve(result as never);
        else reject(Object.assign(new Error(`${name} has failed`), error));
      };
      this.#pending.set(id, respond);
      this.#child.send([id, name, ...values], (error) => error && respond({ id, error: { code: 'EXITED' } }));
    });
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal);
  }

  async close(): Promise<void> {
    await this.call('close');
    await this.kill();
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}

/** Returns a function that starts a process, which is killed after the current test at the latest. */
export function useProcesses(): (release: Release, env?: Record<string, string>) => ReleaseProcess {
  const processes: ReleaseProcess[] = [];
  afterEach(() => Promise.all(processes.splice(0).map((started) => started.kill())));
  return (release, env) => {
    processes.push(new ReleaseProcess(release, env));
    return processes.at(-1)!;
  };
}
