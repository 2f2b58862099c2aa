import {
  callback,
  checkOption,
  checkOptions,
  flag,
  object,
  oneOf,
  optionsOf,
  required,
} from '../../../actors/support/options.ts';
import type { ActorKey } from '../../../machines/actor-system/messages/addresses.ts';
import type { Reply } from '../../../machines/actor-system/messages/client-messages.ts';
import type { Operation } from '../../../machines/actor-system/messages/operations.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { limitsOf, WAIT_RULES } from '../client/call-limits.ts';
import type { ActorReader } from './actor-reader.ts';
import { forEachActor } from './for-each-actor.ts';
import type { ActorFilter, RetryActorOptions, RetryAllOptions, RetryCounts } from './types.ts';

const OPTIONS = optionsOf<RetryActorOptions>({ ...WAIT_RULES, skip: flag });
const ALL_OPTIONS = optionsOf<RetryAllOptions>({ ...WAIT_RULES, skip: flag, onProgress: callback });

export async function retryActor(
  client: ActorClient,
  key: ActorKey,
  options?: RetryActorOptions,
): Promise<void> {
  checkOptions(OPTIONS, options);
  const { skip = false, ...wait } = options ?? {};
  const [machine, id] = key;
  const operation: Operation = { kind: 'retry', machine, id, isSkipping: skip };
  client.accepted(operation, await client.submit(operation, limitsOf(wait)));
}

export async function retryActors(
  client: ActorClient,
  reader: ActorReader,
  filter: ActorFilter,
  options?: RetryAllOptions,
): Promise<RetryCounts> {
  checkOption(required({ ...object, expected: 'a filter, or {} for all failed actors' }), filter, 'filter');
  checkOption(oneOf(['error']), filter.status, 'status');
  checkOptions(ALL_OPTIONS, options);
  const { skip = false, onProgress, ...wait } = options ?? {};
  const limits = limitsOf(wait);
  const counts = { retried: 0, failed: 0 };
  await forEachActor(reader.list({ ...filter, status: 'error' }, wait), async (actor) => {
    const operation: Operation = { kind: 'retry', machine: actor.machine, id: actor.id, isSkipping: skip };
    const reply: Reply = await client.submit(operation, limits);
    // Someone else has retried or stopped the actor since it was listed.
    if (reply?.kind === 'notFailed' || reply?.kind === 'restarting' || reply?.kind === 'noActor') return;
    const error = client.errorOf(operation, reply);
    counts[error === undefined ? 'retried' : 'failed'] += 1;
    onProgress?.({ ...counts }, actor, error);
  });
  return counts;
}
