import {
  callback,
  checkOption,
  checkOptions,
  object,
  oneOf,
  optionsOf,
  required,
} from '../../../actors/support/options.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { limitsOf, WAIT_RULES } from '../client/call-limits.ts';
import type { WaitOptions } from '../client/types.ts';
import type { Lineage } from '../messages/operations/cancel.ts';
import type { Operation } from '../messages/operations.ts';
import type { ActorFinder } from './actor-reader.ts';
import { forEachActor, levelsOf } from './for-each-actor.ts';
import type { ActorFilter, ActorSummary, CancelCounts, PauseAllOptions } from './types.ts';

type Kind = 'pause' | 'resume';
type Counts<Some> = Some extends Kind ? Readonly<Record<`${Some}d`, number>> : CancelCounts;

interface Callee {
  readonly actor: ActorSummary;
  readonly lineage: Lineage;
}

const COUNTS = { pause: 'paused', resume: 'resumed', cancel: 'cancelled' } as const;
const ALL_OPTIONS = optionsOf<PauseAllOptions<unknown>>({ ...WAIT_RULES, onProgress: callback });
const FILTER = required({ ...object, expected: 'a filter, or {} for all actors' });
const CONDITION = required({
  expected: 'a value, because an undefined condition would select all actors',
  accepts: (value) => value !== undefined,
});

export async function pauseOrResume(
  client: ActorClient,
  operation: Operation<Kind>,
  options?: WaitOptions,
): Promise<void> {
  client.accepted(operation, await client.submit(operation, limitsOf(options)));
}

/** Pauses, resumes or cancels the active actors that match a filter. */
export async function changeAll<Some extends keyof typeof COUNTS>(
  client: ActorClient,
  reader: ActorFinder,
  kind: Some,
  filter: ActorFilter,
  options?: PauseAllOptions<Counts<Some>>,
): Promise<Counts<Some>> {
  const isPaused = kind === 'cancel' ? filter?.isPaused : kind === 'resume';
  checkOption(FILTER, filter, 'filter');
  for (const [name, value] of Object.entries(filter)) checkOption(CONDITION, value, name);
  checkOption(oneOf(['active']), filter.status, 'status');
  checkOption(
    { expected: `${isPaused}, or no value`, accepts: (value) => value === isPaused },
    filter.isPaused,
    'isPaused',
  );
  checkOptions(ALL_OPTIONS, options);
  const { onProgress, ...wait } = options ?? {};
  let count = 0;
  let unhandled = 0;
  const counts = () => ({ [COUNTS[kind]]: count, ...(kind === 'cancel' && { unhandled }) }) as Counts<Some>;
  const active = { ...filter, status: 'active', ...(isPaused !== undefined && { isPaused }) } as const;
  const callees: Callee[] = [];
  const change = async (actor: ActorSummary, sparesCallee: boolean, wasCancelled = false): Promise<void> => {
    const operation = {
      kind,
      machine: actor.machine,
      id: actor.id,
      ...(sparesCallee && { sparesCallee }),
    } as Operation;
    const reply = await client.submit(operation, limitsOf(wait));
    if (reply?.kind === 'response') {
      callees.push({ actor, lineage: client.data.unpack(reply.data) as Lineage });
      return;
    }
    // The actor has ended since it was listed.
    if (reply?.kind === 'noActor' || reply?.kind === 'ended') return;
    if (reply?.kind === 'failed' && kind !== 'cancel') return;
    if (reply?.kind === 'unhandled' || reply?.kind === 'failed') unhandled += 1;
    else {
      client.accepted(operation, reply);
      if (wasCancelled) return;
      count += 1;
    }
    onProgress?.(counts(), kind === 'cancel' ? actor : { ...actor, isPaused: !isPaused });
  };
  await forEachActor(reader.select(active, wait), (actor) => change(actor, kind === 'cancel'));
  // A caller would fail if its callee were cancelled before it.
  for (const level of levelsOf(
    callees,
    ({ lineage: [own] }) => own,
    ({ lineage: [, owner] }) => (owner ? [owner] : []),
  ))
    await forEachActor(level, ({ actor, lineage: [, , wasCancelled] }) => change(actor, false, wasCancelled));
  return counts();
}
