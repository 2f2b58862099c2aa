import { dirname, relative, resolve, sep } from 'node:path';
import { moduleExists, moduleUrlOf, pathOf } from '../../actors/support/module-files.ts';
import { partsOf, referenceOf } from './protocol-reference.ts';

/*
 * A file that records a run of a user's protocol names the module twice: by URL, and by its path from the file.
 * The first survives a move of the file, and the second a move of the folder that holds both.
 */

/** Returns the path from `file` to a protocol, or undefined if the protocol is not a module on disk. */
export function relativeModule(file: string, protocol: string): string | undefined {
  const path = pathOf(protocol);
  return path && relative(dirname(file), path).replaceAll(sep, '/');
}

/** Returns the fields of a header that locate the modules of a reference. */
export function relativeModules(
  file: string,
  reference: string,
): Record<'module' | 'applicationModule', string | undefined> {
  const { protocol, application } = partsOf(reference);
  return {
    module: relativeModule(file, protocol),
    applicationModule: application && relativeModule(file, application),
  };
}

/** Applies {@link movedModule} to both parts of a reference. */
export function movedReference(
  file: string,
  reference: string,
  header: Readonly<Record<string, unknown>>,
): string {
  const { protocol, application } = partsOf(reference);
  return referenceOf({
    protocol: movedModule(file, protocol, header.module),
    application: application && movedModule(file, application, header.applicationModule),
  });
}

/** Returns the protocol of a recorded run. In a copy of a folder, that is the module in the copy. */
export function movedModule(file: string, protocol: string, module: unknown): string {
  if (typeof module !== 'string') return protocol;
  const path = resolve(dirname(file), module);
  return moduleExists(path) ? moduleUrlOf(path) : protocol;
}
