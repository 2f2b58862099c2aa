import { expect } from 'chai';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { entryRecord, voteRecord } from '../../../../machines/raft/records.ts';
import { RAFT_DEFAULTS } from '../../../../machines/raft/settings.ts';
import { forRaft, type OpenRaft } from '../../../../src/protocols/shared/instruments.ts';
import { Violation } from '../../../../src/tools/simulation/violation.ts';
import type { Instrument } from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { entry } from '../../../machines/raft/values.ts';
import { RAFT_RARE_BUGS } from '../../tools/simulation/support/raft-rare-bugs.ts';
import { type RaftScene, raftOf } from '../../tools/simulation/support/raft-scene.ts';
import { RaftServers } from '../../tools/simulation/support/raft-servers.ts';

// Each scenario needs several rare events to coincide. Each must fail when its bug is planted.

/**
 * Runs a split vote among five servers, and returns each leader with its term.
 *
 * Servers 1 and 3 cannot reach each other and are candidates in the same term. Servers 0 and 2 vote for 1,
 * which then removes them. Server 4 votes for 3. Earlier, 3 requested entries from 4, and the delayed
 * response informs it of the new members: 1, 3 and 4.
 */
async function leadersAfterLateResponse(...bugs: readonly Instrument<OpenRaft>[]): Promise<string[]> {
  const isEarly = (node: string) => node === '1' || node === '3';
  const environment: Instrument<OpenRaft> = ({ node, inputs }) => {
    const draw = isEarly(node) ? 0.1 : 0.99;
    inputs.server = {
      ...inputs.server,
      random: { next: () => draw, integer: (first) => first },
      // Only server 4 knows that all entries are committed, so server 3 fetches from it.
      applied: node === '4' ? 3 : 2,
    };
  };
  const servers = await RaftServers.start({
    nodes: ['0', '1', '2', '3', '4'],
    startMs: (node) => (isEarly(node) ? 0 : 15),
    journal: () => {
      const journal = new MemoryJournal();
      const entries = [1, 2, 3].map((index) => entryRecord(index, entry(1, index)));
      journal.commit([voteRecord(1, '0'), ...entries], () => {});
      return journal;
    },
    delayMs: (from, to, type) => {
      if (isEarly(from) && isEarly(to)) return undefined;
      if (type === 'fetch') return 75;
      // The vote request of candidate 3 reaches server 4 first. That of candidate 1 reaches the others first.
      return type === 'requestVote' && (from === '3') !== (to === '4') ? 3 : 0.5;
    },
    instruments: [environment, ...bugs],
  });
  const leaders = new Set<string>();
  while (servers.nowMs < 250) {
    servers.run(1);
    for (const [node, { leads, term }] of servers.statuses()) {
      if (!leads) continue;
      if (leaders.size === 0)
        servers.deliver(node, { type: 'setMembers', voters: ['1', '3', '4'] }, 'clients/test');
      leaders.add(`${node} in term ${term}`);
    }
  }
  return [...leaders];
}

/**
 * Removes node 2 while every frame is duplicated with a delay of up to 2 s, then adds a node over a healthy
 * network. Returns the voters 3 s later.
 */
async function votersAfterLateRequests(seed: number, ...bugs: readonly Instrument<OpenRaft>[]) {
  await using scene = await raftOf({ seed, instruments: bugs.map(forRaft) });
  const { simulated } = scene;
  const { cluster, host, invariants } = simulated;
  host.changeNetwork({ duplicateProbability: 1, reorderMsMax: 2000 });
  await simulated.runWhile(cluster.removeNode(2), 5000);
  host.changeNetwork({ duplicateProbability: 0 });
  await simulated.runWhile(cluster.addNode(), 5000);
  expect(invariants.voters).to.deep.equal(['0', '1', '3']);
  await simulated.run(3000);
  return invariants.voters;
}

describe('a duplicated Raft membership request', () => {
  const SEEDS = [1, 2, 3, 4, 5];

  it('does not undo a later membership change', async () => {
    for (const seed of SEEDS)
      expect(await votersAfterLateRequests(seed), `seed ${seed}`).to.deep.equal(['0', '1', '3']);
  });

  it('undoes a later membership change when the staleness check is disabled', async () => {
    const bug = RAFT_RARE_BUGS['a delayed membership request undoes a later one']!;
    for (const seed of SEEDS)
      expect(await votersAfterLateRequests(seed, bug), `seed ${seed}`).to.deep.equal(['0', '1']);
  });
});

