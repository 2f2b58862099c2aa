import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { unescape as decodePath } from 'node:querystring';
import { isMainThread } from 'node:worker_threads';
import { BundledPackageError, ModuleFailedError } from './errors.ts';
import { counterpartOf, isFile, isTypeScript, pathOf } from './module-files.ts';
import { isError } from './realms.ts';

/** The properties that Node.js sets on the errors of its module loaders. */
interface LoadError extends Error {
  readonly code?: unknown;
  /** The URL that was not found. */
  readonly url?: unknown;
}

type Diagnosis = readonly [problem: string, remedy: string];

// These bundlers keep `import.meta.url`, but replace `import()` with a function that knows only their own chunks.
declare const __webpack_require__: unknown;
declare const __turbopack_context__: unknown;

const USE_PLUGIN =
  'In Next.js or Vite, add `withSynod` from synod/next or the plugin from synod/vite, and write the option exactly ' +
  "as `machines: new URL('./machines.ts', import.meta.url)` (docs/actors/toolchains.md#frameworks)";

const COMPILE_OR_LOADER =
  'compile it with tsc and name the compiled file, or start Node.js with a loader, as in `node --import tsx` or ' +
  "`NODE_OPTIONS='--import tsx' npx synod`";

/** Returns the error for a failed import, with the cause and the fix if they can be determined. */
export function moduleFailure(url: string, cause: unknown): ModuleFailedError {
  if (typeof __webpack_require__ !== 'undefined' || typeof __turbopack_context__ !== 'undefined')
    return new BundledPackageError(url, cause);
  const diagnosis = isError(cause) ? (missingFile(url, cause) ?? problemInFile(url, cause)) : undefined;
  return new ModuleFailedError(url, cause, diagnosis?.join('. '));
}

function missingFile(url: string, { code, message }: LoadError): Diagnosis | undefined {
  const toUrl = 'Pass the path itself, or convert it with `pathToFileURL` from node:url';
  if (!url.startsWith('file:'))
    return code === 'ERR_UNSUPPORTED_ESM_URL_SCHEME' ? [message, 'Name a local file'] : undefined;
  const path = pathOf(url);
  if (path === undefined) return ['it is not a valid file URL on this platform', toUrl];
  if (isFile(path)) return undefined;
  const { search, hash } = new URL(url);
  if (isFile(path + decodePath(search + hash)))
    return ['its path contains # or ?, which a URL must escape', toUrl];
  if (existsSync(path)) return [`${path} is a folder`, 'Name the file of the module, with its extension'];
  // The `pathname` of a URL is percent-encoded, and has a slash before a Windows drive.
  if (isFile(decodePath(path).replace(/^[a-z]:\\(?=[a-z]:\\)/i, '')))
    return ['its path is the `pathname` of a URL', 'Pass the URL itself'];
  const complete = ['.js', '.mjs', '.cjs', '.ts', '.mts', '.cts'].map((end) => path + end).find(isFile);
  if (complete !== undefined) return [`${path} has no extension`, `Name ${basename(complete)}`];
  return [
    `the file ${path} does not exist`,
    'Check the path, which is relative to the working directory unless it is absolute or a URL. If the ' +
      `program is compiled or bundled, emit this module as a file of its own. ${USE_PLUGIN}`,
  ];
}

