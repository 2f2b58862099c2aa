import { isDeepStrictEqual } from 'node:util';
import { wrapGlobals } from '../../../actors/platform/ambient.ts';
import { BadOptionError, SynodError } from '../../../actors/support/errors.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import { moduleDigestOf, traceImports } from '../../../actors/support/module-digest.ts';
import { lineageOf, type Version, versionsOf, withoutPrevious } from '../versions/application-versions.ts';
import { declareCodeDigest } from '../versions/code-check.ts';
import type { Application } from './application.ts';
import { isBuiltIn } from './built-in.ts';

/** Identifies an application by module and name, so that a node's thread can load it. */
export interface ApplicationReference {
  readonly name: string;
  readonly module: string;
  /** The versions that the export must have, newest first. They also select it if the module exports several. */
  readonly versions?: readonly Version[];
  /**
   * Plain data for a module that builds its application from options. Such a module exports a factory named
   * `application`.
   */
  readonly options?: unknown;
}

/** The factory that a module exports as `application` to build an application from options. */
export type LoadApplication = (options: unknown) => Promise<Application>;

/**
 * Loads applications from their modules. The simulator passes the applications themselves, which are returned as they are.
 * @throws SynodError `SYNOD_UNKNOWN_APPLICATION` if a module does not export the named application.
 * @throws BadOptionError if no such export has the expected versions.
 */
export async function loadApplications(references: readonly ApplicationReference[]): Promise<Application[]> {
  return Promise.all(
    references.map(async (reference) => {
      if (isApplication(reference)) return reference;
      const { name, module, versions, options } = reference;
      const exported = await importModule(module);
      if (options !== undefined) return (exported.application as LoadApplication)(options);
      const named = Object.values(exported)
        .filter(isApplication)
        .filter((application) => application.name === name);
      const [newest] = withoutPrevious(named);
      if (newest === undefined)
        throw new SynodError(
          'SYNOD_UNKNOWN_APPLICATION',
          `${module} exports no application named "${name}": set its \`module\` to import.meta.url of the module that exports it`,
        );
      if (versions === undefined) return newest;
      const matching = named.find((one) => isDeepStrictEqual(versionsOf(one), versions));
      if (matching !== undefined) return matching;
      throw new BadOptionError(
        'application.module',
        module,
        '',
        `application.module: the given application "${name}" has ${describe(versions)}, but the nodes load it from ` +
          `${module}, where it has ${describe(versionsOf(newest))}. Export the given application, and set its ` +
          '`module` to import.meta.url of the module that exports it. A copy made with `...` keeps the `module` of the original',
      );
    }),
  );
}

/** Like {@link loadApplications}, for a node that applies their operations, and must recognize their code after a restart. */
export async function loadReplicated(references: readonly ApplicationReference[]): Promise<Application[]> {
  const isImported = (reference: ApplicationReference): boolean =>
    !isApplication(reference) && reference.options === undefined;
  if (!references.some(isImported)) return loadApplications(references);
  wrapGlobals();
  const applications: Application[] = [];
  // One at a time, so that the same module is the first to import a shared file in every start.
  for (const reference of references) {
    const [application] = (await traceImports(() => loadApplications([reference]))) as [Application];
    applications.push(application);
    if (!isImported(reference) || isBuiltIn(application)) continue;
    for (const code of lineageOf(application))
      declareCodeDigest(
        code,
        moduleDigestOf(code === application ? reference.module : (code.module ?? reference.module)),
      );
  }
  return applications;
}

function describe(versions: readonly Version[]): string {
  return versions
    .map((version) => (version === null ? 'no version' : `version "${version}"`))
    .join(' and a `previous` with ');
}

export function isApplication(value: unknown): value is Application {
  if (typeof value !== 'object' || value === null) return false;
  const hasMethod = (name: string): boolean => typeof Reflect.get(value, name) === 'function';
  return 'name' in value && hasMethod('apply') && hasMethod('query');
}
