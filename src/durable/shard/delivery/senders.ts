import type { Address } from '../../../../actors/core/address.ts';
import { nodeOf, type Received } from '../../../../actors/core/address.ts';
import type { Random } from '../../../../actors/core/world.ts';
import type { Writes } from '../../data/records.ts';
import type {
  CloseSession,
  Forward,
  Forwarded,
  FromShard,
  OpenSession,
  Poll,
  Submit,
  Submitted,
} from '../../messages/client-messages.ts';
import { isReadOnly, isSubscription, OPERATION } from '../../messages/operations.ts';
import type { Notices } from '../responses/notices.ts';
import type { Replies } from '../responses/replies.ts';
import type { Streams } from '../responses/streams.ts';
import type { MailboxEntries } from '../state/mailbox-entries.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { Intake } from './intake.ts';
import { peerSessionOf, Sessions } from './sessions.ts';

interface SendersOptions {
  readonly intake: Intake;
  readonly entries: MailboxEntries;
  readonly replies: Replies;
  readonly streams: Streams;
  readonly notices: Notices;
  readonly transaction: Transaction;
  readonly nodes: readonly string[];
  readonly reads: Reads;
  readonly random: Random;
}

/** The results of one message that have not been sent. The last ones may belong to tentative entries. */
interface Unsent extends Omit<Submitted, 'type'> {
  readonly to: Address;
  /** The sequence number of the last entry when the message was applied. */
  readonly sequence: number;
  /** False for subscriptions, which a client renews with each run of the shard. */
  readonly needsFence: boolean;
}

/**
 * Handles requests from clients and other shards. Sessions ensure that the operations of both are applied
 * exactly once.
 */
export class Senders {
  readonly #options: SendersOptions;
  readonly #clients: Sessions;
  readonly #shards: Sessions;
  /** The session of each peer shard, and the run of the peer that is using it. */
  readonly #peers = new Map<string, { readonly session: number; readonly run: number }>();
  #unsent: Unsent[] = [];
  /** Set while a backup has paused the operations of other shards. */
  #heldForwards: Received<Forward>[] | undefined;

  constructor(options: SendersOptions) {
    const { nodes, reads, random } = options;
    this.#options = options;
    // Skip a random number of sessions, so that a new or restored journal does not reuse session numbers that
    // clients still hold.
    this.#clients = new Sessions('client', reads.journal, random.integer(0, 2 ** 24));
    this.#shards = new Sessions('shard', reads.journal);
    for (const [index, node] of nodes.entries())
      this.#peers.set(node, { session: peerSessionOf(index), run: 0 });
  }

