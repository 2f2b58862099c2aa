import { type Clock, pause } from '../../actors/core/world.ts';
import type { Application } from '../../machines/replication/application/application.ts';
import { IN_FORCE } from '../../machines/replication/application/known-applications.ts';
import type { Version } from '../../machines/replication/versions/application-versions.ts';
import { TimeoutError } from '../errors.ts';

const POLL_MS = 100;

/** Stands for an application in a query. The query is an application's name, and the replica responds with its version in force. */
export const VERSION_IN_FORCE = { name: IN_FORCE } as Application<never, never, string, Version>;

/** @param ask Queries the version in force, and rejects after the given time. */
export async function waitForVersion(
  { name, version }: Pick<Application, 'name' | 'version'>,
  ask: (timeoutMs: number) => Promise<Version>,
  clock: Clock,
  timeoutMs: number,
): Promise<void> {
  const deadlineMs = clock.now() + timeoutMs;
  for (let inForce = await ask(timeoutMs); inForce !== (version ?? null);) {
    await pause(clock, POLL_MS);
    const remainingMs = deadlineMs - clock.now();
    if (remainingMs < POLL_MS)
      throw new TimeoutError(
        `waiting for version ${version ?? 'none'} of application "${name}"`,
        timeoutMs,
        `version ${inForce ?? 'none'} is in force. Finish the deploy on all members, or increase timeoutMs`,
      );
    inForce = await ask(remainingMs);
  }
}
