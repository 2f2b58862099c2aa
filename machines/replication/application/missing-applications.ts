import { BadChunkError, MissingApplicationError } from '../errors.ts';
import type { Batch } from '../sessions/batch.ts';
import { decodeChunk } from '../sessions/command.ts';
import type { Application } from './application.ts';

/**
 * Keeps a node from replaying its log without an application that it has run. It would reject operations that it has
 * already acknowledged, and would then discard them with the log. An operation for an application that the node has not
 * run was rejected the first time too, so that one does not count.
 *
 * @param previousNames The names of the applications that the node ran last.
 * @param unstored The batches of the log whose effects the store lacks.
 * @throws MissingApplicationError
 */
export function checkNoneIsMissing(
  applications: readonly Application[],
  previousNames: readonly string[],
  unstored: readonly { readonly batch: Batch }[],
): void {
  const missing = previousNames.filter(
    (name) => !applications.some((application) => application.name === name),
  );
  if (missing.length === 0) return;
  for (const { batch } of unstored) {
    const needed = batch.flatMap(applicationsIn).find((name) => missing.includes(name));
    if (needed !== undefined) throw new MissingApplicationError(needed);
  }
}

function applicationsIn(bytes: Uint8Array): string[] {
  try {
    const chunk = decodeChunk(bytes);
    return chunk.kind === 'operations' ? chunk.operations.map(([application]) => application) : [];
  } catch (error) {
    if (error instanceof BadChunkError) return [];
    throw error;
  }
}
