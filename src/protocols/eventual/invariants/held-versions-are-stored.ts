import type { Origin } from '../../../../machines/eventual/versions/origin.ts';
import type { WriteSet } from '../../../../machines/eventual/versions/write-set.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { follows, nameOf, type Write } from '../write-history.ts';

/**
 * Checks that a server's values follow from the writes that it holds. For each held put, the server stores that version
 * or a successor, or holds a delete that supersedes it. And it stores no put that a held write supersedes. The
 * removal of a tombstone is not journaled, so a superseded tombstone may return with a restart.
 *
 * @param writes All writes, with those of each origin in their order.
 */
export function checkHeld(
  where: string,
  writes: Iterable<Write>,
  held: WriteSet,
  versions: ReadonlyMap<string, readonly Write[]>,
): void {
  // A write supersedes the earlier ones of its origin, and all that they supersede.
  const latest = new Map<string, Map<Origin, Write>>();
  for (const write of writes) {
    if (!held.has(write.origin, write.counter)) continue;
    latest.set(write.key, (latest.get(write.key) ?? new Map()).set(write.origin, write));
  }
  for (const [key, byOrigin] of latest) {
    const kept = versions.get(key) ?? [];
    const successors = [...kept, ...[...byOrigin.values()].filter(({ isTombstone }) => isTombstone)];
    for (const write of byOrigin.values()) {
      const superseded = kept.find((version) => !version.isTombstone && follows(write, version));
      if (superseded !== undefined) {
        const details = `${where} holds ${nameOf(write)}, but still stores ${nameOf(superseded)}`;
        throw new Violation('superseded versions are removed', details);
      }
      if (successors.some((other) => other === write || follows(other, write))) continue;
      const others = kept.length === 0 ? 'no version of that key' : `only ${kept.map(nameOf)}`;
      throw new Violation(
        'held versions are stored',
        `${where} holds ${nameOf(write)}, but stores ${others}`,
      );
    }
  }
}
