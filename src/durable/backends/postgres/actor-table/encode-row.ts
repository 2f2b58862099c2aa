import type { ActorRow } from '../../../data/actor-row.ts';

/** `jsonb` rejects U+0000 and unpaired surrogates, which `JSON.stringify` escapes. The first case skips a backslash. */
const ESCAPES = /\\(?:\\|u0000|ud[89a-f][\da-f]{2})/g;

/** Encodes a row for the function `put_actors`. An id is never altered, because it could become that of another actor. */
export function encodeRow({ machine, id, status, enteredAt, state, attributes }: ActorRow): Buffer {
  const fields = status === undefined ? [] : [`"${status}"`, `${enteredAt}\t`, `${state || 'null'}\n`];
  if (attributes !== undefined) fields.push(attributes);
  const storable = fields.map((field) =>
    field.replace(ESCAPES, (found) => (found === '\\\\' ? found : '\ufffd')),
  );
  return Buffer.from(`[${[JSON.stringify(machine), JSON.stringify(id), ...storable].join()}]`);
}
