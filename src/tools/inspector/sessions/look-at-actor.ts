import { nodeOf, roleOf } from '../../../../actors/core/address.ts';
import { inspectable } from '../../../../actors/core/inspection/inspection.ts';
import { type ActorSelection, viewsOf } from '../../../../actors/core/inspection/views.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import { ACTOR_ID } from '../../../durable/logic/addressing.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import type { LookAnswer } from '../messages.ts';

/**
 * Describes the user's actor at the selected address, even if it is evicted or has failed. Returns undefined if
 * the selection is not the address of such an actor.
 */
export async function lookAtActor(
  actors: Actors,
  selection: ActorSelection,
): Promise<LookAnswer | undefined> {
  const { address } = selection;
  if (address === undefined) return undefined;
  const [node, machine] = [nodeOf(address), roleOf(address)];
  const id = address.slice(`${node}/${machine}/`.length);
  if (!actors.machineNames.includes(machine) || !ACTOR_ID.accepts(id)) return undefined;
  try {
    const actor = await actors.reader.describe([machine, id]);
    const details = {
      status: actor.status,
      error: inspectable(actor.error),
      children: actor.invocations.map(({ path, value }) => ({ path, value })),
    };
    const views = viewsOf([{ address, snapshot: actor }], selection);
    return { [node]: views.map((view) => ({ ...view, ...details })) };
  } catch (error) {
    if (isSynodError(error) && error.code === 'SYNOD_NO_SUCH_ACTOR') return undefined;
    throw error;
  }
}
