import type { GroupOptions, ThreadOptions } from '../../cluster/start-on-threads.ts';
import type { ActorSystemProgramOptions } from '../programs/local.ts';
import type { SystemOptions } from '../system/base-actor-system.ts';

/** The validated options of `createActorSystem`, divided by who needs them. Every backend starts from these. */
export interface BackendOptions {
  /** For the shards and their executors. */
  readonly shards: Omit<ActorSystemProgramOptions, 'isDurable'> & { readonly threads: number | undefined };
  /** For the threads that host the shards. */
  readonly host: ThreadOptions & GroupOptions['events'];
  /** For the `ActorSystem`. */
  readonly system: SystemOptions;
}
