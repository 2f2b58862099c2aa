import { Arrivals } from '../../../../machines/shared/arrivals.ts';
import { ShardClock } from '../clock.ts';
import { durable, IN_MEMORY } from '../durability.ts';
import { paceOf } from '../pace.ts';
import { Notices } from '../responses/notices.ts';
import { Replies } from '../responses/replies.ts';
import { Streams } from '../responses/streams.ts';
import type { StoredMail } from '../state/stored-mail.ts';
import { ActorRecords } from '../storage/actor-records.ts';
import { KeyRecords, keysInMemory } from '../storage/key-records.ts';
import { MachineRecords } from '../storage/machine-records.ts';
import type { Reads } from '../storage/reads.ts';
import { Transaction } from '../storage/transaction.ts';

import type { Setup, ShardOptions } from './setup.ts';

export type WithStorage = ReturnType<typeof assembleStorage>;

/** Creates the clock and the transaction that all parts share, and the parts in `storage/` and `responses/`. */
export function assembleStorage({ options }: Setup, reads: Reads, mail: StoredMail) {
  const { nodes, backend, timeMs } = options;
  const { isDurable } = backend;
  const { journal } = reads;
  const { nonce, origin, place } = identityOf(options);
  const { arrivals = new Arrivals(timeMs), countShardsHere = () => nodes.length } = backend;
  const pace = paceOf(countShardsHere);
  const clock = new ShardClock(options);

  const transaction = new Transaction();
  const durability = isDurable ? durable(transaction) : IN_MEMORY;
  const records = new ActorRecords(journal);
  const machines = new MachineRecords(journal, transaction);
  const keyRecords = isDurable ? new KeyRecords({ journal, records, transaction, clock }) : keysInMemory();

  const replies = new Replies(journal, transaction, clock, nodes.length);
  const streams = new Streams(transaction, clock);
  const notices = new Notices(journal, transaction, origin, timeMs, backend.startMs);
  return {
    pace,
    clock,
    transaction,
    durability,
    records,
    machines,
    keyRecords,
    replies,
    streams,
    notices,
    reads,
    mail,
    journal,
    nonce,
    origin,
    place,
    arrivals,
    countShardsHere,
  };
}

/** Returns what distinguishes this run of a shard from its other runs, and how warnings name the shard. */
function identityOf({ node, nodes, backend, random, timeMs }: ShardOptions) {
  const nonce = [timeMs(), random.integer(0, 2 ** 31 - 1)]
    .map((part) => Math.floor(part).toString(36))
    .join('');
  // An in-memory shard derives its starting number from the clock, so that its numbers increase across
  // restarts.
  const origin = backend.isDurable ? 0 : Math.floor(timeMs() * 1000) + 1;
  const place = nodes.length > 1 ? `${backend.noun ?? 'thread'} ${node}` : undefined;
  return { nonce, origin, place };
}
