import { types } from 'node:util';
import type { StateValue } from 'xstate';
import type { Address, Message } from '../../../../actors/core/address.ts';
import { isReserved } from '../../../../actors/encoding/codec.ts';
import { DEPTH_MAX } from '../../../../actors/encoding/plain-data.ts';
import { MESSAGE } from '../../../cluster/programs/program-cluster.ts';
import { isDeeperThan, roundingProblemIn } from '../../../support/json-text.ts';
import { excerpt } from '../../../support/text.ts';
import type { Argument } from '../command.ts';
import { present } from '../command.ts';
import { LineError } from '../errors.ts';

/*
 * The arguments and the output of the commands for a user's protocol, in scripts and in the shell.
 */

/** Defines an actor's address. `checkNode` validates its first part, and returns the node's number. */
export function address<Scope>(checkNode: (node: string, scope: Scope) => number): Argument<Scope, Address> {
  return {
    label: 'ADDRESS',
    read(line, scope) {
      const word = present(line.word(), 'ADDRESS');
      const [, node, actor] = /^(\d+)\/([^/].*)$/.exec(word) ?? [];
      if (node === undefined)
        throw new LineError(`ADDRESS must be a node and a role, such as 0/server, not "${excerpt(word)}"`);
      return `${checkNode(node, scope)}/${actor}`;
    },
  };
}

export const message: Argument<unknown, Message> = {
  label: 'JSON',
  read(line) {
    const value = parseJson(present(line.text(), 'JSON'), '{"type":"read"}');
    if (!MESSAGE.accepts(value))
      throw new LineError(`JSON must be ${MESSAGE.expected}, such as {"type":"read"}`);
    const { type } = value as Message;
    if (isReserved(type)) throw new LineError(`the message type "${type}" is reserved`);
    return value as Message;
  },
};

/** A name, a path such as `leading.idle`, or JSON. */
export const stateValue: Argument<unknown, StateValue> = {
  label: 'VALUE',
  read(line) {
    if (!line.fork().word()?.startsWith('{')) return present(line.quotable(), 'VALUE');
    return parseJson(present(line.text(), 'VALUE'), '{"leading":"idle"}') as StateValue;
  },
};

/** Matches the text before a comment. A `#` within a string starts none. */
const BEFORE_COMMENT = /^(?:[^"#]+|"[^"\\]*(?:\\.[^"\\]*)*")*/;

/** @throws LineError if the text is no JSON, or if its value could not be sent as it was typed. */
export function parseJson(text: string, example: string): unknown {
  const end = BEFORE_COMMENT.exec(text)![0].length;
  const json = text[end] === '#' ? text.slice(0, end) : text;
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    throw new LineError(`${excerpt(text.trim())} is not JSON. Write it like ${example}`);
  }
  if (isDeeperThan(json, DEPTH_MAX))
    throw new LineError(`the JSON has more than ${DEPTH_MAX} levels. Flatten it`);
  const problem = roundingProblemIn(json, false);
  if (problem !== undefined) throw new LineError(problem);
  return value;
}

export function stateText(value: unknown): string {
  return typeof value === 'string' ? value : jsonOf(value);
}

/** Formats a message as one line of JSON. Sets and bytes become arrays, and big integers strings. */
export function jsonOf(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, part: unknown) {
    // `part` has passed through `toJSON`, which a Buffer has.
    const original = this[key];
    if (types.isSet(original) || types.isTypedArray(original)) return [...original];
    return typeof part === 'bigint' ? String(part) : part;
  });
}
