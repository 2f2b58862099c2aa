import { expect } from 'chai';
import { setup } from 'xstate';
import { chartOf } from '../../../../actors/core/inspection/chart.ts';
import type { HistoryRecord } from '../../../../src/tools/inspector/messages.ts';
import {
  statePathsOf,
  takenTransitions,
} from '../../../../src/tools/inspector/page/chart/taken-transitions.ts';
import { FoldedTime } from '../../../../src/tools/inspector/page/timeline/folding.ts';
import { Timeline } from '../../../../src/tools/inspector/page/timeline/timeline.ts';

const state = (atMs: number, after: unknown): HistoryRecord => ({
  atMs,
  event: 'state',
  node: '0',
  actor: '0/door',
  on: 'push',
  before: null,
  after,
});
const frame = { id: '1', from: '0', to: '1', bytes: 1, messages: ['ping'] };
const RECORDS: readonly HistoryRecord[] = [
  { atMs: 0, event: 'start', node: '0', life: 1 },
  state(0, 'closed'),
  { atMs: 1, event: 'send', ...frame },
  state(2, 'open'),
  { atMs: 3, event: 'deliver', ...frame },
  { atMs: 4, event: 'link', from: '0', to: '1', connected: false },
  { atMs: 5, event: 'crash', node: '0', life: 1, reason: 'killed' },
  { atMs: 9, event: 'start', node: '0', life: 2 },
  state(9, 'closed'),
];

describe('Timeline', () => {
  const door = (timeline: Timeline) => timeline.actors.get('0/door')!;

  it('keeps the state when it drops its oldest records, also repeatedly', () => {
    const timeline = new Timeline();
    timeline.take(0, RECORDS.slice(0, 6), []);
    for (const count of [4, 1]) timeline.compact(count);
    expect([timeline.first, timeline.end, timeline.stateAt(door(timeline), 6)?.after]).to.deep.equal([
      5,
      6,
      'open',
    ]);
  });

  it('returns the state of actors, nodes and links at any moment', () => {
    const timeline = new Timeline();
    timeline.take(0, RECORDS, []);
    const states = RECORDS.map((_, at) => timeline.stateAt(door(timeline), at + 1)?.after);
    const down = [undefined, undefined];
    expect(states).to.deep.equal([undefined, 'closed', 'closed', 'open', 'open', 'open', ...down, 'closed']);
    expect(timeline.nodesAt(7)).to.deep.equal([{ node: '0', isUp: false }]);
    expect(timeline.linkAt('0', '1', 5).connected).to.equal(true);
    expect(timeline.linkAt('0', '1', 6).connected).to.equal(false);
    expect(timeline.momentAt(3)).to.equal(5);
    expect(timeline.timeOf(5)).to.equal(3);
  });

  it('replaces its latest records after a rewind', () => {
    const timeline = new Timeline();
    timeline.take(0, RECORDS, []);
    timeline.take(4, [state(3, 'broken')], undefined);
    expect(timeline.end).to.equal(5);
    expect(timeline.stateAt(door(timeline), 5)?.after).to.equal('broken');
    expect(timeline.nodesAt(5)).to.deep.equal([{ node: '0', isUp: true }]);
    expect(timeline.messages[0]?.end).to.equal(undefined);
    timeline.take(5, [{ atMs: 8, event: 'drop', reason: 'lost', ...frame }], undefined);
    expect(timeline.messages[0]?.end).to.include({ at: 5, isLost: true });
  });

  it('starts from a summary when the earliest records were compacted', () => {
    const timeline = new Timeline();
    timeline.take(
      500,
      [state(9, 'open')],
      [{ atMs: 8, event: 'start', node: '0', life: 1 }, state(8, 'closed')],
    );
    expect([timeline.first, timeline.end]).to.deep.equal([500, 501]);
    expect(timeline.stateAt(door(timeline), 500)?.after).to.equal('closed');
    expect(timeline.stateAt(door(timeline), 501)?.after).to.equal('open');
  });
});

describe('FoldedTime', () => {
  it('collapses long idle periods and maps positions back to times', () => {
    const time = new FoldedTime(100);
    for (const atMs of [0, 1, 2, 1000, 1003]) time.add(atMs);
    const position = (atMs: number) => time.positionOf(atMs, 1003);
    expect(position(2)).to.equal(2);
    expect(position(1000)).to.equal(2 + 14);
    expect(position(1003)).to.equal(2 + 14 + 3);
    expect(time.folds(0, 1003, 1003)).to.deep.equal([{ fromMs: 6, toMs: 996 }]);
    for (const atMs of [0, 1.5, 5, 300, 998, 1002])
      expect(time.timeAt(position(atMs), 1003)).to.be.closeTo(atMs, 1e-6);
  });
});

describe('takenTransitions', () => {
  const machine = setup({ guards: { isDone: () => true } }).createMachine({
    id: 'm',
    initial: 'a',
    states: {
      a: { on: { go: 'b', 'x.*': { actions: [] } }, always: { guard: 'isDone', target: 'c' } },
      wait: { after: { 5: 'a' } },
      b: { always: { guard: 'isDone', target: 'c' } },
      c: {
        type: 'parallel',
        states: { one: { initial: 'p', states: { p: { on: { go: 'q' } }, q: {} } }, two: {} },
      },
    },
    on: { back: { target: '.a' } },
  });
  const chart = chartOf(machine);
  const taken = (on: string, before: unknown, after: unknown) =>
    takenTransitions(chart, statePathsOf(chart), { on, before, after }).map(
      ({ source, transition }) => `${source} ${transition.on || 'always'} ${transition.target}`,
    );
  const both = { one: 'p', two: {} };

  it('infers transitions from the event and the states before and after', () => {
    expect(taken('go', 'a', 'b')).to.deep.equal(['m.a go m.b']);
    expect(taken('go', 'a', { c: both })).to.deep.equal(['m.a go m.b', 'm.b always m.c']);
    expect(taken('x.y', 'a', { c: both })).to.deep.equal(['m.a always m.c']);
    expect(taken('go', { c: both }, { c: { ...both, one: 'q' } })).to.deep.equal(['m.c.one.p go m.c.one.q']);
    expect(taken('back', { c: both }, 'a')).to.deep.equal(['m back m.a']);
  });

  it('matches only delayed and completion transitions for an unnamed event', () => {
    expect(taken('', 'wait', 'a')).to.deep.equal(['m.wait xstate.after.5.m.wait m.a']);
    expect(taken('', 'b', 'a')).to.deep.equal([]);
  });

  it('returns no transitions if the chart has no matching path', () => {
    expect(taken('another', 'b', 'a')).to.deep.equal([]);
  });
});
