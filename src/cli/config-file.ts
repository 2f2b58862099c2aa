import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Command, Option } from 'commander';
import { isFileUrl, looksLikePath } from '../../actors/support/module-files.ts';
import { checkOptions, flag, optionsOf, type Rule } from '../../actors/support/options.ts';
import { BadOptionError } from '../errors.ts';
import { decodeText, whyUnreadable } from '../support/text-file.ts';
import { parseJsonWithComments } from './json-with-comments.ts';

/** The non-string types that a flag accepts in a config file, keyed by the name of the flag's argument. */
const RULE_BY_ARGUMENT: Readonly<Record<string, Rule>> = {
  number: stringOr('a number', isNumber),
  // A number is a port.
  address: stringOr('a port number', isNumber),
  servers: stringOr(
    'an array of addresses',
    (value) => Array.isArray(value) && isCollectionOf(value, isNonEmptyString),
  ),
  // An array is equivalent to `0,1`, and an object to `0=a,1=b`.
  list: stringOr('an array of numbers, an object of addresses', (value) =>
    isCollectionOf(value, (part) => isNonEmptyString(part) || (Array.isArray(value) && isNumber(part))),
  ),
};

const NON_EMPTY_STRING: Rule = { expected: 'a non-empty string', accepts: isNonEmptyString };

/**
 * Adds `--config FILE`, a JSON file (comments allowed) whose keys are the command's flags. Flags on the
 * command line take precedence.
 * @param paths Flags whose relative paths are resolved against the folder of the file.
 * @param others Flags of another command, which are allowed in the file and ignored.
 */
export function withConfigFile(
  command: Command,
  paths: readonly string[],
  others: readonly Option[] = [],
): Command {
  return command.option(
    '--config <file>',
    'JSON file with these flags as keys, which may have comments; command-line flags take precedence',
    (file: string) => {
      const flags = command.options.filter((option) => option.attributeName() !== 'config');
      const given = readConfig(file, [...others, ...flags]);
      for (const option of flags) {
        const name = option.attributeName();
        if (given[name] === undefined || command.getOptionValueSource(name) === 'cli') continue;
        const isModule =
          name === 'protocol' && looksLikePath(String(given[name])) && !isFileUrl(String(given[name]));
        const value =
          isModule || paths.includes(name) ? resolve(dirname(file), String(given[name])) : given[name];
        command.setOptionValueWithSource(name, parseValue(file, option, value), 'config');
      }
      return file;
    },
  );
}

/**
 * @throws UnreadableTextError if the file is not a text file.
 * @throws BadOptionError if the file cannot be read, or a key or value is invalid.
 */
function readConfig(file: string, flags: readonly Option[]): Readonly<Record<string, unknown>> {
  const rules = flags.map((option) => [option.attributeName(), ruleOf(option)]);
  const text = decodeText(file, readBytes(file));
  try {
    const config = parseJsonWithComments(text);
    checkOptions({ ...optionsOf(Object.fromEntries(rules)), isRequired: true }, config);
    return config as Readonly<Record<string, unknown>>;
  } catch (error) {
    throw badConfig(file, (error as Error).message);
  }
}

function readBytes(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw badConfig(file, `--config cannot be read: ${whyUnreadable(error)}`);
  }
}

function badConfig(file: string, problem: string): BadOptionError {
  return new BadOptionError('config', file, '', `${file}: ${problem}`);
}

function ruleOf(option: Option): Rule {
  if (!takesArgument(option)) return flag;
  return RULE_BY_ARGUMENT[/[<[](\w+)/.exec(option.flags)?.[1] ?? ''] ?? NON_EMPTY_STRING;
}

/** Parses a config value as if it had been passed on the command line. */
function parseValue(file: string, option: Option, value: unknown): unknown {
  if (!takesArgument(option)) return value;
  const text = toArgument(value);
  try {
    return option.parseArg === undefined ? text : option.parseArg(text, undefined);
  } catch (error) {
    throw badConfig(file, `${option.attributeName()}: ${(error as Error).message}`);
  }
}

function toArgument(value: unknown): string {
  if (Array.isArray(value)) return value.join(',');
  if (!isCollection(value)) return String(value);
  return Object.entries(value as object)
    .map(([key, part]) => `${key}=${part}`)
    .join(',');
}

function takesArgument({ required, optional }: Option): boolean {
  return required || optional;
}

function isCollection(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

function stringOr(expected: string, accepts: (value: unknown) => boolean): Rule {
  return {
    expected: `${expected} or a non-empty string`,
    accepts: (value) => isNonEmptyString(value) || accepts(value),
  };
}

function isCollectionOf(value: unknown, accepts: (part: unknown) => boolean): boolean {
  const parts = isCollection(value) ? Object.values(value as object) : [];
  return parts.length > 0 && parts.every(accepts);
}

function isNonEmptyString(value: unknown): boolean {
  return typeof value === 'string' && value.trim() !== '';
}

function isNumber(value: unknown): boolean {
  return typeof value === 'number';
}
