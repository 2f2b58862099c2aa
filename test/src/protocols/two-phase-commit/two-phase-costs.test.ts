import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import type { Presume, TwoPhaseCommitSettings } from '../../../../machines/two-phase-commit/settings.ts';
import type { Transaction } from '../../../../machines/two-phase-commit/transaction.ts';
import { forTwoPhaseCommit } from '../../../../src/protocols/shared/instruments.ts';
import { ROOT } from '../../../files.ts';
import { TwoPhaseWorld } from '../../tools/simulation/support/two-phase/two-phase-world.ts';

const FOLLOWERS = 3;
/** The measurement window. By its end the protocol has finished, but journal cleanup has not started. */
const UNTIL_MS = 15;
/** The number of concurrent transactions in the batch cases. */
const MANY = 100;

interface Case {
  readonly what: string;
  readonly settings: Partial<TwoPhaseCommitSettings>;
  /** Whether a follower votes no. */
  readonly votesNo?: boolean;
  readonly transactions?: readonly Partial<Transaction>[];
}

const WRITING: Partial<Transaction> = { writes: [['a', 'value']] };
const READING: Partial<Transaction> = { reads: [['a', 0]] };
const MANY_WRITING = Array.from(
  { length: MANY },
  (_, key): Partial<Transaction> => ({ writes: [[`key ${key}`, 'v']] }),
);

function presuming(presume: Presume): Case[] {
  return [
    { what: `presume ${presume}: commit`, settings: { presume } },
    { what: `presume ${presume}: abort, one votes no`, settings: { presume }, votesNo: true },
  ];
}

const CASES: readonly Case[] = [
  ...presuming('nothing'),
  ...presuming('abort'),
  ...presuming('commit'),
  { what: 'read-only, `readOnlyVotes` on', settings: {}, transactions: [READING] },
  { what: 'read-only, `readOnlyVotes` off', settings: { readOnlyVotes: false }, transactions: [READING] },
  { what: `each of ${MANY}, \`groupCommit\` on`, settings: {}, transactions: MANY_WRITING },
  {
    what: `each of ${MANY}, \`groupCommit\` off`,
    settings: { groupCommit: false },
    transactions: MANY_WRITING,
  },
];

/** Counters for one node: the group records forced to disk, and the flushes that wrote them. */
interface Forced {
  records: number;
  flushes: number;
}

/** A simulated cluster that counts messages between nodes and forced writes on each node. */
class CountingWorld {
  readonly world: TwoPhaseWorld;
  messages = 0;
  readonly forced = new Map<string, Forced>();

  constructor(settings: Partial<TwoPhaseCommitSettings>, latencyMs: number, flushMs: number) {
    this.world = new TwoPhaseWorld({
      followers: FOLLOWERS,
      settings,
      network: { latencyMsMin: latencyMs, latencyMsMax: latencyMs },
      disk: { flushMsMin: flushMs, flushMsMax: flushMs },
      trace: (record) => {
        if (record.event !== 'deliver' || record.from === 'clients' || record.to === 'clients') return;
        this.messages += record.messages.length;
      },
      instruments: [
        forTwoPhaseCommit(({ node }, { journal }) => {
          const commit = journal.commit.bind(journal);
          journal.commit = (writes, durable) => {
            // Replacing one record of a group with another counts as a single write.
            const groups = new Set(
              writes.flatMap((write) => ('key' in write && write.key[0] === 'group' ? [write.key[1]] : [])),
            );
            const { records, flushes } = this.forcedAt(node);
            if (groups.size > 0)
              this.forced.set(node, { records: records + groups.size, flushes: flushes + 1 });
            commit(writes, durable);
          };
        }),
      ],
    });
  }

  forcedAt(node: string): Forced {
    return this.forced.get(node) ?? { records: 0, flushes: 0 };
  }
}

/** Runs a case. Returns the counts, and the time until the last transaction got its response. */
async function run(
  { settings, votesNo, transactions = [WRITING] }: Case,
  latencyMs: number,
  flushMs: number,
) {
  const counting = new CountingWorld(settings, latencyMs, flushMs);
  await using world = counting.world;
  await world.start();
  await world.runWhile(world.client('a').commit({}), 1000);
  await world.run(100);
  if (votesNo) world.send('2', 'participant', { type: 'voteNo', id: 1 });
  await world.run(5);
  counting.messages = 0;
  counting.forced.clear();
  const startMs = world.host.clock.now();
  const client = world.client('a');
  await world.runWhile(Promise.all(transactions.map((transaction) => client.commit(transaction))), 1000);
  const answeredMs = world.host.clock.now() - startMs;
  await world.run(startMs + UNTIL_MS - world.host.clock.now());
  // Measure follower 1, because the follower that votes no does less work than the others.
  return {
    messages: counting.messages,
    leader: counting.forcedAt('0'),
    follower: counting.forcedAt('1'),
    answeredMs,
  };
}

function per(count: number, transactions: number): string {
  return String(Math.round((count / transactions) * 100) / 100);
}

async function rowOf(each: Case): Promise<string> {
  const count = each.transactions?.length ?? 1;
  const { messages, leader, follower } = await run(each, 0.1, 0.1);
  // With one delay set to 1 ms and the other to 0, the response time equals the number of hops or of
  // sequential flushes.
  const hops = Math.round((await run(each, 1, 0)).answeredMs);
  const flushes = Math.round((await run(each, 0, 1)).answeredMs);
  const cells = [
    per(messages, count),
    per(leader.records, count),
    per(follower.records, count),
    per(leader.flushes, count),
    per(follower.flushes, count),
    flushes,
    hops,
  ];
  return `| ${[each.what, ...cells].join(' | ')} |`;
}

describe('the cost of a two-phase commit transaction', () => {
  const documented = readFileSync(new URL('docs/protocols/benchmarks.md', ROOT), 'utf8');
  for (const each of CASES) {
    it(`matches docs/protocols/benchmarks.md: ${each.what}`, async () => {
      expect(documented.split('\n')).to.include(await rowOf(each));
    });
  }
});
