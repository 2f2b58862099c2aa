/*
 * The systems of the modules that a framework's plugin has transformed. A framework evaluates such a module more
 * than once in a process: for several routes, and after each change.
 */
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { BadOptionError, isSynodError } from '../../../actors/support/errors.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { KEEP_EXTERNAL } from '../frameworks/bundle-machines.ts';
import type { MachinesBundle } from '../frameworks/inline-machines.ts';
import { type AnySystem, afterClose } from './after-close.ts';
import { writeBundleFile } from './bundle-file.ts';
import { closeAtShutdown } from './shutdown.ts';

type BundledUrl = URL & { readonly bundle: MachinesBundle };

export interface BundledOptions {
  readonly machines: BundledUrl;
  readonly dataDir?: unknown;
  readonly services?: object | undefined;
  readonly postgres?: unknown;
}

interface SharedSystem {
  readonly opener: string;
  readonly revision: string;
  /** The options as text, because each evaluation has its own copies of objects and callbacks. */
  readonly settings: string;
  readonly storage: string;
  /** The evaluations that have received the system. */
  readonly evaluations: WeakSet<object>;
  readonly system: AnySystem;
}

const systems = new Set<SharedSystem>();
/** The last call of each module. Evaluations overlap, and each must see the system that the previous one opens. */
const lastCalls = new Map<string, Promise<unknown>>();

/** Returns whether a framework's plugin has attached a bundle to the `machines` option. */
export function isBundled(machines: unknown): machines is BundledUrl {
  return typeof machines === 'object' && machines !== null && 'bundle' in machines;
}

/**
 * Returns the system that another evaluation of the same code has opened with the same options. Otherwise opens
 * one, and in development first closes the systems that it supersedes. Two calls from one evaluation never
 * share a system, so opening a folder twice by mistake still fails.
 */
export function openShared<Options extends BundledOptions, System extends AnySystem>(
  options: Options,
  open: (options: Options) => Promise<System>,
): Promise<System> {
  const { opener } = options.machines.bundle;
  const next = () => findOrOpen(options, open);
  const call = (lastCalls.get(opener) ?? Promise.resolve()).then(next, next);
  lastCalls.set(opener, call);
  return call;
}

async function findOrOpen<Options extends BundledOptions, System extends AnySystem>(
  options: Options,
  open: (options: Options) => Promise<System>,
): Promise<System> {
  const { machines, ...rest } = options;
  const { opener, revision, evaluation, isDevelopment } = machines.bundle;
  const services = Object.keys(options.services ?? {});
  const settings = textOf({ ...rest, machines: basename(machines.pathname), inspect: undefined, services });
  const storage = textOf([options.dataDir, options.postgres]);
  const others = [...systems].filter(
    (other) => other.opener === opener && !other.evaluations.has(evaluation),
  );
  const same = others.find((other) => other.revision === revision && other.settings === settings);
  if (same !== undefined) {
    same.evaluations.add(evaluation);
    return same.system as System;
  }
  if (isDevelopment) {
    const superseded = others.filter((other) => other.revision !== revision || other.storage === storage);
    const renamed = [...systems].filter((other) => !existsSync(other.opener));
    for (const { system } of [...superseded, ...renamed]) await system.close({ drainMs: 0 });
  }
  const system = await openBundle(options, open);
  const shared = { opener, revision, settings, storage, evaluations: new WeakSet([evaluation]), system };
  systems.add(shared);
  afterClose(system, () => systems.delete(shared));
  closeAtShutdown(system);
  return system;
}

async function openBundle<Options extends BundledOptions, System extends AnySystem>(
  options: Options,
  open: (options: Options) => Promise<System>,
): Promise<System> {
  const { machines, dataDir } = options;
  if (typeof dataDir === 'string') checkOutsideBuild(dataDir);
  // The application's own folder may be read-only, and a new path bypasses the module cache of Node.js.
  const folder = await temporaryFolder();
  const url = pathToFileURL(writeBundleFile(folder.path, machines, machines.bundle.code)).href;
  try {
    const system = await open({ ...options, machines: url });
    afterClose(system, () => folder[Symbol.asyncDispose]());
    return system;
  } catch (error) {
    await folder[Symbol.asyncDispose]();
    if (isSynodError(error) && error.message.includes(url))
      error.message = `${error.message.replace(url, machines.href)}. ${KEEP_EXTERNAL}`;
    throw error;
  }
}

/** The standalone server of Next.js changes to a folder within the build's output, so a relative path leads there. */
function checkOutsideBuild(dataDir: string): void {
  for (let folder = resolve(dataDir); folder !== dirname(folder); folder = dirname(folder)) {
    if (!existsSync(join(folder, 'BUILD_ID'))) continue;
    const message =
      `dataDir: ${resolve(dataDir)} is inside ${folder}, which the next build of Next.js deletes. ` +
      'Use an absolute path outside it, and move any data there before you build';
    throw new BadOptionError('dataDir', dataDir, '', message);
  }
}

/** Omits the names of functions, which a bundler chooses for each copy of a module. */
function textOf(value: unknown): string {
  const text = inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null, compact: false });
  return text.replace(/\[(?:\w*Function|class)[: ][^\]\n]*\]/g, 'function');
}
