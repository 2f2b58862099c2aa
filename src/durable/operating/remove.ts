import { optionsOf, type Rule } from '../../../actors/support/options.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { limitsOf, TRANSACTION_RULE, WAIT_RULES } from '../client/call-limits.ts';
import type { SendOptions, WaitOptions } from '../client/types.ts';
import type { Operation } from '../messages/operations.ts';

/** Options for `cancel`, `delete` and `erase`. */
export interface DeleteOptions extends WaitOptions, Pick<SendOptions, 'transaction'> {}

export const DELETE_OPTIONS: Rule = optionsOf<DeleteOptions>({
  ...WAIT_RULES,
  transaction: TRANSACTION_RULE,
});

export async function removeActor(
  client: ActorClient,
  operation: Operation<'stop' | 'erase'>,
  options?: DeleteOptions,
): Promise<void> {
  const limits = limitsOf(options, DELETE_OPTIONS);
  if (options?.transaction !== undefined)
    await client.writeIn(options.transaction, [operation], limits.signal);
  else client.accepted(operation, await client.submit(operation, limits));
}
