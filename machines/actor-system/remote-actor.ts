import type { EventObject } from 'xstate';
import type { ActorKey, ChildPath } from './operations.ts';

/** Delivers events to the actors of a system, or to their children. */
export interface Outgoing {
  sent(to: ActorKey, event: EventObject, path: ChildPath): void;
}

let current: Outgoing | undefined;

/** Calls `run`. References that it unpacks send their events through `outgoing`. */
export function withOutgoing<Result>(outgoing: Outgoing, run: () => Result): Result {
  const before = current;
  current = outgoing;
  try {
    return run();
  } finally {
    current = before;
  }
}

/**
 * A reference to another actor of the system, as machines see it. It can be part of events and contexts, and accepts events from
 * `sendTo(({ context }) => context.other, event)` or `send`.
 */
export class RemoteActor {
  readonly machine: string;
  readonly id: string;
  /** The ids that lead to a child of that actor; empty for the actor itself. */
  readonly path: readonly string[];
  readonly #outgoing: Outgoing | undefined;

  constructor(machine: string, id: string, path: readonly string[] = [], outgoing = current) {
    this.machine = machine;
    this.id = id;
    this.path = path;
    this.#outgoing = outgoing;
  }

  send(event: EventObject & { readonly [name: string]: unknown }): void {
    this.#outgoing?.sent([this.machine, this.id], event, this.path);
  }

  /** Called by XState. */
  _send(event: EventObject): void {
    this.send(event);
  }
}

/** The references that are in use, by address. */
const references = new WeakMap<Outgoing, Map<string, WeakRef<RemoteActor>>>();
const unused = new FinalizationRegistry<() => void>((forget) => forget());

/** Returns the same object for the same address, so that machines can compare references with `===` and keep them in sets. */
export function referenceTo(
  machine: string,
  id: string,
  path: readonly string[] = [],
  outgoing = current,
): RemoteActor {
  if (outgoing === undefined) return new RemoteActor(machine, id, path);
  const known = references.get(outgoing) ?? new Map<string, WeakRef<RemoteActor>>();
  references.set(outgoing, known);
  const address = JSON.stringify([machine, id, path]);
  const existing = known.get(address)?.deref();
  if (existing !== undefined) return existing;
  const reference = new RemoteActor(machine, id, path, outgoing);
  known.set(address, new WeakRef(reference));
  unused.register(reference, forgetter(known, address));
  return reference;
}

/** Separate from {@link referenceTo}, so that the closure cannot keep the reference alive. */
function forgetter(known: Map<string, WeakRef<RemoteActor>>, address: string): () => void {
  return () => {
    if (known.get(address)?.deref() === undefined) known.delete(address);
  };
}
