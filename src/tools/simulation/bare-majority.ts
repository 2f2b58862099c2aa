/*
 * A cluster that heals completely hides the nodes that cannot do their part, because the others make up for them. So
 * clients must also be served by a majority that has no node to spare.
 */
import type { FaultInjector } from './fault-injector.ts';
import type { Majorities } from './system.ts';

/** Waits for a promise, for at most the recovery time limit of the protocol. */
export type InTime = <Result>(promise: Promise<Result>, goal: string) => Promise<Result>;

/** Heals only a random bare majority, in the state that the faults have left, and requires it to serve a client. */
export async function checkBareMajority(
  majorities: Majorities,
  injector: FaultInjector,
  inTime: InTime,
): Promise<void> {
  let majority: readonly string[] = [];
  await injector.perform('majority', async () => {
    majority = bareMajorityOf(majorities, injector.shuffled(injector.nodes));
  });
  await serveWith(majority, majorities, injector, inTime);
}

/** Requires service from several bare majorities of a recovered cluster, which together include every node. */
export async function checkEveryNodeCounts(
  majorities: Majorities,
  injector: FaultInjector,
  inTime: InTime,
): Promise<void> {
  const counted = new Set<string>();
  for (const node of injector.nodes) {
    if (counted.has(node)) continue;
    const uncounted = injector.nodes.filter((other) => !counted.has(other));
    const majority = bareMajorityOf(majorities, [...counted, ...uncounted.reverse()]);
    for (const member of majority) counted.add(member);
    await serveWith(majority, majorities, injector, inTime);
  }
  injector.healNetwork();
}

/** Leaves out as many nodes as possible, beginning with the first. Returns all nodes if none can be left out. */
export function bareMajorityOf(
  majorities: Pick<Majorities, 'suffice'>,
  nodes: readonly string[],
): readonly string[] {
  let majority = nodes;
  for (const node of nodes) {
    const others = majority.filter((other) => other !== node);
    if (majorities.suffice(others)) majority = others;
  }
  return majority;
}

async function serveWith(
  majority: readonly string[],
  majorities: Majorities,
  injector: FaultInjector,
  inTime: InTime,
): Promise<void> {
  if (majority.length === injector.nodes.length) return;
  await injector.healOnly(majority);
  await inTime(
    majorities.serve(majority),
    `the nodes ${majority.toSorted().join(', ')} to serve a client by themselves`,
  );
}
