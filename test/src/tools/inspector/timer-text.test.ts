import { expect } from 'chai';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import type { JsonDescription } from '../../../../src/tools/inspector/api/operator.ts';
import { timerText } from '../../../../src/tools/inspector/drawing/timer-text.ts';
import { shownLines } from '../../cli/actors/description-text.ts';
import * as machines from './timer-machines.ts';

describe('the wording of timers', () => {
  it('names the delay and the state of an event type', () => {
    for (const [type, text] of [
      ['xstate.after.259200000.order.paying.card', 'after 3 d in paying.card'],
      ['xstate.after.1500.(machine).open', 'after 1500 ms in open'],
      ['xstate.after.0.5.ownId', 'after 0.5 ms in ownId'],
      ['xstate.after.0.order', 'after 0 ms in order'],
      ['xstate.after.patience.order.approval', 'after patience in approval'],
      ['remind', undefined],
    ] as const)
      expect(timerText(type)).to.equal(text);
  });

  it('shows the provided durations and the schedules of an actor and its child in synod actors show', async () => {
    await using system = await createTestSystem({
      machines: machines,
    });
    const actor = await system.start('review', { id: 'r' });
    await actor.getSnapshot();
    const lines = shownLines((await actor.describe()) as JsonDescription);
    expect(lines.flatMap((line) => /\) +((?:after|on) .*)/.exec(line)?.[1] ?? [])).to.have.members([
      'after 1 h in any state',
      'after 2 h in approval (child reminder)',
      'after computed in approval',
      'after 3 d in approval',
      'on schedule 0 2 1 1 * (Europe/Berlin) in approval',
    ]);
  });
});
