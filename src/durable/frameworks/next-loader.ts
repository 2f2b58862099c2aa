import { dirname } from 'node:path';
import { type InlineOptions, inlineMachines } from './inline-machines.ts';

/** The part of webpack's loader interface, which Turbopack implements, that this loader uses. */
interface LoaderContext {
  readonly resourcePath: string;
  getOptions(): InlineOptions;
  addDependency(file: string): void;
  addContextDependency(folder: string): void;
}

/** The loader that `withSynod` registers. */
export default async function nextLoader(this: LoaderContext, source: string): Promise<string> {
  const files: string[] = [];
  try {
    return (
      (await inlineMachines(source, this.resourcePath, this.getOptions(), (file) => files.push(file))) ??
      source
    );
  } catch (error) {
    // The fix may be a new file.
    for (const file of files) this.addContextDependency(dirname(file));
    throw error;
  } finally {
    for (const file of files) this.addDependency(file);
  }
}
