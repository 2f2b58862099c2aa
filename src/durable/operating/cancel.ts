import type { ActorClient } from '../client/actor-client.ts';
import { limitsOf } from '../client/call-limits.ts';
import type { Operation } from '../messages/operations.ts';
import { DELETE_OPTIONS, type DeleteOptions } from './remove.ts';

export async function cancelActor(
  client: ActorClient,
  operation: Operation<'cancel'>,
  options?: DeleteOptions,
): Promise<void> {
  const limits = limitsOf(options, DELETE_OPTIONS);
  if (options?.transaction !== undefined)
    return client.writeIn(options.transaction, [operation], limits.signal);
  const reply = await client.submit(operation, limits);
  if (reply?.kind !== 'ended') client.accepted(operation, reply);
}
