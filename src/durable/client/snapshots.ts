import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { createActor } from '../../../actors/xstate/library.ts';
import { redirectSends } from '../../../actors/xstate/overrides.ts';
import type { SavedMachine } from '../data/saved-machine.ts';
import { Addresses } from '../executor/instance/addresses.ts';
import { completeActors, restorable } from '../executor/instance/restore.ts';
import { rejectGuardsInCan } from '../executor/module/provided-guards.ts';
import type { Outgoing } from '../logic/remote-actor.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { idOf } from '../messages/addresses.ts';
import { fromTemplate, keepTemplate } from './snapshot-templates.ts';
import { completeStandIn, type Machines, withStandIns } from './stand-ins.ts';

/** A placeholder snapshot for an actor whose state is unknown. It matches no state and accepts no event. */
export const UNKNOWN_SNAPSHOT = {
  status: 'active',
  output: undefined,
  error: undefined,
  value: {},
  context: {},
  children: {},
  tags: new Set(),
  matches: () => false,
  hasTag: () => false,
  can: () => false,
  getMeta: () => ({}),
  toJSON: () => ({ status: 'active' }),
};

/**
 * Converts a saved machine into an XState snapshot that supports `matches`, `can` and `hasTag`. References in
 * the snapshot to the actor and its children expose their saved states, and send events through `outgoing`.
 * The logic of unnamed children is looked up in `machines`.
 *
 * @param hasReferences False if `saved` is known to contain no reference, which saves a search of the context.
 */
export function reviveSnapshot(
  machine: AnyStateMachine,
  key: ActorKey,
  saved: SavedMachine,
  outgoing: Outgoing,
  machines: Machines,
  hasReferences = true,
): AnyMachineSnapshot {
  const known = hasReferences ? undefined : fromTemplate(machine, saved);
  if (known !== undefined) return withGuardsRejected(known, saved);
  const revivable = withStandIns(machine, saved, machines);
  const actor = createActor(revivable.logic, {
    id: idOf(key),
    snapshot: restorable(revivable.saved),
  } as never);
  const addresses = new Addresses(key, outgoing);
  addresses.root = actor;
  const family = completeActors(addresses, saved, hasReferences);
  const root: AnyMachineSnapshot = actor.getSnapshot();
  keepTemplate(machine, saved, root);
  for (const { actor: member, entry } of family) {
    const part = entry.snapshot;
    const path = addresses.pathOf(member);
    redirectSends(member, (event) => outgoing.sent(key, event, path));
    completeStandIn(withGuardsRejected(member.getSnapshot(), part), part);
  }
  return root;
}

function withGuardsRejected(snapshot: AnyMachineSnapshot, saved: SavedMachine): AnyMachineSnapshot {
  if (saved.providedGuards !== undefined && 'can' in snapshot)
    rejectGuardsInCan(snapshot, saved.providedGuards);
  return snapshot;
}