/** Injects a fault into `successor`, the target of a leadership transfer. */
type TargetFault = (scene: RaftScene, successor: number) => Promise<unknown>;

/**
 * Transfers leadership to a node that cannot lead. Returns the error code that the caller receives, and the
 * total latency of the commands that were delayed meanwhile.
 */
async function attemptTransfer(inject: TargetFault, ...bugs: readonly Instrument<OpenRaft>[]) {
  await using scene = await raftOf({ nodes: 5, instruments: bugs.map(forRaft) });
  const { simulated } = scene;
  const { clock } = simulated.host;
  const successor = ((await scene.leader()) + 1) % 5;
  await inject(scene, successor);
  let code: string | undefined;
  simulated.cluster.transferLeadership(successor, { timeoutMs: 5000 }).then(
    () => {
      code = 'done';
    },
    (error: SynodError) => {
      code = error.code;
    },
  );
  let heldUpMs = 0;
  while (code === undefined) {
    const sentMs = clock.now();
    await scene.put('key');
    const tookMs = clock.now() - sentMs;
    if (tookMs > NORMAL_LATENCY_MS_MAX) heldUpMs += tookMs;
  }
  return { code, heldUpMs };
}

/** Maximum latency of a command in a healthy cluster. */
const NORMAL_LATENCY_MS_MAX = 30;

describe('a Raft leadership transfer that cannot succeed', () => {
  const { electionTimeoutMs } = RAFT_DEFAULTS;
  const cutFromAll: TargetFault = (scene, successor) => scene.isolate(successor, true);
  const TARGET_FAULTS: Readonly<Record<string, readonly [mishap: TargetFault, heldUpMsMax: number]>> = {
    'is down': [({ simulated }, successor) => simulated.cluster.crash(successor), electionTimeoutMs + 20],
    'has been down for a while': [
      async ({ simulated }, successor) => {
        await simulated.cluster.crash(successor);
        await simulated.run(electionTimeoutMs * 2);
      },
      0,
    ],
    'is isolated': [cutFromAll, electionTimeoutMs + 20],
    'crashes during the transfer': [
      async ({ simulated }, successor) =>
        simulated.host.killAfter(String(successor), 1, ['requestVote', 'appended']),
      electionTimeoutMs * 4,
    ],
    'is slow': [
      async ({ simulated }, successor) =>
        simulated.host.changePace(String(successor), { turnMsMax: 1000, flushMsMax: 1000 }),
      electionTimeoutMs * 4,
    ],
  };

  for (const [what, [inject, delayMsMax]] of Object.entries(TARGET_FAULTS)) {
    it(`fails and delays commands only briefly when the target ${what}`, async () => {
      const { code, heldUpMs } = await attemptTransfer(inject);
      expect(code).to.equal('SYNOD_TRANSFER_FAILED');
      expect(heldUpMs).to.be.at.most(delayMsMax);
    });
  }

  it('violates an invariant when a planted bug makes the leader repeat the transfer', async () => {
    const bug = RAFT_RARE_BUGS['a leader keeps retrying a transfer to a node that is down']!;
    const seen = await attemptTransfer(cutFromAll, bug).catch((error: unknown) => error);
    expect(seen).to.be.instanceOf(Violation);
    expect(String(seen)).to.include('repeated the leadership transfer for request 1 of term 1');
  });
});

describe('a Raft candidate that learns of new members', () => {
  it('does not count its earlier votes against the new members, so the term has one leader', async () => {
    expect(await leadersAfterLateResponse()).to.deep.equal(['1 in term 2']);
  });

  it('becomes a second leader of the term when a planted bug keeps its earlier votes', async () => {
    const bug = RAFT_RARE_BUGS['a candidate counts earlier votes against newly learned members']!;
    expect(await leadersAfterLateResponse(bug)).to.deep.equal(['1 in term 2', '3 in term 2']);
  });
});
