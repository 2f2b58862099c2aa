import { expect } from 'chai';
import { withCommands } from '../../../../src/cli/actors/remedies.ts';
import { aligned } from '../../../../src/cli/actors/table.ts';
import { LoggedProgress } from '../../../../src/cli/output/progress-bar.ts';
import {
  ActorEndedError,
  ActorFailedError,
  CannotRetryError,
  NoSuchActorError,
} from '../../../../src/durable/client/errors.ts';
import { TimeoutError } from '../../../../src/errors.ts';
import type { JsonDescription } from '../../../../src/tools/inspector/api/operator.ts';
import { shownLines } from './description-text.ts';

describe('the output of synod actors', () => {
  it('recommends commands instead of methods and options', () => {
    for (const error of [
      new NoSuchActorError('a'),
      new ActorEndedError('a'),
      new ActorEndedError('a', true),
      new ActorFailedError('a', 'bug'),
      new CannotRetryError('a', 'notFailed'),
      new CannotRetryError('a', 'noInput'),
      new TimeoutError('a', 1),
      new TimeoutError('a', 1, 'nothing was changed. Check `status()`'),
    ])
      expect(withCommands(error).message).not.to.match(/\(\)|system\.|timeoutMs/);
    expect(withCommands(new ActorFailedError('a', 'call retry() unless x')).message).to.include(
      'call retry() unless x',
    );
  });

  it('aligns wide and combining characters', () => {
    expect(
      aligned([
        ['注文', 'a'],
        ['กิ', 'b'],
        ['order', 'c'],
      ]),
    ).to.deep.equal(['注文   a', 'กิ      b', 'order  c']);
  });

  it('shows the last error of an actor that waits for a restart', () => {
    const actor = {
      machine: 'm',
      id: 'a',
      status: 'active',
      enteredAt: 0,
      restartAt: 1,
      timers: [],
      invocations: [],
    };
    const lines = shownLines(actor as unknown as JsonDescription, {
      $error: { name: 'Error', message: 'bug' },
    });
    expect(lines.slice(-2)).to.deep.equal(['Last error', '  Error: bug']);
  });

  it('stops the progress bar if the process exits while it is shown', () => {
    const listeners = process.listenerCount('exit');
    {
      using _ = new LoggedProgress();
      expect(process.listenerCount('exit')).to.equal(listeners + 1);
    }
    expect(process.listenerCount('exit')).to.equal(listeners);
  });
});
