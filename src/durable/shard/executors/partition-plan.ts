export interface Move<Executor> {
  readonly partition: number;
  readonly executor: Executor;
}

/** The moves that spread partitions evenly. */
export interface Plan<Executor> {
  readonly assignments: readonly Move<Executor>[];
  readonly releases: readonly Move<Executor>[];
}

/**
 * Plans the fewest moves after which the executors differ by at most one partition. A released partition is
 * assigned by a later plan.
 *
 * @param owners For each partition, its executor, or `free`, or `releasing`.
 * @param executors The executors that may run partitions. If not all can have as many, earlier ones get more.
 * @param preferred Returns the executor that should get a free partition if it has room.
 */
export function planMoves<Executor extends object>(
  owners: readonly (Executor | 'free' | 'releasing')[],
  executors: readonly Executor[],
  preferred: (partition: number) => Executor | undefined,
): Plan<Executor> {
  const counts = new Map(executors.map((executor) => [executor, 0]));
  for (const owner of owners)
    if (typeof owner === 'object' && counts.has(owner)) counts.set(owner, counts.get(owner)! + 1);
  const share = Math.floor(owners.length / executors.length);
  const room = new Map(
    executors
      .toSorted((a, b) => counts.get(b)! - counts.get(a)!)
      .map((executor, rank) => [executor, share + Number(rank < owners.length % executors.length)]),
  );
  const take = (executor: Executor | undefined): executor is Executor => {
    if (executor === undefined || !room.get(executor)) return false;
    room.set(executor, room.get(executor)! - 1);
    return true;
  };

  const releases: Move<Executor>[] = [];
  const free: number[] = [];
  for (const [partition, owner] of owners.entries()) {
    if (owner === 'free') free.push(partition);
    else if (owner !== 'releasing' && !take(owner)) releases.push({ partition, executor: owner });
  }
  const assignments: Move<Executor>[] = [];
  const assign = (partition: number, executor: Executor | undefined): boolean =>
    take(executor) && assignments.push({ partition, executor }) > 0;
  for (const partition of free.filter((partition) => !assign(partition, preferred(partition))))
    executors.some((executor) => assign(partition, executor));
  return { assignments, releases };
}
