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
/** A node that is neither distant nor overloaded responds within this time. */
const PROMPT_MS = 250;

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

  /**
   * Returns the reports of the nodes that respond.
   * @param suffice Returns whether the caller can do without the nodes that are slower than {@link PROMPT_MS}.
   */
  async observe(
    nodes: readonly string[],
    suffice?: (reports: readonly NodeReport[]) => boolean,
  ): Promise<NodeReport[]> {
    const responses: (NodeReport | undefined)[] = [];
    const reports = () => responses.filter((report) => report !== undefined);
    const enough = Promise.withResolvers<void>();
    let isLate = false;
    const check = (): void => {
      if (isLate && suffice?.(reports())) enough.resolve();
    };
    const noteLate = (): void => {
      isLate = true;
      check();
    };
    const cancel = suffice && this.#gateway.clock.after(PROMPT_MS, noteLate);
    const asked = nodes.map(async (node, index) => {
      responses[index] = await this.#ask(node);
      check();
    });
    await Promise.race([Promise.all(asked), enough.promise]);
    cancel?.();
    return reports();
  }

  async #ask(node: string): Promise<NodeReport | undefined> {
    const [replica, leader] = await Promise.all([
      this.#requests.status(node, 'replicaStatus'),
      this.#requests.status(node, 'leaderStatus', this.#leaderRole),
    ]);
    return replica && leader && { node, replica, leader };
  }

  /** Sends a message to a node's leader role. Delivery is not guaranteed. */
  sendToLeaderRole(node: string, message: Message): void {
    this.#gateway.send(NAME, node, message, this.#leaderRole);
  }
}
