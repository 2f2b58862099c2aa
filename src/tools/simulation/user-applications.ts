import { BadOptionError } from '../../../actors/support/errors.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import { pathOf } from '../../../actors/support/module-files.ts';
import { checkOption } from '../../../actors/support/options.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { isApplication } from '../../../machines/replication/application/load-applications.ts';
import { withoutPrevious } from '../../../machines/replication/versions/application-versions.ts';
import { BUILT_IN_APPLICATIONS } from '../../applications/built-in.ts';
import { type ApplicationWorkload, isWorkload } from '../../applications/define-workload.ts';
import type { Client } from '../../client/client.ts';
import { APPLICATION_RULE } from '../../cluster/cluster-options.ts';

/** The applications that a user has given to a tool. */
export interface UserApplications {
  readonly applications: readonly Application[];
  /** The URL of the module that was named, unless the objects were given. */
  readonly module?: string;
  readonly workloads: readonly ApplicationWorkload[];
}

export const NO_APPLICATIONS: UserApplications = { applications: [], workloads: [] };

/**
 * Loads the applications that a module exports, directly or within workloads.
 * @throws BadOptionError if the module exports none, or an invalid one.
 */
export async function loadUserApplications(module: string | undefined): Promise<UserApplications> {
  if (module === undefined) return NO_APPLICATIONS;
  const exported = [...new Set(Object.values(await importModule(module)))];
  const workloads = exported.filter(isWorkload);
  const found = new Set([
    ...exported.filter(isApplication),
    ...workloads.map(({ application }) => application),
  ]);
  if (found.size === 0)
    throw unusable(module, 'exports no application. Export the result of defineApplication');
  const applications = withoutPrevious([...found]);
  checkOption(APPLICATION_RULE, applications, 'application');
  return { applications, module, workloads };
}

/** Like {@link loadUserApplications}, for a tool that makes its own calls. */
export async function loadWorkloads(module: string): Promise<UserApplications> {
  const loaded = await loadUserApplications(module);
  if (loaded.workloads.length > 0) return loaded;
  throw unusable(
    module,
    'exports no workload, so the clients would have nothing to call. Export `defineWorkload(application, { operations: [...] })`',
  );
}

/** Returns the name of a protocol that runs these applications, such as `raft+bank`. */
export function nameWith(protocol: string, { applications }: UserApplications): string {
  return [protocol, ...applications.map(({ name }) => name)].join('+');
}

function unusable(module: string, problem: string): BadOptionError {
  return new BadOptionError('application', module, '', `${pathOf(module) ?? module} ${problem}`);
}

/** Returns the applications of a cluster that has the commands of scripts and prompts. The user's take precedence. */
export function withBuiltIns(applications: readonly Application[]): Application[] {
  const builtIns = (BUILT_IN_APPLICATIONS as readonly Application[]).filter(
    (builtIn) => !applications.some(({ name }) => name === builtIn.name),
  );
  return [...builtIns, ...applications];
}

/** The methods of a client that call an application. */
export type CallKind = 'execute' | 'query';

export type Caller = Pick<Client, CallKind>;

export function callApplication(
  client: Caller,
  kind: CallKind,
  application: Application,
  input: unknown,
): Promise<unknown> {
  return kind === 'execute' ? client.execute(application, input) : client.query(application, input);
}

/** Returns what the application's `check` or `checkQuery` throws for an input, if anything. */
export function errorOfCheck(
  application: Application,
  kind: CallKind,
  input: unknown,
): { readonly error: unknown } | undefined {
  try {
    if (kind === 'execute') application.check?.(input);
    else application.checkQuery?.(input);
    return undefined;
  } catch (error) {
    return { error };
  }
}
