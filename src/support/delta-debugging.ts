/**
 * Minimizes a failing sequence by delta debugging (Zeller and Hildebrandt, 2002): tries to remove halves, then
 * quarters, down to single items. `tryRemove` returns a shorter sequence that still fails, or undefined.
 */
export async function minimize<Item>(
  items: readonly Item[],
  tryRemove: (items: readonly Item[], first: number, count: number) => Promise<readonly Item[] | undefined>,
): Promise<readonly Item[]> {
  let shortest = items;
  for (let size = Math.ceil(items.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let first = 0; first < shortest.length;) {
      const shorter = await tryRemove(shortest, first, size);
      if (shorter === undefined) first += size;
      else shortest = shorter;
    }
  }
  return shortest;
}
