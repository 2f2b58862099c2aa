/*
 * Needed by `3e78fdb7` and earlier releases, which disguise the later kinds of operations as the end of a subscription, both in
 * messages and in stored mailboxes. This release only decodes that form.
 */

type Data = readonly [kind: string, machine: string, id: string, ...fields: unknown[]];

const MASK = 'unsubscribe';

/** The kinds that those releases do not disguise. Never add one. */
const PLAIN_KINDS: ReadonlySet<string> = new Set(
  'start send ask post done error outcome input timer read subscribe unsubscribe watch unwatch retry stop'.split(
    ' ',
  ),
);

/** The result of such an operation must never be null, because a client of 0.4.0 would report a rejection. */
export function isDisguised(kind: string): boolean {
  return !PLAIN_KINDS.has(kind);
}

export function undisguised(data: Data): Data {
  if (data[0] !== MASK || typeof data[3] !== 'string') return data;
  const [, machine, id, kind, ...fields] = data;
  return [kind, machine, id, ...(kind === 'keyed' || !Array.isArray(fields[0]) ? fields : fields[0])];
}
