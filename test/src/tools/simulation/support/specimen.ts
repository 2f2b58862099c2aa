import type { LoadApplication } from '../../../../../machines/replication/application/load-applications.ts';
import { userCodeOf } from '../../../../../src/durable/executor/module/machines-module.ts';
import { replicatedActors } from '../../../../../src/durable/programs/replicated.ts';
import { SPECIMENS } from '../../../durable/nodes/specimens/index.ts';

/** Loads the specimen named by `options` as a replicated actor application. */
export const application: LoadApplication = async (options) => {
  const reference = { name: 'specimen', module: import.meta.url };
  const code = userCodeOf({ specimen: SPECIMENS[options as string]!.machine });
  return Object.assign(replicatedActors({ ...reference, source: { ...reference, options }, settings: {} }), {
    code,
  });
};
