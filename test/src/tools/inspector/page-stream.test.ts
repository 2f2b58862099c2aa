import { EventEmitter } from 'node:events';
import { mock } from 'node:test';
import { expect } from 'chai';
import { History } from '../../../../src/tools/inspector/history.ts';
import { PageStream } from '../../../../src/tools/inspector/page-stream.ts';

describe('the updates of a live page', () => {
  afterEach(() => mock.restoreAll());

  async function open() {
    let nowMs = 0;
    let update = (): void => {};
    mock.method(performance, 'now', () => nowMs);
    mock.method(globalThis, 'setInterval', (callback: () => void) => {
      update = callback;
    });
    const events: string[] = [];
    const response = Object.assign(new EventEmitter(), {
      hasRoom: true,
      writeHead() {},
      write(text: string): boolean {
        events.push(JSON.parse(text.slice('data: '.length)).event);
        return this.hasRoom;
      },
    });
    const session = {
      history: new History(),
      clock: { nowMs },
      introduce: async () => ({ world: 'threads', charts: {}, view: { routine: ['heartbeat'] } }),
    };
    await new PageStream(response as never, session as never).begin();
    /** Returns what the page gets in an interval of 200 ms with one message. */
    const tick = (type: string): string[] => {
      events.length = 0;
      nowMs += 200;
      session.clock = { nowMs };
      session.history.add({ messages: [type] } as never);
      update();
      return [...events];
    };
    return { tick, response, events };
  }

  it('come every two seconds for heartbeats, and in the next interval for any other message', async () => {
    const { tick } = await open();
    for (let interval = 1; interval < 10; interval++) expect(tick('heartbeat')).to.deep.equal([]);
    expect(tick('heartbeat')).to.deep.equal(['records', 'clock']);
    expect(tick('propose')).to.deep.equal(['records', 'clock']);
  });

  it('include the clock although the records fill the connection each time', async () => {
    const { tick, response, events } = await open();
    response.hasRoom = false;
    tick('propose');
    response.emit('drain');
    expect(events).to.deep.equal(['records', 'clock']);
  });
});
