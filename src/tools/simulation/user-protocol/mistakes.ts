import { fileURLToPath } from 'node:url';
import { isSynodError, SynodError } from '../../../../actors/support/errors.ts';
import { pathOf } from '../../../../actors/support/module-files.ts';

/** The code that describes or implements a user's protocol has a mistake, so the run says nothing about the protocol. */
export class BadProtocolError extends SynodError {
  constructor(message: string, options?: ErrorOptions) {
    super('SYNOD_BAD_PROTOCOL', message, options);
  }
}

export function isMistake(error: unknown): error is BadProtocolError {
  return isSynodError(error) && ['SYNOD_BAD_PROTOCOL', 'SYNOD_BAD_MODEL'].includes(error.code);
}

/** Runs the check of a workload's history. @throws BadProtocolError if the model cannot interpret the history. */
export function blamingWorkload<Result>(check: () => Result): Result {
  try {
    return check();
  } catch (cause) {
    if (!isSynodError(cause) || cause.code !== 'SYNOD_BAD_HISTORY') throw cause;
    throw new BadProtocolError(`the workload has recorded an invalid call: ${withoutLines(cause.message)}`, {
      cause,
    });
  }
}

/** Removes the line numbers from the message of an error in a history that has no file. */
export function withoutLines(message: string): string {
  return message.replace(/^history:\d+: | on line \d+/g, '');
}

/** The compiled files are in `dist`, but source maps name the sources beside it. */
const ROOT = fileURLToPath(new URL('../../../..', import.meta.url)).replace(/(?<=[\\/])dist[\\/]$/, '');
const OWN_FOLDER = /^(?:dist[\\/])?(?:src|actors|machines)[\\/]/;
const FRAME = /^\s+at (?!async )(?:.*? \()?((?:file:|\/|[A-Z]:\\).*?)(?:\?[^/\\]*)?(:\d+:\d+)\)?$/gm;

/** Returns the innermost `file:line:column` of a stack that is in neither Synod nor a dependency. */
export function userLocationOf({ stack = '' }: { readonly stack?: string | undefined }): string | undefined {
  for (const [, file, position] of stack.matchAll(FRAME)) {
    const path = pathOf(file!) ?? file!;
    const isOwn = path.startsWith(ROOT) && OWN_FOLDER.test(path.slice(ROOT.length));
    if (!isOwn && !/[\\/]node_modules[\\/]/.test(path)) return path + position;
  }
  return undefined;
}

/** Starts a message with its location, if that is known. */
export function located(location: string | undefined, message: string): string {
  return location === undefined ? message : `${location}: ${message}`;
}
