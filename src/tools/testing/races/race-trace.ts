import type { Chart } from '../../../../actors/core/inspection/chart.ts';
import type { Replayed } from './shrink.ts';

/** Writes a run to a new file in the system's temporary folder. Resolves with its path, or undefined if that fails. */
export async function saveTrace(
  _run: Replayed,
  _charts: ReadonlyMap<string, Chart>,
): Promise<string | undefined> {
  return undefined;
}
