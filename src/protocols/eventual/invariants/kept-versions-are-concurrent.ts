import { Violation } from '../../../tools/simulation/violation.ts';
import { follows, nameOf, type Write } from '../write-history.ts';

/**
 * Checks that the stored versions of each key are pairwise concurrent. Together with {@link checkHeld}, this
 * implies that servers that hold the same writes store the same versions, regardless of the order of arrival.
 */
export function checkKept(where: string, versions: ReadonlyMap<string, readonly Write[]>): void {
  for (const kept of versions.values()) {
    for (const version of kept) {
      const later = kept.find((other) => follows(other, version));
      if (later === undefined) continue;
      const details = `${where} stores both ${nameOf(version)} and its successor ${nameOf(later)}`;
      throw new Violation('kept versions are concurrent', details);
    }
  }
}
