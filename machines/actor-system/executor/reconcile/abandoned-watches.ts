import { sendCommand } from '../../api/commands.ts';
import { type Outgoing, RemoteActor } from '../../api/remote-actor.ts';
import { WAITING_AT } from '../../api/responses.ts';
import type { SavedMachine } from '../../data/saved-machine.ts';
import type { ActorKey } from '../../messages/operations.ts';

/**
 * Removes the watches of the `fromRequest` and `fromOutput` invocations that were waiting before an actor was
 * reconciled, but no longer are. They were dropped without being started, so they could not do it themselves.
 */
export function releaseAbandonedWatches(
  key: ActorKey,
  before: unknown,
  after: unknown,
  outgoing: Outgoing,
): void {
  const remaining = new Map(waitingIn(after as SavedMachine));
  for (const [address, target] of waitingIn(before as SavedMachine)) {
    if (remaining.has(address)) continue;
    const by = new RemoteActor(...key, [address], outgoing);
    sendCommand(new RemoteActor(...target, [], outgoing), { type: 'synod.unwatch', by });
  }
}

function* waitingIn({ children = {} }: SavedMachine): Iterable<readonly [address: string, target: ActorKey]> {
  for (const { snapshot } of Object.values(children)) {
    const { [WAITING_AT]: address, target } = snapshot as { [WAITING_AT]?: string; target?: ActorKey };
    if (address !== undefined) yield [address, target!];
    yield* waitingIn(snapshot);
  }
}
