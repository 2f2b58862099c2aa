import { SynodError } from '../../../actors/support/errors.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import { type Version, withoutPrevious } from '../versions/application-versions.ts';
import type { Application } from './application.ts';

/** Identifies an application by module and name, so that a node's thread can load it. */
export interface ApplicationReference {
  readonly name: string;
  readonly module: string;
  /** Selects the application if the module exports several versions of it. */
  readonly version?: Version | undefined;
  /**
   * Plain data for a module that builds its application from options. Such a module exports a factory named
   * `application`.
   */
  readonly options?: unknown;
}

/** The factory that a module exports as `application` to build an application from options. */
export type LoadApplication = (options: unknown) => Promise<Application>;

/**
 * Loads applications from their modules.
 * @throws SynodError `SYNOD_UNKNOWN_APPLICATION` if a module does not export the named application.
 */
export async function loadApplications(references: readonly ApplicationReference[]): Promise<Application[]> {
  return Promise.all(
    references.map(async ({ name, module, version, options }) => {
      const exported = await importModule(module);
      if (options !== undefined) return (exported.application as LoadApplication)(options);
      const named = Object.values(exported)
        .filter(isApplication)
        .filter((application) => application.name === name);
      const matching =
        version === undefined ? undefined : named.find((one) => (one.version ?? null) === version);
      const application = matching ?? withoutPrevious(named)[0];
      if (application !== undefined) return application;
      throw new SynodError(
        'SYNOD_UNKNOWN_APPLICATION',
        `${module} exports no application named "${name}": set its \`module\` to import.meta.url of the module that exports it`,
      );
    }),
  );
}

function isApplication(value: unknown): value is Application {
  if (typeof value !== 'object' || value === null) return false;
  const hasMethod = (name: string): boolean => typeof Reflect.get(value, name) === 'function';
  return 'name' in value && hasMethod('apply') && hasMethod('query');
}
