import { seededRandom } from '../../../actors/core/world.ts';
import { MarkedJournal } from '../../../actors/network/identity/marked-journal.ts';
import { OPEN_POLICY } from '../../../actors/network/identity/member-list.ts';
import { memberFileIn } from '../../../actors/network/identity/member-record.ts';
import {
  type NetworkSettings,
  NodeNetwork,
  type NodeNetworkHandlers,
} from '../../../actors/network/node-network.ts';
import { openTransport } from '../../../actors/network/transports/open-transport.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';

export interface StationOptions extends Omit<NetworkSettings, 'policy' | 'joins'> {
  /** The id of the node's data folder. */
  readonly folder: string;
  readonly nodeFolder: string;
  readonly removed?: () => readonly string[];
}

/**
 * Returns the network of a node without a program, which serves as soon as it is admitted. Failures go to
 * `warn`.
 */
export function stationNetwork(
  name: string,
  { nodeFolder, removed = () => [], ...settings }: StationOptions,
  handlers: Pick<NodeNetworkHandlers, 'receive' | 'down' | 'warn'>,
): NodeNetwork {
  const world = { clock: realClock, random: seededRandom(1) };
  const journal = new MarkedJournal(new MemoryJournal(), realClock, false);
  const own = { name, policy: OPEN_POLICY, joins: false, journal, memory: 'new', damage: undefined } as const;
  const transport = openTransport(settings.transport, world, handlers.warn);
  const members = () => ({ members: Object.keys(settings.addresses), removed: removed() });
  const network: NodeNetwork = new NodeNetwork(
    { ...settings, ...own, store: memberFileIn(nodeFolder), transport },
    world,
    {
      ...handlers,
      admitted: () => network.serve({ members }, () => {}),
      failed: handlers.warn,
    },
  );
  return network;
}
