/*
 * Needed by the data of format 8, whose stored operations of some kinds are disguised as the end of a
 * subscription. That form is only decoded.
 */

type Data = readonly [kind: string, machine: string, id: string, ...fields: unknown[]];

const MASK = 'unsubscribe';

export function undisguised(data: Data): Data {
  if (data[0] !== MASK || typeof data[3] !== 'string') return data;
  const [, machine, id, kind, ...fields] = data;
  return [kind, machine, id, ...(kind === 'keyed' || !Array.isArray(fields[0]) ? fields : fields[0])];
}
