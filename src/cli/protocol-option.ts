import { Option } from 'commander';
import { moduleExists, moduleUrlOf } from '../../actors/support/module-files.ts';
import { UsageError } from '../support/exit-status.ts';

/** Returns one of the names, or the URL of a module. */
export function protocolAmong(names: readonly string[], text: string): string {
  if (names.includes(text)) return text;
  if (text.startsWith('file:') || moduleExists(text)) return moduleUrlOf(text);
  throw new UsageError(`--protocol: "${text}" is neither a file nor one of ${names.join(', ')}`);
}

/** Returns a `--protocol` option whose value is a built-in name, or the URL of a user's module. */
export function protocolOption(names: readonly string[], description: string): Option {
  return new Option(
    '--protocol <name>',
    `${description}: ${names.join(', ')}, or a module that exports a \`protocol\``,
  ).argParser((text) => protocolAmong(names, text));
}
