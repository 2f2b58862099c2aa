import { expect } from 'chai';
import { framesIn } from '../../../../actors/hosts/hosted/bundles.ts';
import { WorkerChannels } from '../../../../actors/hosts/hosted/worker-channels.ts';

describe('the channels to a shared worker', () => {
  function open() {
    const messages: string[] = [];
    const post = (bundle: Uint8Array): void => {
      messages.push(
        framesIn(bundle)
          .map(({ channel, frame }) => `${channel}:${frame.byteLength}`)
          .join(' '),
      );
    };
    const channels = new WorkerChannels([{ charts: {}, post, listen() {} }]);
    return { messages, channels, first: channels.open(), second: channels.open() };
  }

  it('send the frames of one turn in one message, and any other frame immediately', () => {
    const { messages, channels, first, second } = open();
    channels.bundle(() => {
      first.workers[0]!.post(new Uint8Array(3));
      second.workers[0]!.post(new Uint8Array(4));
      first.close();
    });
    second.workers[0]!.post(new Uint8Array(5));
    expect(messages).to.deep.equal(['1:3 2:4 1:0', '2:5']);
  });

  it('drop the frames of a closed channel', () => {
    const { messages, first } = open();
    first.close();
    first.workers[0]!.post(new Uint8Array(3));
    first.close();
    expect(messages).to.deep.equal(['1:0']);
  });

  it('begin a new message after a large frame', () => {
    const { messages, channels, first } = open();
    channels.bundle(() => {
      for (const bytes of [100_000, 1, 2]) first.workers[0]!.post(new Uint8Array(bytes));
    });
    expect(messages).to.deep.equal(['1:100000', '1:1 1:2']);
  });
});
