import type { Handler } from './handler.ts';

/*
 * A pause takes effect once the executor has confirmed that it starts no further attempt. The actor then stays on that
 * executor, in the state `running`, until its promises have finished. See `Reports`.
 */

export const pause: Handler<'pause'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: false,

  accept(operation, actor, { caller }, { intake }) {
    if (actor?.exists !== true) return 'noActor';
    return actor.staysPaused ? null : intake.enqueue(actor, operation, caller);
  },

  process(_, actor, { runner, activations, directory }, entry) {
    const { state, record } = actor;
    if (state === 'absent') runner.complete(actor, { kind: 'noActor' });
    else if (state === 'done') runner.complete(actor, { kind: 'ended' });
    else if (state === 'failed') runner.complete(actor, { kind: 'failed', error: record!.error });
    else if (state === 'running' && actor.execution.pause !== 'confirmed') activations.pause(actor, entry);
    else {
      runner.complete(actor, null, entry);
      directory.setPaused(actor, true);
      if (state === 'running' || state === 'paused') runner.releaseCallers(actor);
      else runner.change(actor, 'pause');
    }
  },
};

export const resume: Handler<'resume'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: false,

  accept(operation, actor, { caller }, { intake }) {
    if (actor?.exists !== true) return 'noActor';
    // Only `retry` makes a failed actor run again, so this call must not succeed.
    if (actor.state === 'failed')
      return intake.reply(caller!, actor, { kind: 'failed', error: actor.record!.error });
    return actor.isPaused || actor.mailbox.controls > 0 ? intake.enqueue(actor, operation, caller) : null;
  },

  /**
   * The entry keeps its place after it has taken effect. Its caller is acknowledged once the actor is loaded, so that
   * resuming many actors cannot load them faster than the executors work.
   */
  process(_, actor, { runner, activations, mailboxes, directory, clock }, entry) {
    if (!actor.isPaused) {
      runner.complete(actor, null, entry);
      return;
    }
    directory.setPaused(actor, false);
    if (actor.state === 'running') {
      activations.resume(actor);
      mailboxes.acknowledge(entry);
    } else {
      runner.change(actor, actor.record!.restartMs > clock.timeMs() ? 'backOff' : 'load');
    }
  },
};
