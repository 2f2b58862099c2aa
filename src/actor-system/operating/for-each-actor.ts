/** Enough calls to share flushes, and few enough to leave room for the application's own calls. */
const IN_FLIGHT_MAX = 128;

/**
 * Calls `work` for each actor, several at a time. After the first error, starts no further work, waits for the
 * work in progress, and rejects with that error.
 */
export async function forEachActor<Actor>(
  actors: AsyncIterable<Actor> | Iterable<Actor>,
  work: (actor: Actor) => Promise<void>,
): Promise<void> {
  const inFlight = new Set<Promise<void>>();
  const errors: unknown[] = [];
  let noteRoom: (() => void) | undefined;
  try {
    for await (const actor of actors) {
      if (errors.length > 0) break;
      const call: Promise<void> = work(actor)
        .catch((error: unknown) => void errors.push(error))
        .finally(() => {
          inFlight.delete(call);
          noteRoom?.();
        });
      inFlight.add(call);
      if (inFlight.size >= IN_FLIGHT_MAX)
        await new Promise<void>((resolve) => {
          noteRoom = resolve;
        });
    }
  } finally {
    await Promise.all(inFlight);
  }
  if (errors.length > 0) throw errors[0];
}
