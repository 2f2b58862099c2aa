/*
 * A framework compiles the server into chunks that only its own runtime can load, but Synod's threads need the
 * machines as a module for Node.js. So the plugins bundle the machines module separately, and embed the result
 * in the module that opens the system. It then travels with that module through every cache and adapter.
 */
import { createHash, randomUUID } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { moduleExists } from '../../../actors/support/module-files.ts';
import { bundleMachines } from './bundle-machines.ts';

/** What a plugin attaches, as `bundle`, to the URL in the `machines` option. */
export interface MachinesBundle {
  /** The machines module and its imports, as one ES module. */
  readonly code: string;
  /** The path of the module that opens the system. */
  readonly opener: string;
  /** A hash of the opener and of the files that it depends on. */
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
  /(\b\w*[mM]achines\w*['"]?\s*[:=]\s*)new URL\(\s*['"`]([^'"`]+\.[cm]?[jt]sx?)['"`],\s*import\.meta\.url,?\s*\)(?:\.href\b)?/;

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
  const onSource = (file: string): void => {
    if (file === resolve(opener))
      throw new Error(
        `the machines must not import ${opener}, which opens the system. Keep them in separate modules`,
      );
    watch(file);
  };
  for (const [, , path] of source.matchAll(option)) {
    const file = resolve(dirname(opener), path!);
    // The match may be in a comment. If it is not, opening the system reports the missing file.
    if (moduleExists(file)) bundles.set(path!, await bundleMachines(file, external, onSource));
  }
  if (bundles.size === 0) return undefined;
  // The options can contain callbacks from other files. Only the framework reports errors in those.
  const imported = isDevelopment ? await bundleMachines(opener, 'all', watch).catch(() => '') : '';
  const revision = createHash('sha256')
    .update(JSON.stringify([source, imported, ...bundles]))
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
  // After an undo, a route would otherwise see its old code again, and keep the system that has since been closed.
  const unique = isDevelopment ? `return '${randomUUID()}';` : '';
  return `${inlined}\nfunction __synodEvaluation() {${unique}}\n`;
}
