import { pathToFileURL } from 'node:url';
import { importModule } from '../support/import-module.ts';
import { threadFile } from './worker-threads.ts';

/**
 * Imports one of this package's modules on a worker thread, where a source loader may not hook a plain
 * `import()`. The arguments are those of {@link threadFile}.
 */
export async function importBeside<Module>(name: string, besideUrl: string): Promise<Module> {
  return (await importModule(pathToFileURL(threadFile(name, besideUrl)).href)) as Module;
}
