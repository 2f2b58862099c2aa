import { areOtherInputs } from '../../data/input-digest.ts';
import { isKeptPath, keyOf } from '../../messages/addresses.ts';
import { notifiedWaitersOf } from '../mailboxes/kept-callees.ts';
import type { Handler } from './handler.ts';

export const watch: Handler<'watch'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: true,

  // A kept callee only asks about the links of its caller, so it does not wait in a mailbox that may be blocked.
  intercept(operation, _, { directory, watchers, runner }) {
    if (!isKeptPath(operation.watcher.path)) return undefined;
    const caller = directory.find(keyOf(operation));
    if (caller?.record === undefined) return undefined;
    watchers.watch(caller, operation.watcher);
    runner.advance(caller);
    return null;
  },

  accept(operation, actor, _, { intake, watchers }) {
    if (actor !== undefined) return intake.enqueue(actor, operation, undefined);
    watchers.notifyOfAbsence(keyOf(operation), operation.watcher);
    return null;
  },

  process({ watcher, inputDigest }, actor, { watchers }) {
    if (areOtherInputs(inputDigest, actor.record?.inputDigest)) watchers.notifyOfConflict(actor.key, watcher);
    else watchers.watch(actor, watcher);
  },
};

export const unwatch: Handler<'unwatch'> = {
  needs: { actor: true, inbox: 'never' },
  isPostponable: true,

  accept: (operation, actor, _, { intake }) =>
    actor === undefined ? null : intake.enqueue(actor, operation, undefined),

  process({ watcher }, actor, { directory }) {
    const removed = actor.removeWatcher(watcher);
    if (removed === undefined) return;
    const record = actor.record!;
    const [waiter] = record.error === undefined ? [] : notifiedWaitersOf([removed], record.watchers);
    if (waiter !== undefined) record.handledBy ??= keyOf(waiter);
    directory.noteChanged(actor);
  },
};
