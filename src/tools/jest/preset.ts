/**
 * The preset that lets Jest load Synod in its default (CommonJS) mode.
 *
 * @module
 */

import { sep } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The part of Jest's configuration that the preset sets. */
interface Preset {
  readonly transform: Readonly<Record<string, string>>;
  readonly transformIgnorePatterns: readonly string[];
}

/**
 * Matches the compiled files of this package, wherever the package manager has put them. On Windows, Jest
 * converts the slashes, and keeps the backslashes that escape these characters.
 */
const OWN_FILES = fileURLToPath(new URL('../../../', import.meta.url))
  .replaceAll(sep, '/')
  .replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');

/**
 * Lets Jest load Synod in its default (CommonJS) mode. Other files are transformed as without the preset.
 *
 * @example
 * ```js
 * // jest.config.js
 * module.exports = { preset: 'synod' };
 * ```
 */
const preset: Preset = {
  transform: {
    [`^${OWN_FILES}`]: fileURLToPath(new URL('./transformer.js', import.meta.url)),
    '\\.m?[jt]sx?$': 'babel-jest',
  },
  transformIgnorePatterns: [`^(?!${OWN_FILES}).*/node_modules/`, '\\.pnp\\.[^\\/]+$'],
};

export { preset as default };
