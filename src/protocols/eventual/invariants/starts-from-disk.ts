import type { WriteSet } from '../../../../machines/eventual/versions/write-set.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { nameOf, type Write } from '../write-history.ts';

const NAME = 'a server starts from its disk';

/** The writes that a server holds, and its versions by key. */
export interface ServerContent {
  readonly held: WriteSet;
  readonly versions: ReadonlyMap<string, readonly Write[]>;
}

/** Checks that a server starts with exactly the writes and versions that are on its disks. */
export function checkStart(node: string, started: ServerContent, onDisk: ServerContent): void {
  const lacking = onDisk.held.minus(started.held);
  const extra = started.held.minus(onDisk.held);
  if (!lacking.isEmpty || !extra.isEmpty) {
    const details = `missing ${JSON.stringify(lacking.ranges)}, extra ${JSON.stringify(extra.ranges)}`;
    throw new Violation(NAME, `${node} started with writes that differ from its disks: ${details}`);
  }
  for (const key of new Set([...started.versions.keys(), ...onDisk.versions.keys()])) {
    const kept = namesOf(started.versions.get(key));
    const expected = namesOf(onDisk.versions.get(key));
    if (kept !== expected)
      throw new Violation(
        NAME,
        `${node} started with ${kept || 'nothing'}, but its disks have ${expected || 'nothing'}`,
      );
  }
}

function namesOf(versions: readonly Write[] = []): string {
  return versions.map(nameOf).sort().join(', ');
}
