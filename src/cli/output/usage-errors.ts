import type { OutputConfiguration } from 'commander';
import { inertLines } from '../../../actors/support/inert.ts';

/** Removes the credentials of each URL from a message that quotes arguments, such as a misspelled `--postgres=URL`. */
export function withoutCredentials(text: string): string {
  return text.replace(/:\/\/.*(@|password=[^&'"\s]*)/g, '://***');
}

export const USAGE_OUTPUT: OutputConfiguration = {
  outputError: (text, write) => write(inertLines(withoutCredentials(text))),
};
