import type { Address, Message } from '../../../../actors/core/address.ts';
import type { Effect } from '../../../../actors/core/effects.ts';
import { seededRandom } from '../../../../actors/core/world.ts';
import type { Attached, EventualStatus } from '../../../../machines/eventual/client-messages.ts';
import { type Operation, packOperations } from '../../../../machines/eventual/encoding/operations.ts';
import type { PeerMessage, Post } from '../../../../machines/eventual/messages.ts';
import { replica } from '../../../../machines/eventual/replica/replica.ts';
import type { ReplicaInput } from '../../../../machines/eventual/replica/replica-context.ts';
import { EVENTUAL_DEFAULTS, type EventualSettings } from '../../../../machines/eventual/settings.ts';
import { NEW_SESSION, type Session } from '../../../../machines/eventual/versions/session.ts';
import type { Ranges } from '../../../../machines/eventual/versions/write-set.ts';
import { persisted, RoleDriver, sent } from '../../role-driver.ts';
import { TestServer } from '../values.ts';

export const CLIENT = 'clients/one';
export const SETTINGS = EVENTUAL_DEFAULTS;

/** A message to other replicas, as passed to the router. */
export interface Posted {
  readonly to: readonly number[];
  readonly when: Post['when'];
  readonly message: PeerMessage;
}

/** Drives a replica. By default, it is that of server 1, and the members are 1, 2 and 3. */
export class ReplicaDriver {
  readonly server: TestServer;
  readonly role: RoleDriver;
  readonly members: readonly number[];
  readonly #attachments = new Map<string, string>();

  constructor(
    overrides: Partial<EventualSettings> = {},
    members: readonly number[] = [1, 2, 3],
    isLearning = false,
    seed = 1,
    server = new TestServer(1),
  ) {
    this.server = server;
    this.members = members;
    const input: ReplicaInput = {
      server: server.origin,
      settings: { ...SETTINGS, ...overrides },
      random: seededRandom(seed),
      state: this.server.state,
      members,
      startRecords: [],
      isLearning,
    };
    this.role = new RoleDriver(replica, `${server.origin}/replica`, input);
  }

  /** Restarts the server from its disk, and returns the driver of its new replica. */
  restart(overrides: Partial<EventualSettings> = {}): ReplicaDriver {
    this.server.restart();
    return new ReplicaDriver(overrides, this.members, false, 99, this.server);
  }

  status(): EventualStatus {
    return clientResponses(this.receive({ type: 'status', id: 1 }, CLIENT))[0] as EventualStatus;
  }

  /** Delivers a receipt of another server, which holds `held`. */
  receiveReceipt(held: Ranges, sender = 2, isSyncing = false): readonly Effect[] {
    return this.receiveFromPeer({ type: 'receipt', origin: sender, held, isSyncing, probe: 0 }, sender);
  }

  /** Returns the attachment name for a test client, and attaches the client on first use. */
  attachmentOf(client: string): string {
    const known = this.#attachments.get(client);
    if (known !== undefined) return known;
    const [response] = clientResponses(this.receive({ type: 'attach', id: 0 }, CLIENT));
    const { attachment } = response as Attached;
    this.#attachments.set(client, attachment);
    return attachment;
  }

  receive(
    message: Message & Record<string, unknown>,
    from: Address = `${this.server.origin}/router`,
  ): readonly Effect[] {
    return this.settle(this.role.receive(message, from));
  }

  /** Delivers a message from another replica. */
  receiveFromPeer(message: Message & Record<string, unknown>, sender = 2): readonly Effect[] {
    return this.receive({ sender, members: this.members, ...message });
  }

  pass(ms: number): readonly Effect[] {
    return this.settle(this.role.pass(ms));
  }

  /** Makes these servers the replica's neighbours, and all others unreachable. */
  reach(...servers: readonly number[]): readonly Effect[] {
    return this.receive({ type: 'topology', routes: servers.map((server) => [server, server]) });
  }

  /** Sends a client write and delivers the resulting `gather` message in the same turn. */
  write(
    operations: readonly Operation[],
    {
      number = 1,
      attachment = 'a',
      session = NEW_SESSION,
    }: { number?: number; attachment?: string; session?: Session } = {},
    from: Address = CLIENT,
  ): readonly Effect[] {
    const name = this.attachmentOf(attachment);
    return this.receive(
      { type: 'write', attachment: name, number, session, operations: packOperations(operations) },
      from,
    );
  }

  /**
   * Delivers the messages that the replica sends to itself, and commits its journal writes. Returns all
   * effects.
   */
  settle(effects: readonly Effect[]): readonly Effect[] {
    const all = [...effects];
    for (const [to, message] of sent(effects)) {
      if (to === this.role.address) all.push(...this.settle(this.role.receive(message, to)));
    }
    const writes = persisted(effects);
    if (writes.length > 0) this.server.journal.commit(writes, () => {});
    return all;
  }
}

/** Returns the messages of one type that the effects pass to the router. */
export function posted<Type extends PeerMessage['type']>(
  effects: readonly Effect[],
  type: Type,
): (Posted & { readonly message: Extract<PeerMessage, { readonly type: Type }> })[] {
  return sent(effects, 'post').flatMap(([, post]) => {
    const { to, when, message } = post as Post;
    return message.type === type
      ? [{ to, when, message: message as Extract<PeerMessage, { readonly type: Type }> }]
      : [];
  });
}

/** Returns the responses that the effects send to clients. */
export function clientResponses(effects: readonly Effect[]): Message[] {
  return sent(effects).flatMap(([to, message]) => (to.startsWith('clients/') ? [message] : []));
}

export function warnings(effects: readonly Effect[]): string[] {
  return effects.flatMap((effect) =>
    effect.effect === 'warn' && 'code' in effect.error ? [String(effect.error.code)] : [],
  );
}
