import { expect } from 'chai';
import type { Sessions } from '../../../../src/durable/shard/delivery/sessions.ts';
import type { Mailboxes } from '../../../../src/durable/shard/mailboxes/mailboxes.ts';
import type { Replies } from '../../../../src/durable/shard/responses/replies.ts';
import { readReplies } from '../../../../src/durable/shard/responses/stored-replies.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { ActorWorld } from '../../../../src/protocols/durable/worlds/actor-world.ts';
import { type ExperimentOptions, experiment } from '../../../../src/tools/simulation/experiment.ts';
import { isLong } from '../../../long.ts';
import { type ActorBug, patch } from './support/actor-bugs.ts';
import { GROWTH_BUGS, prototypeOf } from './support/growth-bugs.ts';
import { firstViolation, reachSituations } from './support/seek-seeds.ts';

const SYSTEMS = [
  { mode: 'durable', restores: false, inMemoryMax: 1 },
  { mode: 'raft', partitioned: false, restores: false },
  { mode: 'postgres', restores: false },
  { partitioned: true },
  { mode: 'durable', restores: true },
  { mode: 'paxos', restores: true },
  { mode: 'postgres', restores: true },
];
/** The run continues past this number of seeds until it has reached every situation. */
const CLEAN_SEEDS_MIN = isLong ? 700 : SYSTEMS.length;
const SITUATIONS = [
  ...['edits', 'abandonedEdits', 'grown', 'shrunk', 'deletedDocuments', 'publishedSnapshots', 'fanOuts'],
  ...['now', 'later', 'delegated', 'error', 'throwing', 'unhandled', 'never'].map(
    (name) => `${name}Requests`,
  ),
  ...['evicted', 'crashes', 'executorCrashes', 'failovers', 'takeovers', 'moves', 'restoredDocuments'],
  ...['rewrittenReplies', 'referringRepliesAtCrashes', 'openRequestsAtCrashes', 'withheldOperations'],
  ...['postponed start', 'postponed post'],
];

/** Counts the situations inside a shard, which no client can observe. */
async function countInShards(add: (situation: string, count: number) => void): Promise<Disposable> {
  const replies = await prototypeOf<Replies>('shard/responses/replies', 'Replies');
  const sessions = await prototypeOf<Sessions>('shard/delivery/sessions', 'Sessions');
  const mailboxes = await prototypeOf<Mailboxes>('shard/mailboxes/mailboxes', 'Mailboxes');
  const [{ detach }, { collect }, { postpone }, { checkDisk }] = [
    replies,
    sessions,
    mailboxes,
    ActorWorld.prototype,
  ];
  const patches = [
    patch(replies, {
      detach(this: Replies, actor, log) {
        add('rewrittenReplies', this.countReferrers(actor));
        detach.call(this, actor, log);
      },
    }),
    patch(sessions, {
      collect(this: Sessions, writes, withheld) {
        add('withheldOperations', withheld?.size ?? 0);
        collect.call(this, writes, withheld);
      },
    }),
    patch(mailboxes, {
      postpone(this: Mailboxes, operation, details) {
        add(`postponed ${operation.kind}`, 1);
        postpone.call(this, operation, details);
      },
    }),
    patch(ActorWorld.prototype, {
      checkDisk(this: ActorWorld, node) {
        for (const { source, responder } of this.storedOn(node).flatMap(({ journal }) =>
          readReplies(journal),
        )) {
          add('referringRepliesAtCrashes', Number(source !== undefined));
          add('openRequestsAtCrashes', Number(responder !== undefined));
        }
        checkDisk.call(this, node);
      },
    }),
  ];
  return {
    [Symbol.dispose]() {
      for (const patched of patches) patched[Symbol.dispose]();
    },
  };
}

function optionsFor({ settings }: ActorBug, seed: number): ExperimentOptions {
  return {
    protocol: actors,
    seed,
    faults: { crash: 3, bomb: 4 },
    settings: { growth: true, mode: 'durable', restores: false, inMemoryMax: 1000, ...settings },
  };
}

describe('the simulation of large actors, requests and fan-outs', () => {
  it('violates no invariant in any kind of system, and reaches every counted situation', async () => {
    const situations = [...SITUATIONS, ...SYSTEMS.map((system) => JSON.stringify(system))];
    await reachSituations({ suite: 'growth', seedsMin: CLEAN_SEEDS_MIN, situations }, async (seed) => {
      const system = SYSTEMS[(seed - 1) % SYSTEMS.length];
      const totals: Record<string, number> = { [JSON.stringify(system)]: 1 };
      const add = (name: string, count: number): void => {
        totals[name] = (totals[name] ?? 0) + count;
      };
      using _counting = await countInShards(add);
      const settings = { growth: true, ...system };
      const { counts } = await experiment({ protocol: actors, seed, settings }).catch((cause: unknown) => {
        throw new Error(`with ${JSON.stringify(settings)}: ${cause}`, { cause });
      });
      for (const [name, count] of Object.entries(counts)) add(name, count);
      return totals;
    });
  });

  for (const bug of GROWTH_BUGS)
    it(`finds the planted bug: ${bug.what}`, async () => {
      const { violation } = await firstViolation({ suite: 'growth', ...bug }, (seed) =>
        experiment(optionsFor(bug, seed)),
      );
      expect(violation.invariant, violation.message).to.be.oneOf(bug.invariants);
    });
});