  open({ nonce, from }: Received<OpenSession>): void {
    const { transaction } = this.#options;
    transaction.require();
    transaction.send<FromShard>(from, { type: 'sessionOpened', nonce, session: this.#clients.open() });
  }

  close({ session, notices: after, run }: CloseSession): void {
    const { replies, streams, transaction, notices } = this.#options;
    notices.acknowledge(notices.positionOf(after, run));
    if (session === undefined) return;
    this.#options.entries.confirm();
    this.#clients.close(session);
    replies.close(session);
    streams.close(session);
    transaction.require();
  }

  submit(message: Received<Submit>): void {
    const { transaction, intake, entries, replies, streams } = this.#options;
    const { session, first, acknowledged, stream, received, awaiting, from } = message;
    const operations = message.operations.map(OPERATION.decode);
    const openStream = () => streams.open(session, stream, from);
    let tentative = 0;
    const applied = this.#clients.apply(session, { first, acknowledged, operations }, (operation, number) => {
      const { last } = entries;
      const result = intake.accept(operation, { session, operation: number }, openStream);
      // A session is stored up to some operation, so any other outcome confirms the operations before it.
      if (entries.last > last && entries.confirmed < entries.last) tentative += 1;
      else if (entries.confirm()) transaction.require();
      return result;
    });
    if (applied.kind === 'expired') {
      transaction.send<FromShard>(from, { type: 'sessionExpired', session, first });
      return;
    }
    replies.noteContact(session, from);
    for (const number of received) replies.acknowledge({ session, operation: number });
    for (const number of awaiting) replies.resend({ session, operation: number });
    if (applied.kind === 'gap') {
      transaction.send<FromShard>(from, { type: 'sessionGap', session, expected: applied.expected });
    } else if (operations.length > 0) {
      // Require a commit even for duplicates, because reads in the same message rely on it to confirm that
      // this node is still the leader.
      if (tentative < operations.length && !operations.every(isReadOnly)) transaction.require();
      if (applied.hasDuplicates && entries.confirm()) transaction.require();
      const needsFence = !operations.every(isSubscription);
      this.#unsent.push({
        to: from,
        session,
        first,
        results: applied.results,
        sequence: entries.last,
        needsFence,
      });
    }
  }

  /** Adds the results that no tentative entry affects to the transaction's messages. */
  send(): void {
    const { entries, transaction } = this.#options;
    this.#unsent = this.#unsent.flatMap((unsent) => {
      const { to, session, first, results, sequence, needsFence } = unsent;
      const count = results.length - Math.max(0, sequence - entries.confirmed);
      if (count <= 0) return [unsent];
      transaction[needsFence ? 'send' : 'sendUnfenced']<Submitted>(to, {
        type: 'submitted',
        session,
        first,
        results: results.slice(0, count),
      });
      return count === results.length
        ? []
        : [{ ...unsent, first: first + count, results: results.slice(count) }];
    });
  }

  poll(message: Received<Poll>): void {
    const { transaction, streams, notices } = this.#options;
    const { stream, notices: after, run, from } = message;
    const sent = streams.poll(message);
    const position = notices.positionOf(after, run);
    notices.acknowledge(position);
    const page = notices.page(position);
    const hasNews = page.notices.length > 0 || page.first - 1 !== after || page.run !== run;
    transaction[hasNews ? 'send' : 'sendUnfenced']<FromShard>(from, {
      type: 'polled',
      stream,
      sent,
      after,
      ...page,
    });
  }

  pauseForwards(): void {
    this.#heldForwards ??= [];
  }

  resumeForwards(): void {
    const { reads, intake } = this.#options;
    const held = this.#heldForwards ?? [];
    this.#heldForwards = undefined;
    for (const message of held)
      reads.when(
        message.from,
        () => intake.probe(message.operations.map(OPERATION.decode)),
        () => this.forward(message),
      );
  }

  forward(message: Received<Forward>): void {
    if (this.#heldForwards !== undefined) {
      this.#heldForwards.push(message);
      return;
    }
    const { run, first, acknowledged, from } = message;
    const operations = message.operations.map(OPERATION.decode);
    let peer = this.#peers.get(nodeOf(from));
    if (peer === undefined || run < peer.run) return;
    if (run > peer.run) {
      // An in-memory peer has no session to close before its first message.
      if (peer.run > 0) this.#shards.close(peer.session);
      peer = { session: this.#shards.open(), run };
      this.#peers.set(nodeOf(from), peer);
    }
    const applied = this.#shards.apply(peer.session, { first, acknowledged, operations }, (operation) => {
      this.#options.intake.accept(operation);
      return null;
    });
    if (applied.kind !== 'results') return;
    const { transaction } = this.#options;
    transaction.require();
    transaction.send<Forwarded>(from, { type: 'forwarded', run, upTo: first + operations.length - 1 });
  }

  /** Call it after {@link send}, which leaves only the results of tentative entries. */
  collect(writes: Writes): void {
    const withheld = new Map<number, number>();
    for (const { session, results } of this.#unsent)
      withheld.set(session, (withheld.get(session) ?? 0) + results.length);
    this.#clients.collect(writes, withheld);
    this.#shards.collect(writes);
  }
}
