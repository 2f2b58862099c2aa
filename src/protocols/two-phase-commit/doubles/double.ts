import type { Message } from '../../../../actors/core/address.ts';
import { type Address, addressOf, nodeOf } from '../../../../actors/core/address.ts';
import { COORDINATOR, PARTICIPANT } from '../../../../machines/two-phase-commit/client-messages.ts';
import type { Gateway } from '../../../client/gateway.ts';
import type { Behave, Heard, OfType, Said, Say, TwoPhaseMessage } from './messages.ts';

/** How long a test waits for a message. */
const MESSAGE_MS_MAX = 10_000;

/** A message that a test double has received, with its sender. */
export type HeardMessage<Type extends TwoPhaseMessage['type'] = TwoPhaseMessage['type']> = OfType<Type> & {
  /** The id of the sending node. */
  readonly node: number;
  /** The address of the sending actor, to which replies go. */
  readonly from: Address;
};

/** The parts of the cluster that a test double needs. */
export interface DoubleDependencies {
  readonly gateway: Gateway;
  /** Awaits `work`. In a simulation, virtual time advances only during this call. */
  run<Result>(work: Promise<Result>): Promise<Result>;
}

interface Waiter {
  readonly wants: (message: HeardMessage) => boolean;
  readonly resolve: (message: HeardMessage) => void;
}

/**
 * Controls a test double that replaces a node: exposes the messages that the node receives, and sends
 * messages on its behalf.
 */
export class Double {
  /** The id of the replaced node. */
  readonly node: number;
  /** All messages received so far, in order. */
  readonly heard: HeardMessage[] = [];
  readonly #name: string;
  readonly #user: string;
  readonly #role: string;
  readonly #dependencies: DoubleDependencies;
  /** Messages that {@link hears} has not returned yet. */
  #unread: HeardMessage[] = [];
  #waiters: Waiter[] = [];
  readonly #sending = new Map<number, () => void>();
  #nextId = 1;

  constructor(node: number, dependencies: DoubleDependencies) {
    this.node = node;
    this.#name = String(node);
    this.#user = `double-${node}`;
    this.#role = node === 0 ? COORDINATOR : PARTICIPANT;
    this.#dependencies = dependencies;
    dependencies.gateway.join(this.#user, { receive: (message) => this.#receive(message) });
  }

  /**
   * Waits for the next unread message of a type. Other messages remain available to later calls.
   * @param from If set, matches only messages from this node.
   * @throws Error if no such message arrives within 10 s. The error lists all messages received.
   */
  async hears<Type extends TwoPhaseMessage['type']>(type: Type, from?: number): Promise<HeardMessage<Type>> {
    const wants = (message: HeardMessage) => message.type === type && (from ?? message.node) === message.node;
    const heard = await this.#dependencies.run(
      this.#next(wants, `${type}${from === undefined ? '' : ` from ${from}`}`),
    );
    // The cast is safe: the message was selected by type, and real nodes send well-formed messages.
    return heard as HeardMessage<Type>;
  }

  /**
   * Sends a message to an actor on another node, without validating it. Resolves when the message has left
   * this node.
   */
  async say(to: Address, message: TwoPhaseMessage): Promise<void> {
    await this.#request((id): Say => ({ type: 'say', id, to, message }));
  }

  /** Returns the address of the participant on a node. */
  protected participantOf(node: number): Address {
    return addressOf(String(node), PARTICIPANT);
  }

  /** Returns the address of the actor that leads a group. */
  protected leaderOf(group: number): Address {
    return addressOf('0', 'leader', String(group));
  }

  protected async behave(well: boolean): Promise<void> {
    await this.#request((id): Behave => ({ type: 'behave', id, well }));
  }

  async #request(messageOf: (id: number) => Say | Behave): Promise<void> {
    const id = this.#nextId++;
    const done = new Promise<void>((resolve) => this.#sending.set(id, resolve));
    this.#dependencies.gateway.send(this.#user, this.#name, messageOf(id), this.#role);
    await this.#dependencies.run(done);
  }

  #next(wants: Waiter['wants'], what: string): Promise<HeardMessage> {
    const index = this.#unread.findIndex(wants);
    if (index >= 0) return Promise.resolve(this.#unread.splice(index, 1)[0]!);
    return new Promise((resolve, reject) => {
      const onTimeout = () => {
        this.#waiters = this.#waiters.filter((other) => other !== waiter);
        const all = this.heard.map(({ type, node }) => `${type} from ${node}`).join(', ') || 'nothing';
        reject(
          new Error(
            `node ${this.node} did not receive ${what} within ${MESSAGE_MS_MAX} ms. It received ${all}`,
          ),
        );
      };
      const cancel = this.#dependencies.gateway.clock.after(MESSAGE_MS_MAX, onTimeout);
      const waiter: Waiter = {
        wants,
        resolve: (message) => {
          cancel();
          resolve(message);
        },
      };
      this.#waiters.push(waiter);
    });
  }

  #receive(message: Message): void {
    if (message.type === 'said') {
      const { id } = message as Said;
      this.#sending.get(id)?.();
      this.#sending.delete(id);
    } else if (message.type === 'heard') {
      this.#noteMessage(message as Heard);
    }
  }

  #noteMessage({ from, message }: Heard): void {
    const heard = { ...message, node: Number(nodeOf(from)), from } as HeardMessage;
    this.heard.push(heard);
    const waiter = this.#waiters.find(({ wants }) => wants(heard));
    if (waiter === undefined) {
      this.#unread.push(heard);
      return;
    }
    this.#waiters = this.#waiters.filter((other) => other !== waiter);
    waiter.resolve(heard);
  }
}
