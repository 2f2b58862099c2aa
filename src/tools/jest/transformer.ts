/**
 * The Jest transformer that converts Synod's ES modules to CommonJS. The preset `synod` configures it.
 *
 * @module
 */

import { createHash } from 'node:crypto';
import { versionOfPackage } from '../../support/version.ts';
import { toCommonJs } from './to-commonjs.ts';

/** The part of Jest's `TransformOptions` that the transformer reads. */
interface TransformOptions {
  /** Whether Jest loads the file as an ES module. */
  readonly supportsStaticESM: boolean;
  /** Whether Jest adds coverage counters to the result. */
  readonly instrument: boolean;
}

/** The part of Jest's `SyncTransformer` that the transformer implements. */
interface Transformer {
  process(source: string, path: string, options: TransformOptions): { code: string };
  getCacheKey(source: string, path: string, options: TransformOptions): string;
}

const version = versionOfPackage();

/**
 * Converts Synod's own files to CommonJS for Jest's default mode, which cannot load ES modules. The preset
 * configures this transformer. Use it directly if you cannot use the preset.
 *
 * It must be the first entry of `transform`.
 *
 * @example
 * ```js
 * // jest.config.js
 * module.exports = {
 *   transform: { '/node_modules/synod/': 'synod/jest-transformer', '\\.[jt]sx?$': 'babel-jest' },
 *   transformIgnorePatterns: ['^(?!.*[/]node_modules/synod/).*[/]node_modules/'],
 * };
 * ```
 */
const transformer: Transformer = {
  process: (source, _, { supportsStaticESM }) => ({ code: supportsStaticESM ? source : toCommonJs(source) }),
  // Jest's default key is the same for both module formats.
  getCacheKey: (source, path, { supportsStaticESM, instrument }) =>
    createHash('sha256')
      .update(`${version} ${supportsStaticESM} ${instrument} ${path} ${source}`)
      .digest('hex'),
};

export { transformer as default };
