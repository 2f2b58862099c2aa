/* Loads the modules that a script or its options name. A script is parsed only after that, because they decide on its commands. */
import { dirname, resolve } from 'node:path';
import { isSynodError } from '../../../actors/support/errors.ts';
import { looksLikePath, moduleExists, moduleUrlOf, pathOf } from '../../../actors/support/module-files.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { CLUSTER_PROTOCOL_NAMES, type ClusterProtocolName } from '../built-in-protocols.ts';
import {
  loadUserApplications,
  NO_APPLICATIONS,
  type UserApplications,
} from '../simulation/user-applications.ts';
import { resolveProtocol } from '../simulation/variant.ts';
import { BadScenarioError } from './errors.ts';
import { type Heading, headingsIn } from './headings.ts';

/** These take precedence over the directives of a script. */
export interface Overrides {
  /** A built-in name, or the path or URL of a module. */
  readonly protocol?: string | undefined;
  /** The path or URL of a module, or the applications themselves. */
  readonly application?: string | readonly Application[] | undefined;
}

export interface UserCode {
  /** Set if the protocol of the script is a variant. */
  readonly variant?: { readonly url: string; readonly of: ClusterProtocolName } | undefined;
  readonly user: UserApplications;
}

export const NO_USER_CODE: UserCode = { user: NO_APPLICATIONS };

/** @throws BadScenarioError if a module is missing, fails to load, or lacks the export. */
export async function loadUserCode(file: string, content: string, overrides: Overrides): Promise<UserCode> {
  const { named } = headingsIn(content);
  const load = async <Loaded>(key: keyof Overrides, loader: (url: string) => Promise<Loaded>) => {
    const given = overrides[key] as string | undefined;
    const heading = given === undefined ? named.get(key) : undefined;
    const isNamed = heading !== undefined && looksLikePath(heading.name);
    const path = isNamed ? moduleOf(file, key, heading) : given;
    if (path === undefined || CLUSTER_PROTOCOL_NAMES.some((name) => name === path)) return undefined;
    if (key === 'protocol' && !moduleExists(path)) return undefined;
    try {
      return await loader(moduleUrlOf(path));
    } catch (error) {
      throw isSynodError(error)
        ? new BadScenarioError(file, [{ line: heading?.line, what: error.message }])
        : error;
    }
  };
  const { protocol, variant } = (await load('protocol', resolveProtocol)) ?? {};
  const { application } = overrides;
  return {
    variant: variant === undefined ? undefined : { url: variant, of: protocol as ClusterProtocolName },
    user:
      typeof application === 'object'
        ? { applications: application, workloads: [] }
        : ((await load('application', loadUserApplications)) ?? NO_APPLICATIONS),
  };
}

/** Returns the path of the module that a directive names. */
export function moduleOf(file: string, key: string, { name, line }: Heading): string {
  const path = pathOf(name) ?? resolve(dirname(file), name.replaceAll('\\', '/'));
  if (moduleExists(path)) return path;
  const article = key === 'application' ? 'an' : 'a';
  throw new BadScenarioError(file, [
    { line, what: `${path} does not exist. The path of ${article} ${key} is relative to the script` },
  ]);
}