function problemInFile(url: string, error: LoadError): Diagnosis | undefined {
  const message = error.message.replace(/\nRequire stack:\n- (.*)[\s\S]*/, ' required from $1');
  switch (error.code) {
    case 'ERR_UNKNOWN_FILE_EXTENSION': {
      const file = / for (.*)$/.exec(message)?.[1] ?? '';
      if (!isTypeScript(file)) return undefined;
      const orStrip = file.endsWith('x') ? '' : ', or remove the flag that turns off type stripping';
      return [
        `${file} is TypeScript, and Node.js has no loader for it here`,
        `Either ${COMPILE_OR_LOADER}${orStrip} (docs/actors/toolchains.md#typescript). The transforms of a test runner do not apply to this module. ${USE_PLUGIN}`,
      ];
    }
    case 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX':
      return [
        `Node.js only strips types, and cannot erase this syntax: ${message}${locationOf(error)}`,
        `Rewrite it (the erasableSyntaxOnly option of tsc finds such syntax), ${COMPILE_OR_LOADER}`,
      ];
    case 'ERR_UNSUPPORTED_NODE_MODULES_TYPE_STRIPPING':
      return [message, 'Compile the TypeScript of that package, and name its JavaScript file'];
    case 'ERR_MODULE_NOT_FOUND':
    case 'MODULE_NOT_FOUND':
      return [`one of its imports is missing: ${message}`, remedyForImport(error)];
    case 'ERR_IMPORT_ASSERTION_TYPE_MISSING':
    case 'ERR_IMPORT_ATTRIBUTE_MISSING':
      return [message, "Add `with { type: 'json' }` to the import"];
    default:
      if (error.name !== 'SyntaxError' || isThrownByCode(error)) return problemInCode(error);
      return [`it has a syntax error: ${message}${locationOf(error)}`, remedyForSyntax(url, error)];
  }
}

function problemInCode({ message, stack = '' }: LoadError): Diagnosis | undefined {
  if (message.includes('Top-level await is currently not supported'))
    return [
      'it or one of its imports uses top-level await, but tsx loads TypeScript as CommonJS on worker threads',
      'Move the code that awaits to a file that this module does not import, or compile the module with tsc',
    ];
  // Only the innermost frame is reliable, because a stack trace is cut off after ten frames by default.
  if (/[\\/]xstate[\\/]dist[\\/]/.test(innermostFrameOf(stack) ?? ''))
    return [message, 'Correct the definition of the machine'];
  // On the main thread, the error cannot be due to the restrictions of a worker thread.
  if (!isMainThread) return undefined;
  return [message, 'Correct the top-level code of the module or of its imports; `cause` has the stack trace'];
}

function remedyForImport({ url }: LoadError): string {
  const counterpart = typeof url === 'string' ? counterpartOf(url) : undefined;
  if (counterpart === undefined)
    return 'Install the package, or correct the path of the import, including its extension';
  return isTypeScript(counterpart)
    ? `Only ${basename(counterpart)} exists: import it by that name, or ${COMPILE_OR_LOADER}`
    : `Only ${basename(counterpart)} exists: import it by that name, or set rewriteRelativeImportExtensions for tsc`;
}

function remedyForSyntax(url: string, { message }: LoadError): string {
  const path = pathOf(url) ?? url;
  if (/^(?:Cannot use import statement|Unexpected token 'export')/.test(message))
    return 'Node.js loaded ES module syntax as CommonJS: set "type": "module" in package.json, or use the extension .mjs or .mts';
  if (/does not provide an export named|^Named export/.test(message))
    return `Correct the import${isTypeScript(path) ? ', and import types with `import type`' : ''}`;
  return isTypeScript(path)
    ? `Run tsc to check the module and its imports. If the syntax is valid, as a decorator is, ${COMPILE_OR_LOADER}`
    : 'Correct it in the module or in one of its imports; `node --check FILE` shows the line';
}

/** Returns whether running code threw the error, as `JSON.parse` does, rather than the module loader. */
function isThrownByCode({ stack = '' }: LoadError): boolean {
  return innermostFrameOf(stack)?.includes('node:') === false;
}

function innermostFrameOf(stack: string): string | undefined {
  return /^ +at .*/m.exec(stack)?.[0];
}

/** Returns the position that Node.js puts above the stack trace of some syntax errors. */
function locationOf({ stack = '', name }: LoadError): string {
  const location = stack.startsWith(name) ? undefined : /^.+:\d+(?=\n)/.exec(stack)?.[0];
  return location === undefined ? '' : ` (at ${location})`;
}
