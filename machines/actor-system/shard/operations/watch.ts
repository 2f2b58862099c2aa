import { keyOf } from '../../messages/addresses.ts';
import type { Handler } from './handler.ts';

export const watch: Handler<'watch'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: true,

  accept(operation, actor, _, { intake, watchers }) {
    if (actor !== undefined) return intake.enqueue(actor, operation, undefined);
    watchers.notifyOfAbsence(keyOf(operation), operation.watcher);
    return null;
  },

  process: ({ watcher }, actor, { watchers }) => watchers.watch(actor, watcher),
};

export const unwatch: Handler<'unwatch'> = {
  needs: { actor: true, inbox: 'never' },
  isPostponable: true,

  accept: (operation, actor, _, { intake }) =>
    actor === undefined ? null : intake.enqueue(actor, operation, undefined),

  process({ watcher }, actor, { directory }) {
    if (actor.removeWatcher(watcher)) directory.noteChanged(actor);
  },
};
