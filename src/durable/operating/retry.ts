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
import type { ActorClient } from '../client/actor-client.ts';
import { limitsOf, WAIT_RULES } from '../client/call-limits.ts';
import type { WaitOptions } from '../client/types.ts';
import { type ActorKey, keyOf, namesOf, uniqueName } from '../messages/addresses.ts';
import type { Reply } from '../messages/client-messages.ts';
import type { Operation } from '../messages/operations.ts';
import type { ActorFinder } from './actor-reader.ts';
import { CallerCheck } from './caller-check.ts';
import { forEachActor, levelsOf } from './for-each-actor.ts';
import type { ActorFilter, ActorSummary, RetryActorOptions, RetryAllOptions, RetryCounts } from './types.ts';

interface Caller {
  readonly actor: ActorSummary;
  readonly callees: readonly ActorKey[];
  readonly awaited?: readonly ActorKey[];
}

const OPTIONS = optionsOf<RetryActorOptions>({ ...WAIT_RULES, skip: flag });
const ALL_OPTIONS = optionsOf<RetryAllOptions>({ ...WAIT_RULES, skip: flag, onProgress: callback });

export async function retryActor(
  client: ActorClient,
  reader: ActorFinder,
  key: ActorKey,
  options?: RetryActorOptions,
): Promise<void> {
  checkOptions(OPTIONS, options);
  const { skip = false, ...wait } = options ?? {};
  const operation: Operation = { kind: 'retry', ...namesOf(key), isSkipping: skip };
  client.accepted(operation, await submitRetry(client, reader, operation, wait));
}

/** Submits the retry of one actor, with the present state of its callees. */
export async function submitRetry(
  client: ActorClient,
  reader: ActorFinder,
  operation: Operation<'retry'>,
  wait: WaitOptions,
): Promise<Reply> {
  const limits = limitsOf(wait);
  const reply = await client.submit({ ...operation, listsCallees: true }, limits);
  if (reply?.kind !== 'response') return reply;
  const checked = await checkCallees(reader, client.data.unpack(reply.data) as ActorKey[], wait);
  return client.submit({ ...operation, ...checked }, limits);
}

export async function retryActors(
  client: ActorClient,
  reader: ActorFinder,
  filter: ActorFilter,
  options?: RetryAllOptions,
): Promise<RetryCounts> {
  checkOption(required({ ...object, expected: 'a filter, or {} for all failed actors' }), filter, 'filter');
  checkOption(oneOf(['error']), filter.status, 'status');
  checkOptions(ALL_OPTIONS, options);
  const { skip = false, onProgress, ...wait } = options ?? {};
  const limits = limitsOf(wait);
  const counts: { retried: number; failed: number; handled?: number } = { retried: 0, failed: 0 };
  const callers: Caller[] = [];
  const retry = async (actor: ActorSummary, callees?: readonly ActorKey[]): Promise<void> => {
    const check = callees ? await checkCallees(reader, callees, wait) : { listsCallees: true as const };
    const operation: Operation = {
      kind: 'retry',
      machine: actor.machine,
      id: actor.id,
      isSkipping: skip,
      ...check,
    };
    const reply = await client.submit(operation, limits);
    // The actor may have failed again, with callees, since it was checked.
    if (reply?.kind === 'response') {
      callers.push({ actor, callees: client.data.unpack(reply.data) as ActorKey[] });
      return;
    }
    // Someone else has retried or stopped the actor since it was listed.
    if (reply?.kind === 'notFailed' || reply?.kind === 'restarting' || reply?.kind === 'noActor') return;
    const error = client.errorOf(operation, reply);
    counts[error === undefined ? 'retried' : 'failed'] += 1;
    onProgress?.({ ...counts }, actor, error);
  };
  const callerCheck = new CallerCheck(reader, client.data, wait, skip);
  await forEachActor(reader.select({ ...filter, status: 'error' }, wait), async (actor) => {
    const { handled, callees, awaited } = await callerCheck.check(keyOf(actor));
    if (handled !== undefined) {
      counts.handled = (counts.handled ?? 0) + 1;
      onProgress?.({ ...counts }, actor, handled);
    } else if (callees.length > 0 || awaited.length > 0) {
      callers.push({ actor, callees, awaited });
    } else {
      await retry(actor);
    }
  });
  // A caller would fail again if it were retried before its callee.
  const levels = levelsOf(
    callers,
    ({ actor }) => uniqueName(keyOf(actor)),
    ({ callees, awaited = [] }) => [...callees, ...awaited].map(uniqueName),
  );
  for (const level of levels) await forEachActor(level, ({ actor, callees }) => retry(actor, callees));
  return counts;
}

async function checkCallees(
  reader: ActorFinder,
  keys: readonly ActorKey[],
  wait: WaitOptions,
): Promise<Record<'goneCallees' | 'repairedCallees', string[]>> {
  const goneCallees: string[] = [];
  const repairedCallees: string[] = [];
  await forEachActor(keys, async (key) => {
    const found = await reader.find(key, wait, true);
    if (found?.summary.status !== 'error')
      (found === null ? goneCallees : repairedCallees).push(uniqueName(key));
  });
  return { goneCallees, repairedCallees };
}
