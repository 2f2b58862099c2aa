import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import { type ActorKey, idOf, machineOf } from '../../messages/addresses.ts';
import type { Refusal } from '../../messages/executor-messages.ts';

/**
 * After this many actors of a machine have ended their thread, the fault probably lies in the code and not in
 * their data, so no further actor is adapted. If as many follow nevertheless, a codec is at fault, and no further
 * snapshot is decoded.
 */
const CULPRITS_MAX = 3;

interface Actor {
  readonly key: ActorKey;
  readonly record: { readonly incarnation: string } | undefined;
}

/**
 * Remembers the actors that hung or crashed their thread while they were adapted to changed code, and keeps that
 * code from running again. Nothing is stored, so the next deploy gets a new chance.
 */
export class LoadHazards {
  /** For each machine, how each culprit ended its thread, by id and incarnation. */
  readonly #culprits = new Map<string, Map<string, WorkerEnd['reason']>>();

  add(actor: Actor, reason: WorkerEnd['reason']): void {
    const [machine] = actor.key;
    this.#culprits.set(machine, (this.#culprits.get(machine) ?? new Map()).set(identityOf(actor), reason));
  }

  /** Returns what the executor must leave out when it loads an actor, if anything. */
  refusalFor(actor: Actor): Refusal | undefined {
    const culprits = this.#culprits.get(machineOf(actor.key));
    if (culprits === undefined) return undefined;
    const reason = culprits.get(identityOf(actor));
    if (reason !== undefined) return { of: 'decoding', reason, isCulprit: true };
    if (culprits.size < CULPRITS_MAX) return undefined;
    const of = culprits.size < 2 * CULPRITS_MAX ? 'adapting' : 'decoding';
    return { of, reason: [...culprits.values()].at(-1)!, isCulprit: false };
  }
}

function identityOf({ key, record }: Actor): string {
  return `${idOf(key)}@${record!.incarnation}`;
}
