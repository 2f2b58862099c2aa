import { Option } from 'commander';
import { moduleExists, moduleUrlOf } from '../../actors/support/module-files.ts';
import { UsageError } from '../support/exit-status.ts';

/** Returns an `--application` option whose value is the URL of a user's module. */
export function applicationOption(description: string): Option {
  return new Option('--application <module>', description).argParser((text) => {
    if (moduleExists(text)) return moduleUrlOf(text);
    throw new UsageError(
      `--application: "${text}" does not exist. Give the path of the module that exports the application`,
    );
  });
}

export const WORKLOAD_HELP =
  'also run the application of this module, which exports a result of defineWorkload';
export const CALLS_HELP = 'module that exports your application, for the commands execute and query';
