import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { freshId } from '../../platform/real-time.ts';
import { diskErrorOf } from '../../storage/disk/disk-errors.ts';
import { writeCheckedJson } from '../../storage/folder/checked-json.ts';

/*
 * A copy has the content of a file, but not its identity in the file system. Each start therefore replaces a marker file
 * with a new one, and derives its id from that identity. A disk snapshot preserves the identity too, so only the
 * peers can detect its rollback (runs.ts).
 */

const MARKER = 'start.json';

/** The marker of one node. */
export interface StartMarker {
  /** The id of the marker before this start. */
  readonly previous: string | undefined;
  /** Replaces the marker, and returns the new id after it is on disk. */
  replace(): string;
}

/**
 * Reads the marker in a node's folder.
 * @param nodeFolder Undefined if the node keeps its journal in memory.
 * @throws an error from {@link diskErrorOf}.
 */
export function startMarkerIn(nodeFolder: string | undefined): StartMarker {
  if (nodeFolder === undefined) return { previous: undefined, replace: freshId };
  return {
    previous: lastStartIn(nodeFolder),
    replace() {
      writeCheckedJson(join(nodeFolder, MARKER), { start: freshId() });
      // If the marker is already gone, no later start can match this one.
      return lastStartIn(nodeFolder) ?? freshId();
    },
  };
}

/**
 * Returns the id of the marker in a node's folder, or undefined if there is none. A damaged marker only has another id.
 * @throws an error from {@link diskErrorOf}.
 */
export function lastStartIn(nodeFolder: string): string | undefined {
  const path = join(nodeFolder, MARKER);
  try {
    const stats = statSync(path, { bigint: true, throwIfNoEntry: false });
    if (stats === undefined) return undefined;
    // A copy can get the inode number of the deleted original, and `cp -p` preserves the modification time. No tool can set
    // the change time, but `chown` updates it, so it is used only if the file system has no birth time.
    const createdNs = stats.birthtimeNs > 0n ? stats.birthtimeNs : stats.ctimeNs;
    const identity = `${stats.ino} ${createdNs} ${stats.mtimeNs} `;
    return createHash('sha256').update(identity).update(readFileSync(path)).digest('hex').slice(0, 32);
  } catch (cause) {
    throw diskErrorOf(path, cause);
  }
}
