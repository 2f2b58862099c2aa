/* Parses the arguments of a read from a query string. Ids are never part of a path, where `..` is special. */
import { BadOptionError } from '../../../errors.ts';
import { roundingProblemIn } from '../../../support/json-text.ts';
import { NUMBERS } from './query-text.ts';

const FLAGS: readonly string[] = ['isPaused', 'forChange', 'forRetry'];

/** Leaves values that it cannot convert as strings, so that validation rejects them by name. */
export function argumentsOf(query: string): object {
  const parameters = new URLSearchParams(query);
  return Object.fromEntries(
    Array.from(parameters, ([name, text]) => {
      const values = parameters.getAll(name);
      if (values.length > 1) throw new BadOptionError(name, values, 'one value');
      if (name === 'matches') return [name, stateValueIn(text)];
      if (name === 'attributes') return [name, jsonIn(text)];
      if (name === 'isStranded' && text === 'true') return [name, true];
      if (FLAGS.includes(name) && /^(true|false)$/.test(text)) return [name, text === 'true'];
      return [name, NUMBERS.includes(name) && /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text];
    }),
  );
}

function jsonIn(text: string): unknown {
  let attributes: unknown;
  try {
    attributes = JSON.parse(text);
  } catch {
    throw new BadOptionError('attributes', text, 'an object as JSON, such as {"customer":"c-7"}');
  }
  const problem = roundingProblemIn(text, false);
  if (problem !== undefined) throw new BadOptionError('attributes', text, '', `attributes: ${problem}`);
  return attributes;
}

/** Parses a state value that is either a path, such as `paying.card`, or JSON. */
export function stateValueIn(text: string): unknown {
  if (!/^[{"]/.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    throw new BadOptionError('matches', text, 'a path such as paying.card, or a state value as JSON');
  }
}
