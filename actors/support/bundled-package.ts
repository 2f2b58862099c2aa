/* Synod's threads load its files by path, so it cannot run from an application's bundle. */
import { ModuleFailedError } from './errors.ts';

// These bundlers keep `import.meta.url`, but replace `import()` with a function that knows only their own chunks.
declare const __webpack_require__: unknown;
declare const __turbopack_context__: unknown;

/** Returns whether this code is part of a bundle of webpack or Turbopack. */
export function isInChunk(): boolean {
  return typeof __webpack_require__ !== 'undefined' || typeof __turbopack_context__ !== 'undefined';
}

/** Returns the error for a module that cannot be loaded because a bundler has included this package. */
export function bundledPackageError(module: string, cause?: unknown): ModuleFailedError {
  return new ModuleFailedError(
    module,
    cause,
    "a bundler has included Synod's code, but Synod's threads need its own files. Keep the package `synod` " +
      'external: use `withSynod` from synod/next, the plugin from synod/vite, or `--external:synod` for esbuild ' +
      '(docs/frameworks.md)',
  );
}
