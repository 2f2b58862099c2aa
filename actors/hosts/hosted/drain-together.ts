import type { HostedNode } from './hosted-node.ts';

/** The callers of a program that has stopped wait for its next host, so none stops before all are ready. */
export function drainTogether(nodes: readonly HostedNode[], done: () => void): void {
  const unready = new Set(nodes);
  const stops: (() => void)[] = [];
  const drains = nodes.map((hosted) => (end: () => void): void => {
    const ready = (stop?: () => void): void => {
      if (stop !== undefined) stops.push(stop);
      unready.delete(hosted);
      if (unready.size === 0) for (const run of stops.splice(0)) run();
    };
    hosted.drain(() => {
      // The run may have ended before it was ready.
      ready();
      end();
    }, ready);
  });
  afterAll(drains, done);
}

/**
 * Starts the steps, and calls `done` when all have called `end`, which they may do repeatedly. Promises
 * would not do, because the simulator does not run their jobs between the turns of a node.
 */
export function afterAll(steps: readonly ((end: () => void) => void)[], done: () => void): void {
  const pending = new Set(steps);
  if (pending.size === 0) done();
  for (const step of steps) step(() => pending.delete(step) && pending.size === 0 && done());
}
