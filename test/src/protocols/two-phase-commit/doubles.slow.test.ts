import { expect } from 'chai';
import { stageWithFollowers, stageWithLeader } from 'synod/mocha';
import { transactionsOf } from '../../../../src/protocols/two-phase-commit/doubles/scripted-follower.ts';
import type { FollowerStage } from '../../../../src/protocols/two-phase-commit/doubles/stage.ts';
import { orAborted } from '../../../errors.ts';
import { isLong } from '../../../long.ts';

const WRITE_A = { writes: [['a', '1']] } as const;

/** Runs a put on the stage and returns its outcome. */
const put = (stage: FollowerStage, key: string, value: string) =>
  stage.run(stage.cluster.client().then((client) => orAborted(client.put(key, value))));

it('a test double lists the messages that it received when an expected message times out', async () => {
  await using stage = await stageWithLeader({ followers: 1, seed: 1 });
  const { leader } = stage;
  await leader.prepare(leader.group([1], { conditions: [['a', 'x']] }));
  const late = await leader.hears('VOTE-YES').catch((error: Error) => error.message);
  expect(late).to.match(/node 0 did not receive VOTE-YES within 10000 ms\. It received VOTE-NO from 1/);
});

for (const [where, seed] of [
  ['on threads', undefined],
  ['in virtual time', 1],
] as const) {
  // On a busy machine, a script could otherwise lose the race against the timeout of a vote.
  const world = seed === undefined ? { settings: { voteTimeoutMs: 5000 } } : { seed };
  /** Defines a test that needs no further mechanism of threads, so that only a long run repeats it there. */
  const itSimulated = seed !== undefined || isLong ? it : () => {};

  describe(`ScriptedLeader ${where}`, () => {
    it('collects votes from real followers, sends COMMIT and receives their ACKs', async () => {
      await using stage = await stageWithLeader({ followers: 2, ...world });
      const { leader, cluster } = stage;
      const group = leader.group([1, 2], WRITE_A, { conditions: [['a', 'x']], writes: [['b', '2']] });
      await leader.prepare(group);
      for (const node of [1, 2]) {
        const { refused } = await leader.hears('VOTE-YES', node);
        expect(refused).to.deep.equal([[1, 'condition']]);
      }
      await leader.commit(group, [1, 2], [1]);
      for (const node of [1, 2]) {
        await leader.hears('ACK', node);
        expect(await stage.run(cluster.store(node))).to.deep.equal([['a', '1']]);
      }
      await leader.end(group);
    });

    itSimulated(
      'receives VOTE-NO for a failed condition, and again when it repeats the request',
      async () => {
        await using stage = await stageWithLeader({ followers: 1, ...world });
        const { leader } = stage;
        const group = leader.group([1], { conditions: [['a', 'x']], writes: [['a', 'y']] });
        await leader.prepare(group);
        expect((await leader.hears('VOTE-NO')).refused).to.deep.equal([[0, 'condition']]);
        await leader.prepare(group);
        await leader.hears('VOTE-NO');
        await leader.abort(group);
        await leader.hears('ACK');
      },
    );

    itSimulated(
      'receives DECISION-REQ from a follower that crashed after voting, and resolves it with COMMIT',
      async () => {
        await using stage = await stageWithLeader({ followers: 1, ...world });
        const { leader, cluster } = stage;
        const group = leader.group([1], WRITE_A);
        await leader.prepare(group);
        await leader.hears('VOTE-YES');
        await stage.run(cluster.crash(1));
        await stage.run(cluster.restart(1));
        const request = await leader.hears('DECISION-REQ');
        expect(request.group).to.equal(group.id);
        expect(await stage.run(cluster.canRead('a'))).to.equal(false);
        await leader.admitUncertainty(request);
        await leader.hears('DECISION-REQ');
        await leader.commit(group);
        await leader.hears('ACK');
        expect(await stage.run(cluster.store(1))).to.deep.equal([['a', '1']]);
      },
    );

    itSimulated(
      'lets followers abort among themselves when it stays silent and one of them never received VOTE-REQ',
      async () => {
        await using stage = await stageWithLeader({ followers: 2, ...world });
        const { leader, cluster } = stage;
        const group = leader.group([1, 2], WRITE_A);
        await leader.prepare(group, [1]);
        await leader.hears('VOTE-YES', 1);
        await leader.hears('ACK', 1);
        expect(await stage.run(cluster.store(1))).to.deep.equal([]);
        // Node 2 has already decided to abort, so it must vote no.
        await leader.prepare(group, [2]);
        await leader.hears('VOTE-NO', 2);
      },
    );

    itSimulated(
      'receives DECISION-REQ after a follower is crashed with crashAfter and restarted',
      async () => {
        await using stage = await stageWithLeader({ followers: 1, ...world });
        const { leader, cluster } = stage;
        const group = leader.group([1], WRITE_A);
        cluster.crashAfter(1, 'VOTE-YES');
        await leader.prepare(group);
        await leader.hears('VOTE-YES');
        while (cluster.isUp(1)) await stage.pause(5);
        await stage.run(cluster.restart(1));
        await leader.hears('DECISION-REQ');
        await leader.abort(group);
        await leader.hears('ACK');
      },
    );
  });

  describe(`ScriptedFollower ${where}`, () => {
    it('receives COMMIT after voting yes, and again until it acknowledges', async () => {
      await using stage = await stageWithFollowers({ followers: 2, ...world });
      const { followers, cluster } = stage;
      const outcome = stage.cluster.client().then((client) => orAborted(client.put('a', '1')));
      for (const follower of followers) {
        const request = await follower.hears('VOTE-REQ');
        expect(transactionsOf(request)).to.deep.equal([{ reads: [], conditions: [], writes: [['a', '1']] }]);
        await follower.voteYes(request);
      }
      expect(await stage.run(outcome)).to.equal('committed');
      const [first, second] = followers;
      await first!.acknowledge(await first!.hears('COMMIT'));
      await second!.hears('COMMIT');
      await second!.acknowledge(await second!.hears('COMMIT'));
      while ((await stage.run(cluster.status())).nodes[0]?.pending !== 0) await stage.pause(5);
    });

    itSimulated('aborts the transaction by voting no', async () => {
      await using stage = await stageWithFollowers({ followers: 2, ...world });
      const [first, second] = stage.followers;
      const outcome = stage.cluster.client().then((client) => orAborted(client.put('a', '1')));
      await first!.voteYes(await first!.hears('VOTE-REQ'));
      await second!.voteNo(await second!.hears('VOTE-REQ'));
      expect(await stage.run(outcome)).to.equal('aborted');
      await first!.acknowledge(await first!.hears('ABORT'));
    });

    itSimulated('aborts the transaction by not voting, even if it votes yes after the timeout', async () => {
      await using stage = await stageWithFollowers({ followers: 2, played: [2], ...world });
      const [silent] = stage.followers;
      expect(await put(stage, 'a', '1')).to.equal('aborted');
      await silent!.voteYes(await silent!.hears('VOTE-REQ'));
      await silent!.acknowledge(await silent!.hears('ABORT'));
    });

    itSimulated('lets the transaction commit with a yes vote that is delayed by 100 ms', async () => {
      await using stage = await stageWithFollowers({ followers: 1, ...world });
      const [follower] = stage.followers;
      const outcome = stage.cluster.client().then((client) => orAborted(client.put('a', '1')));
      const request = await follower!.hears('VOTE-REQ');
      await stage.pause(100);
      await follower!.voteYes(request);
      expect(await stage.run(outcome)).to.equal('committed');
    });

    itSimulated(
      'votes automatically with behaveWell until that is turned off or the node crashes',
      async () => {
        await using stage = await stageWithFollowers({ followers: 3, played: [2, 3], ...world });
        for (const follower of stage.followers) await follower.behaveWell();
        expect(await put(stage, 'a', '1')).to.equal('committed');
        await stage.followers[0]!.behaveWell(false);
        expect(await put(stage, 'a', '2')).to.equal('aborted');
        await stage.followers[0]!.behaveWell();
        await stage.run(stage.cluster.crash(3));
        expect(await put(stage, 'a', '3')).to.equal('aborted');
      },
    );

    it('receives DECISION-REQ from a real follower after the leader crashes, and can resolve it', async () => {
      await using stage = await stageWithFollowers({ followers: 2, played: [2], ...world });
      const [follower] = stage.followers;
      const { cluster } = stage;
      const outcome = cluster.client().then((client) => orAborted(client.put('a', '1')));
      await follower!.hears('VOTE-REQ');
      await stage.run(cluster.crash(0));
      await stage.run(outcome.catch(() => undefined));
      const request = await follower!.hears('DECISION-REQ', 1);
      await follower!.answer(request, 'UNCERTAIN');
      expect(await stage.run(cluster.canRead('a'))).to.equal(false);
      await follower!.answer(await follower!.hears('DECISION-REQ', 1), 'ABORT');
      while (!(await stage.run(cluster.canRead('a')))) await stage.pause(5);
      expect(await stage.run(cluster.store(1))).to.deep.equal([]);
    });

    itSimulated('can ask the leader and other followers for the decision', async () => {
      await using stage = await stageWithFollowers({ followers: 2, played: [2], ...world });
      const [follower] = stage.followers;
      const outcome = stage.cluster.client().then((client) => orAborted(client.put('a', '1')));
      const { group } = await follower!.hears('VOTE-REQ');
      await follower!.askDecision(group);
      await follower!.hears('UNCERTAIN', 0);
      await follower!.askDecision(group, 1);
      await follower!.hears('UNCERTAIN', 1);
      expect(await stage.run(outcome)).to.equal('aborted');
      // Wait until node 1 knows the decision. A request that arrives together with the decision might have to
      // be repeated.
      while (!(await stage.run(stage.cluster.canRead('a')))) await stage.pause(5);
      await follower!.askDecision(group, 1);
      await follower!.hears('ABORT', 1);
    });
  });
}
