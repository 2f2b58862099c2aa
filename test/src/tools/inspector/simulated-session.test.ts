import { expect } from 'chai';
import type { HistoryRecord } from '../../../../src/tools/inspector/messages.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import type { SimulatedSession } from '../../../../src/tools/inspector/sessions/simulated-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';

const raft = (seed: number) =>
  simulatedClusterSession({ protocol: 'raft', nodes: 3, seed, prompt: pagePrompt });

function recordsOf({ history }: SimulatedSession): readonly HistoryRecord[] {
  return history.from(0, Number.POSITIVE_INFINITY);
}

/** Advances the simulation until a node becomes leader, and returns that node and the time. */
async function nextLeader(session: SimulatedSession): Promise<{ node: string; atMs: number }> {
  let from = session.history.end;
  for (;;) {
    await session.order({ do: 'next', role: 'server' });
    const [found] = session.history
      .from(from, Number.POSITIVE_INFINITY)
      .filter((record) => record.event === 'state' && JSON.stringify(record.after).startsWith('{"leader"'));
    if (found?.event === 'state') return { node: found.node, atMs: found.atMs };
    expect(session.history.end, 'the history grows').to.be.above(from);
    from = session.history.end;
  }
}

describe('SimulatedSession', () => {
  it('starts paused, and produces the same history for the same seed and orders', async () => {
    await using session = await raft(7);
    await using again = await raft(7);
    await session.introduce();
    expect(session.clock).to.deep.equal({ nowMs: 0, speed: 0 });
    const first = await nextLeader(session);
    expect(first.node).to.equal('0');
    expect(await nextLeader(again)).to.deep.equal(first);
    await session.order({ do: 'crash', node: '0' });
    await again.order({ do: 'crash', node: '0' });
    const second = await nextLeader(session);
    expect(second.node).not.to.equal('0');
    expect(await nextLeader(again)).to.deep.equal(second);
    expect(recordsOf(again)).to.deep.equal(recordsOf(session));
  });

  it('delivers an in-flight message next or drops it on request', async () => {
    await using session = await raft(7);
    const votes = () =>
      recordsOf(session).filter(
        (record) => record.event === 'send' && record.messages.some((type) => type === 'requestVote'),
      );
    while (votes().length < 2) await session.order({ do: 'step' });
    const [first, second] = votes().map((record) => (record.event === 'send' ? record.id : ''));
    await session.order({ do: 'lose', frame: first!, name: 'one' });
    await session.order({ do: 'deliver', frame: second!, name: 'another' });
    const fates = recordsOf(session).flatMap((record) =>
      record.event === 'deliver' || record.event === 'drop' ? [[record.event, record.id]] : [],
    );
    expect(fates.slice(-2)).to.deep.equal([
      ['drop', first],
      ['deliver', second],
    ]);
    await session.order({ do: 'lose', frame: first!, name: 'one' });
    expect(recordsOf(session).at(-1)).to.include({ event: 'outcome', text: 'the message is not in flight' });
    const before = recordsOf(session).length;
    await session.order({ do: 'rewind', to: before - 1 });
    expect(recordsOf(session)).to.have.length(before);
  });

  it('returns a hint when no state changes for 2 s of virtual time', async () => {
    await using session = await raft(7);
    await nextLeader(session);
    expect(await session.order({ do: 'next', role: 'replica' })).to.equal(undefined);
    let hint: unknown;
    for (let order = 0; order < 9 && hint === undefined; order++)
      hint = await session.order({ do: 'next', role: 'server' });
    expect(hint).to.equal('Nothing changed for 2 s');
  });

  it('provides its charts and prompt commands in the introduction', async () => {
    await using session = await raft(1);
    const { charts, prompt, world } = await session.introduce();
    expect(Object.keys(charts)).to.include.members(['server', 'replica']);
    expect(prompt.map(({ name }) => name)).to.include.members(['set', 'get', 'transfer']);
    expect(world).to.equal('simulated');
  });

  it('runs prompt commands as time advances and records their outcomes', async () => {
    await using session = await raft(7);
    await nextLeader(session);
    await session.order({ do: 'prompt', line: 'set colour blue' });
    const answer = await session.order({ do: 'prompt', line: 'no such command' });
    const outcomes = () => recordsOf(session).filter((record) => record.event === 'outcome');
    expect(outcomes()).to.have.length(0);
    expect(answer).to.include({ failed: true }).and.to.have.property('text').that.includes('help');
    session.watched(true);
    await session.order({ do: 'play', speed: 1 });
    while (outcomes().length === 0) await new Promise((resolve) => setTimeout(resolve, 10));
    expect(outcomes()[0]).to.include({ failed: false, text: 'stored' });
  });

  it('returns actor contexts for any past moment', async () => {
    await using session = await raft(7);
    const { node } = await nextLeader(session);
    const before = session.history.end - 1;
    await session.order({ do: 'crash', node });
    await nextLeader(session);
    const termAt = async (at?: number) => {
      const answer = await session.look({
        roles: ['server'],
        path: ['term'],
        ...(at !== undefined && { at }),
      });
      return Object.values(answer ?? {}).map((actors) => actors[0]?.context);
    };
    expect(await termAt()).to.deep.equal([2, 2]);
    expect(await termAt(before)).to.deep.equal([1, 1, 1]);
    expect(await termAt(0)).to.have.length(3);
    expect(await termAt()).to.deep.equal([2, 2]);
  });

  it('rewinds to a past moment and continues with different events', async () => {
    await using session = await raft(7);
    await nextLeader(session);
    const moment = session.history.end - 1;
    const past = recordsOf(session);
    await session.order({ do: 'crash', node: '0' });
    const { node } = await nextLeader(session);
    await session.order({ do: 'rewind', to: moment });
    expect(recordsOf(session)).to.deep.equal(past);
    expect(session.clock.nowMs).to.equal(past.at(-1)?.atMs);
    await session.order({ do: 'crash', node });
    expect(
      recordsOf(session)
        .slice(past.length)
        .map(({ event }) => event),
    ).to.deep.equal(['order', 'crash', 'outcome']);
  });
});
