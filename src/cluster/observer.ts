import type { Message } from '../../actors/core/address.ts';
import type { LeaderStatus, ReplicaStatus } from '../../machines/replication/sessions/client-messages.ts';
import type { Gateway } from '../client/gateway.ts';
import { Requests } from '../client/requests.ts';

/** The state that a node reports. */
export interface NodeReport {
  readonly node: string;
  readonly replica: ReplicaStatus;
  readonly leader: LeaderStatus;
}

const NAME = 'observer';

/** Asks nodes for their state. */
export class Observer {
  readonly #gateway: Gateway;
  readonly #leaderRole: string;
  readonly #requests: Requests<ReplicaStatus | LeaderStatus>;

  constructor(gateway: Gateway, leaderRole: string) {
    this.#gateway = gateway;
    this.#leaderRole = leaderRole;
    this.#requests = new Requests(gateway, NAME);
    gateway.join(NAME, this.#requests);
  }

  /** Returns the reports of the nodes that respond. */
  async observe(nodes: readonly string[]): Promise<NodeReport[]> {
    const reports = await Promise.all(
      nodes.map(async (node) => {
        const [replica, leader] = await Promise.all([
          this.#requests.status(node, 'replicaStatus'),
          this.#requests.status(node, 'leaderStatus', this.#leaderRole),
        ]);
        return replica && leader && { node, replica, leader };
      }),
    );
    return reports.filter((report) => report !== undefined);
  }

  /** Sends a message to a node's leader role. Delivery is not guaranteed. */
  sendToLeaderRole(node: string, message: Message): void {
    this.#gateway.send(NAME, node, message, this.#leaderRole);
  }
}
