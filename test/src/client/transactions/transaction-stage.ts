import type { Envelope, Message } from '../../../../actors/core/address.ts';
import type { Host } from '../../../../actors/core/host.ts';
import { seededRandom } from '../../../../actors/core/world.ts';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import type {
  Commit,
  Open,
  Opened,
  Outcome,
  Outcomes,
  Read,
  Values,
} from '../../../../machines/two-phase-commit/client-messages.ts';
import { decodeTransaction } from '../../../../machines/two-phase-commit/transaction-bytes.ts';
import type { ClientOptions } from '../../../../src/client/client-options.ts';
import { Gateway } from '../../../../src/client/gateway.ts';
import { TransactionClient } from '../../../../src/client/transactions/transaction-client.ts';

/** A message that the client sent to a node. */
export interface Sent {
  readonly node: string;
  readonly to: string;
  readonly message: Message;
}

const NODES = ['0', '1', '2', '3'];

/**
 * A test harness for a transaction client, with virtual time. The test plays the cluster: node 0 is the
 * leader unless `leaders` says otherwise, and nodes 1 to 3 are followers.
 */
export class TransactionStage {
  readonly client: TransactionClient;
  readonly #clock = new VirtualClock();
  readonly #gateway: Gateway;
  readonly #exited = new Set<string>();
  #sent: Sent[] = [];

  constructor(
    options: ClientOptions & { readonly seed?: number; readonly leaders?: readonly string[] } = {},
  ) {
    const { seed = 1, leaders = ['0'], ...clientOptions } = options;
    const host = {
      nodes: NODES,
      clock: this.#clock,
      random: seededRandom(seed),
      send: (node: string, envelopes: readonly Envelope[]) => {
        for (const { to, message } of envelopes) this.#sent.push({ node, to, message });
      },
    };
    // The gateway uses only these members of its host.
    this.#gateway = new Gateway(host as unknown as Host, 'participant');
    for (const node of NODES) this.#gateway.nodeStarted(node);
    this.client = new TransactionClient('client', this.#gateway, {
      ...clientOptions,
      leaders,
      hasExited: (node) => this.#exited.has(node),
      followers: () => NODES.slice(1).filter((node) => this.#gateway.isUp(node)),
      closed: () => {},
    });
  }

  get nowMs(): number {
    return this.#clock.now();
  }

  /** Advances virtual time by `ms`, running timers and promise callbacks along the way. */
  async pass(ms = 0): Promise<void> {
    const untilMs = this.#clock.now() + ms;
    await nextTick();
    for (let { nextMs } = this.#clock; nextMs !== undefined && nextMs <= untilMs; { nextMs } = this.#clock) {
      this.#clock.step();
      await nextTick();
    }
    this.#clock.skipTo(untilMs);
  }

  /** Returns the messages sent since the last call, optionally filtered by type. */
  sent<Type extends Message['type']>(type?: Type): Sent[] {
    const sent = this.#sent;
    this.#sent = [];
    return type === undefined ? sent : sent.filter(({ message }) => message.type === type);
  }

  /** Returns the commit messages sent since the last call. */
  commits(): Commit[] {
    return this.sent('commit').map(({ message }) => message as Commit);
  }

  /** Returns the read messages sent since the last call, with their destinations. */
  reads(): { readonly node: string; readonly read: Read }[] {
    return this.sent('read').map(({ node, message }) => ({ node, read: message as Read }));
  }

  receive(node: string, message: Message): void {
    this.#gateway.receive([{ to: 'clients/client', from: `${node}/role`, message }], node);
  }

  /** Responds to the client's pending request to open a session. */
  async open(session: number): Promise<void> {
    await this.pass();
    const [opening] = this.sent('open');
    if (opening === undefined) throw new Error('the client has not requested a session');
    const { nonce } = opening.message as Open;
    this.receive('0', { type: 'opened', nonce, session, incarnation: 1 } as Opened);
    await this.pass();
  }

  async sendOutcomes(session: number, ...outcomes: readonly Outcome[]): Promise<void> {
    this.receive('0', { type: 'outcomes', session, outcomes } as Outcomes);
    await this.pass();
  }

  async values(node: string, id: number, ...values: Values['values']): Promise<void> {
    this.receive(node, { type: 'values', id, values } as Values);
    await this.pass();
  }

  async kill(node: string): Promise<void> {
    this.#exited.add(node);
    await this.disconnect(node);
  }

  /** Breaks the client's connection to a node that keeps running. */
  async disconnect(node: string): Promise<void> {
    this.#gateway.nodeEnded(node);
    await this.pass();
  }

  async start(node: string): Promise<void> {
    this.#exited.delete(node);
    this.#gateway.nodeStarted(node);
    await this.pass();
  }
}

/** Tracks a promise: once it settles, `ended` holds its value or error code. */
export function track(work: Promise<unknown>): { ended: unknown } {
  const seen: { ended: unknown } = { ended: undefined };
  work.then(
    (value) => {
      seen.ended = value;
    },
    (error: { code?: string }) => {
      seen.ended = error.code ?? error;
    },
  );
  return seen;
}

/** Decodes the transactions in a commit message. */
export function contents({ transactions }: Commit) {
  return transactions.map((bytes) => decodeTransaction(bytes));
}

function nextTick(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
