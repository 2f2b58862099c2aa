/*
 * A transaction is undecided for only a few milliseconds, so random faults seldom meet it in that state. These injections
 * keep it there while a second thing goes wrong. They aim at the first node, which is always or usually the leader.
 */
import type { Injector } from '../../tools/simulation/faults/fault.ts';
import type { Strengths } from '../../tools/simulation/faults/index.ts';
import { pick } from '../../tools/simulation/pick.ts';
import type { System } from '../../tools/simulation/system.ts';
import { attempt } from './operator.ts';
import type { WatchedTransactions } from './watched-transactions.ts';

export function commitInjections(world: WatchedTransactions, faults: Strengths): System['injections'] {
  const { cut = 0, disconnect = 0 } = faults;
  return {
    cut: [[cut, async (injector) => splitVotes(world, injector)]],
    disconnect: [[4, async (injector) => stall(world, injector, disconnect)]],
  };
}

/** Lets one follower vote no while no vote reaches the leader, so that the followers must ask each other. */
function splitVotes(world: WatchedTransactions, { host, nodes, random }: Injector): void {
  const followers = nodes.slice(1);
  void world.violations.watch(attempt(world.cluster.voteNo(Number(pick(random, followers)))));
  for (const follower of followers) host.linkOneWay(follower, nodes[0]!, false);
}

/** Pauses a node, so that transactions wait. Meanwhile, clients lose their connections to the leader. */
function stall(world: WatchedTransactions, injector: Injector, msMax: number): void {
  const { host, nodes, random } = injector;
  const ms = ((1 + random.next()) * msMax) / 2;
  host.pause(injector.randomNode(), ms);
  host.clock.after((random.next() * ms) / 2, () => world.disconnect(nodes[0]!, ms, random));
}
