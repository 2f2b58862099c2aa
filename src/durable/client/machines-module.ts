import type { AnyStateMachine } from 'xstate';
import type { Cancel } from '../../../actors/core/world.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import { ModuleFailedError } from '../../../actors/support/errors.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import { moduleUrlOf, pathOf } from '../../../actors/support/module-files.ts';
import type { Rule } from '../../../actors/support/options.ts';
import { BadOptionError } from '../../errors.ts';
import type { Codecs } from '../data/codec/data-codec.ts';
import { attributesSignatureOf } from '../executor/module/attributes.ts';
import { machinesOf, userCodeOf } from '../executor/module/machines-module.ts';
import type { SchemaTable } from '../executor/module/schemas.ts';
import type { AnyProvide } from '../logic/provide.ts';
import type { QueueList } from '../messages/queues.ts';

const IMPORT_MS_MAX = 15_000;

export const URL_RULE: Rule = {
  expected: 'the URL of a module: `new URL("./machines.js", import.meta.url)`',
  accepts: (value) => value instanceof URL || typeof value === 'string',
};

/** A loaded machines module. */
export interface MachinesModule {
  readonly url: string;
  readonly machines: Readonly<Record<string, AnyStateMachine>>;
  readonly codecs: Codecs | undefined;
  readonly schemas: SchemaTable;
  readonly provide: AnyProvide | undefined;
  /** The signature of each machine's `attributes` function. Empty if there is none. */
  readonly attributes?: readonly string[];
  readonly queues?: QueueList;
}

/**
 * Imports a machines module.
 * @throws ModuleFailedError if the module fails to load.
 * @throws BadOptionError if the module exports no machines.
 */
export async function loadMachines(module: URL | string): Promise<MachinesModule> {
  const url = moduleUrlOf(module);
  const code = userCodeOf(await importWithTimeout(url));
  const { machines, codecs, provide, exported } = code;
  if (machines.size === 0) throw noMachines(url, exported);
  const attributes = [...machines.keys()].flatMap((name) => attributesSignatureOf(code, name) ?? []);
  return {
    url,
    machines: Object.fromEntries(machines),
    codecs,
    schemas: code.schemas,
    provide,
    attributes,
    queues: code.queues.list,
  };
}

function noMachines(url: string, exported: Readonly<Record<string, unknown>>): BadOptionError {
  const names = Object.keys(machinesOf(Object(exported.default)));
  const remedy =
    names.length === 0
      ? ''
      : `: its default export contains them, but they must be named exports, as in \`export { ${names.join(', ')} }\``;
  const message = `machines: expected a module that exports XState machines; ${pathOf(url) ?? url} exports none${remedy}`;
  return new BadOptionError('machines', url, '', message);
}

/**
 * Imports a module with a timeout, which catches a module whose top-level `await` waits for the actor system
 * itself.
 * @throws ModuleFailedError if the import fails or times out.
 */
async function importWithTimeout(module: string): Promise<Readonly<Record<string, unknown>>> {
  let cancel: Cancel = () => {};
  const timeout = new Promise<never>((_, reject) => {
    cancel = realClock.after(IMPORT_MS_MAX, () => {
      const reason =
        'the module does not finish loading, and may be waiting for this system. Move the machines into a module of their own';
      reject(new ModuleFailedError(module, new Error(reason)));
    });
  });
  try {
    return await Promise.race([importModule(module), timeout]);
  } finally {
    cancel();
  }
}
