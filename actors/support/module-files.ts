import { existsSync, statSync } from 'node:fs';
import { extname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** A scheme has at least two letters here, because one letter is a Windows drive. */
const URL_START = /^(?:file:|data:|[a-z][a-z\d+.-]+:\/\/)/i;

/** The extension of the compiled file for each TypeScript extension, and the reverse. */
const COUNTERPARTS: Readonly<Record<string, string>> = {
  '.ts': '.js',
  '.tsx': '.js',
  '.mts': '.mjs',
  '.cts': '.cjs',
  '.js': '.ts',
  '.mjs': '.mts',
  '.cjs': '.cts',
};

/**
 * Returns the URL of a module that a user named by URL or by path. A relative path starts at the working
 * directory.
 *
 * @param windows Whether paths have the syntax of Windows. By default, they have that of this platform.
 */
export function moduleUrlOf(module: URL | string, windows?: boolean): string {
  if (typeof module === 'string')
    return URL_START.test(module) ? module : pathToFileURL(module, { windows }).href;
  // `new URL('C:\\app\\machines.js', base)` takes the drive for a scheme.
  return /^[a-z]:$/.test(module.protocol) ? moduleUrlOf(module.href, windows) : module.href;
}

/** Returns the path of a `file:` URL, or undefined for any other URL or an invalid one. */
export function pathOf(url: string): string | undefined {
  try {
    return fileURLToPath(url);
  } catch {
    return undefined;
  }
}

export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns the compiled file of a missing TypeScript file, or the source of a missing JavaScript file. */
export function counterpartOf(url: string): string | undefined {
  const path = pathOf(url);
  if (path === undefined || isFile(path)) return undefined;
  const extension = extname(path);
  if (!Object.hasOwn(COUNTERPARTS, extension)) return undefined;
  const counterpart = path.slice(0, -extension.length) + COUNTERPARTS[extension];
  return isFile(counterpart) ? counterpart : undefined;
}

/** Returns whether a path or URL exists, or has a counterpart that does. */
export function moduleExists(module: string): boolean {
  const url = moduleUrlOf(module);
  return existsSync(pathOf(url) ?? '') || counterpartOf(url) !== undefined;
}

export function isTypeScript(path: string): boolean {
  return /\.(?:[cm]?ts|tsx)$/.test(path);
}

export type FileUrl = `file:${string}`;

export function isFileUrl(text: string): text is FileUrl {
  return text.startsWith('file:');
}

/** Returns whether a value that may be a name or a module has the form of a path. */
export function looksLikePath(text: string): boolean {
  return /^\.{0,2}[\\/]|\.[cm]?[jt]sx?$/.test(text);
}
