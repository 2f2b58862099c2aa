import type { MessageTypes } from '../../../actors/core/node.ts';
import type { Random } from '../../../actors/core/world.ts';
import type { Traffic } from '../../../actors/hosts/simulated/traffic.ts';
import { pick } from './pick.ts';

/** Selects the message types at which faults are aimed. */
export interface TargetedTypes {
  /** Returns a type that nodes send to each other, or undefined, which matches any message. */
  ofNodes(random: Random): string | undefined;
  /** Returns a type that clients send, or undefined, which matches any message. */
  ofClients(random: Random): string | undefined;
  /** Returns the types after which a node may crash. */
  beforeCrash(random: Random): MessageTypes;
}

/** Aims faults at the types that a protocol lists. */
export function listedTypes(types: readonly string[]): TargetedTypes {
  return {
    ofNodes: (random) => pick(random, types),
    ofClients: (random) => pick(random, [undefined]),
    beforeCrash: () => types,
  };
}

/** Aims faults at the types that have been sent so far. A rare type is as likely a target as a heartbeat. */
export function observedTypes({ fromNodes, fromClients }: Traffic): TargetedTypes {
  return {
    ofNodes: (random) => pick(random, [...fromNodes.keys(), undefined]),
    ofClients: (random) => pick(random, [...fromClients.keys(), undefined]),
    // Excludes the frequent types, instead of listing the rare ones, so that the first message of a recovery counts too.
    beforeCrash: (random) => {
      const countMax = pick(random, [...fromNodes.values(), 0]);
      const frequent = [...fromNodes.keys()].filter((type) => fromNodes.get(type)! > countMax);
      return { includes: (type) => !frequent.includes(type) };
    },
  };
}

/** Matches one type only: the first that a node sends from now on for rank 0, the second for rank 1, and so on. */
export function typeOfRank(rank: number): MessageTypes {
  const seen: string[] = [];
  return {
    includes(type) {
      if (!seen.includes(type)) seen.push(type);
      return seen[rank] === type;
    },
  };
}
