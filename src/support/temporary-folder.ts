import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Cancel } from '../../actors/core/world.ts';
import { diskErrorOf } from '../../actors/storage/disk/disk-errors.ts';
import { handleSignals } from './signals.ts';

/** A temporary folder that is removed on disposal, or on process exit if that comes first. */
export interface TemporaryFolder extends AsyncDisposable {
  readonly path: string;
  [Symbol.asyncDispose](): Promise<void>;
}

/** These signals terminate a process without emitting its 'exit' event. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const RETRIES = 5;

const paths = new Set<string>();
let stopHandling: Cancel | undefined;

/**
 * Creates a uniquely named folder inside `parent`, which defaults to the system's temporary folder.
 * @throws The error from {@link diskErrorOf} if the folder cannot be created.
 */
export async function temporaryFolder(parent = tmpdir()): Promise<TemporaryFolder> {
  if (paths.size === 0) listen();
  try {
    const path = mkdtempSync(join(parent, 'synod-'));
    paths.add(path);
    return {
      path,
      async [Symbol.asyncDispose]() {
        await rm(path, { recursive: true, force: true, maxRetries: RETRIES });
        paths.delete(path);
        if (paths.size === 0) stopListening();
      },
    };
  } catch (cause) {
    if (paths.size === 0) stopListening();
    throw diskErrorOf(parent, cause);
  }
}

function listen(): void {
  process.on('exit', removeAll);
  stopHandling = handleSignals({ signals: SIGNALS, ending: removeAll });
}

function stopListening(): void {
  process.off('exit', removeAll);
  stopHandling?.();
}

function removeAll(): void {
  for (const path of paths) {
    try {
      // Rename first, so that running threads cannot create new files in the folder while it is being
      // removed.
      const renamed = `${path}-removed`;
      renameSync(path, renamed);
      rmSync(renamed, { recursive: true, force: true, maxRetries: RETRIES });
    } catch {
      // Ignore the error, so that the other folders are removed and the process still exits.
    }
  }
}
