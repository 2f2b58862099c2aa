import type { AnyStateMachine } from 'xstate';
import type { Codec } from '../data/codec/data-codec.ts';
import { packConfig, unpackConfig } from '../executor/module/config.ts';
import { type UserCode, userCodeOf } from '../executor/module/machines-module.ts';
import { type ProvidedCode, provideCode } from '../executor/module/provide-code.ts';
import type { MachineSchemas } from '../executor/module/schemas.ts';
import type { TestCode } from './types.ts';

/** One version of the user's code. */
export interface Version {
  readonly code: UserCode;
  readonly config: Uint8Array | undefined;
  readonly overrides: object;
}

/** @throws BadOptionError if the exports of the module or the config are invalid. */
export function versionOf({ machines, config, provide = {} }: TestCode<unknown>): Version {
  const code = userCodeOf(machines as never);
  return { code, config: packConfig(config, code.provide), overrides: provide };
}

/** The version of the code that a test system runs. The system's client follows each change of it. */
export class Deployment {
  /** The machines for the client. Each forwards to its latest version, so that references survive a deploy. */
  readonly machines: Record<string, AnyStateMachine> = {};
  readonly codecs = new Map<string, Codec>();
  readonly schemas = new Map<string, MachineSchemas>();
  readonly #latest = new Map<string, AnyStateMachine>();
  #version: Version;

  constructor(version: Version) {
    this.#version = version;
    this.change(version);
  }

  get version(): Version {
    return this.#version;
  }

  change(version: Version): void {
    this.#version = version;
    const { machines, codecs = {} } = version.code;
    for (const name of Object.keys(this.machines)) delete this.machines[name];
    for (const [name, machine] of machines) {
      this.#latest.set(name, machine);
      this.machines[name] = new Proxy(machine, {
        get: (_, key) => Reflect.get(this.#latest.get(name)!, key),
      });
    }
    this.codecs.clear();
    for (const [name, codec] of Object.entries(codecs)) this.codecs.set(name, codec);
    this.schemas.clear();
    for (const [name, schemas] of version.code.schemas) this.schemas.set(name, schemas);
  }

  /** Returns private copies of the machines for one executor, with all implementations applied. */
  async provide(services: object | undefined): Promise<ProvidedCode> {
    const { code, config, overrides } = this.#version;
    const provided = await provideCode({ ...code, services }, unpackConfig(config));
    try {
      return { ...provided, code: (await provideCode(provided.code, undefined, () => overrides)).code };
    } catch (error) {
      await provided.close().catch(() => {});
      throw error;
    }
  }
}
