import { replicatedActors } from '../../../../../machines/actor-system/backends/replicated.ts';
import { userCodeOf } from '../../../../../machines/actor-system/executor/module/machines-module.ts';
import type { LoadApplication } from '../../../../../machines/replication/application/load-applications.ts';
import { SPECIMENS } from '../../../../machines/actor-system/specimens/index.ts';

/** Loads the specimen named by `options` as a replicated actor application. */
export const application: LoadApplication = async (options) => {
  const reference = { name: 'specimen', module: import.meta.url };
  const code = userCodeOf({ specimen: SPECIMENS[options as string]!.machine });
  return Object.assign(replicatedActors({ ...reference, source: { ...reference, options }, settings: {} }), {
    code,
  });
};
