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

/** Yields as many actors at a time as may have a call in flight. */
export async function* inBatches<Actor>(
  actors: AsyncIterable<Actor> | Iterable<Actor>,
): AsyncGenerator<Actor[]> {
  const batch: Actor[] = [];
  for await (const actor of actors) if (batch.push(actor) === IN_FLIGHT_MAX) yield batch.splice(0);
  yield batch;
}

/** Groups actors so that each follows those that `earlierOf` names. The members of a cycle come last. */
export function* levelsOf<Actor>(
  actors: readonly Actor[],
  nameOf: (actor: Actor) => string,
  earlierOf: (actor: Actor) => readonly string[],
): Generator<readonly Actor[]> {
  const later = new Map(actors.map((actor): [string, Actor[]] => [nameOf(actor), []]));
  const awaited = new Map(
    actors.map((actor) => [actor, new Set(earlierOf(actor).filter((name) => later.has(name)))]),
  );
  for (const [actor, names] of awaited) for (const name of names) later.get(name)!.push(actor);
  const isReady = (actor: Actor): boolean => awaited.get(actor)!.size === 0;
  const freedBy = (name: string): Actor[] =>
    later.get(name)!.filter((actor) => awaited.get(actor)!.delete(name) && isReady(actor));
  for (let level = actors.filter(isReady); level.length > 0; level = level.map(nameOf).flatMap(freedBy))
    yield level;
  yield actors.filter((actor) => !isReady(actor));
}
