import { readdirSync, readFileSync } from 'node:fs';
import { ROOT } from '../files.ts';

/** Names of the `protected` methods in src/cluster and src/client, which look public at run time. */
const PROTECTED = new Set(
  ['src/cluster/', 'src/client/']
    .flatMap((folder) =>
      readdirSync(new URL(folder, ROOT), { recursive: true, encoding: 'utf8' }).map((file) => folder + file),
    )
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(new URL(file, ROOT), 'utf8'))
    .flatMap((source) => [...source.matchAll(/^ {2}protected (?:override )?(?:async )?(\w+)[(<]/gm)])
    .map(([, name]) => name),
);

/**
 * Returns the names of all public methods of an object, including inherited ones. Omits `close`, which never
 * fails and would change the outcome of every later call.
 */
export function publicMethodsOf(value: object): string[] {
  const names = new Set<string>();
  for (let level = value; level !== Object.prototype; level = Object.getPrototypeOf(level))
    for (const [name, { value: member }] of Object.entries(Object.getOwnPropertyDescriptors(level)))
      if (typeof member === 'function' && name !== 'constructor') names.add(name);
  return [...names].filter((name) => !PROTECTED.has(name) && name !== 'close');
}
