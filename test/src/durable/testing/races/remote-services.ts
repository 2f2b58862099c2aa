// Lets the machines of fixtures/races, on worker threads, use the fake services of the test's thread.
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import * as fixtures from '../../../../../fixtures/races/index.ts';
import type { Race } from '../../../../../fixtures/races/race.ts';
import { moduleBeside } from '../../../../files.ts';

export type AnyRace = Race<object, unknown>;
export type Variant = 'racy' | 'fixed';
export type Service = Record<string, (id: string, ...args: unknown[]) => Promise<unknown>>;

export const races = fixtures as unknown as Readonly<Record<string, AnyRace>>;

/** Writes a module that exports one variant of the machines of all races, and returns its path. */
export function writeMachines(variant: Variant, url: string, folder: string): string {
  const path = join(folder, `${variant}.mjs`);
  const lines = [
    `import { races, redirectServices } from ${JSON.stringify(moduleBeside('./remote-services', import.meta.url))};`,
    `redirectServices(...${JSON.stringify([url, folder])});`,
    ...Object.entries(races).map(
      ([name, race]) => `export const { ${Object.keys(race[variant])} } = races.${name}.${variant};`,
    ),
  ];
  writeFileSync(path, lines.join('\n'));
  return path;
}

/**
 * Replaces the methods of the services with HTTP requests. Each request first adds a line to the file that is named
 * after its `id`, so that the test knows of it before it arrives.
 */
export function redirectServices(url: string, folder: string): void {
  if (isMainThread) return;
  for (const [name, { service = {} }] of Object.entries(races))
    for (const method of Object.keys(service))
      (service as Service)[method] = async (id, ...args) => {
        appendFileSync(join(folder, id), `${method}\n`);
        const response = await fetch(url, {
          method: 'POST',
          body: JSON.stringify({ name, method, id, args }),
        });
        return ((await response.json()) as { result: unknown }).result;
      };
}
