import { type InlineOptions, inlineMachines } from './inline-machines.ts';

/** The part of webpack's loader interface, which Turbopack implements, that this loader uses. */
interface LoaderContext {
  readonly resourcePath: string;
  getOptions(): InlineOptions;
  addDependency(file: string): void;
}

/** The loader that `withSynod` registers. */
export default async function nextLoader(this: LoaderContext, source: string): Promise<string> {
  const watch = (file: string): void => this.addDependency(file);
  return (await inlineMachines(source, this.resourcePath, this.getOptions(), watch)) ?? source;
}
