/*
 * Needed by `23aa630a` and earlier releases, which crash on a kind of operation that they do not know. They read a
 * disguised operation as the end of a subscription that does not exist, and return null. A sender cannot know which
 * release will own a shard when its message arrives, so it disguises every later kind.
 */

type Data = readonly [kind: string, machine: string, id: string, ...fields: unknown[]];

const MASK = 'unsubscribe';

/** The kinds that `af85779` reads. Never add one. */
const PLAIN_KINDS: ReadonlySet<string> = new Set(
  'start send ask post done error outcome input timer read subscribe unsubscribe watch unwatch retry stop'.split(
    ' ',
  ),
);

/** The result of such an operation must never be null, which means that the shard has ignored it. */
export function isDisguised(kind: string): boolean {
  return !PLAIN_KINDS.has(kind);
}

export function disguised(data: Data): Data {
  if (!isDisguised(data[0])) return data;
  const [kind, machine, id, ...fields] = data;
  // `23aa630a` reads the fields of `keyed` in place. Others are nested, so that none is mistaken for a trace.
  return [MASK, machine, id, kind, ...(kind === 'keyed' ? fields : [fields])];
}

export function undisguised(data: Data): Data {
  if (data[0] !== MASK || typeof data[3] !== 'string') return data;
  const [, machine, id, kind, ...fields] = data;
  return [kind, machine, id, ...(kind === 'keyed' || !Array.isArray(fields[0]) ? fields : fields[0])];
}
