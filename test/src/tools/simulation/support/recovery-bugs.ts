import type { Reshard } from '../../../../../src/durable/backup/reshard.ts';
import type { Instance } from '../../../../../src/durable/executor/instance/instance.ts';
import { ActorReference } from '../../../../../src/durable/references/actor-reference.ts';
import type { Runner } from '../../../../../src/durable/shard/lifecycle/runner.ts';
import type { Entry, MailboxEntries } from '../../../../../src/durable/shard/state/mailbox-entries.ts';
import type { ManagedActor } from '../../../../../src/durable/shard/state/managed-actor.ts';
import { type ActorBug, patch } from './actor-bugs.ts';
import { bugIn, RUNNER } from './operator-bugs.ts';

const RESTORES = { operator: false, restores: true, mode: 'durable' };
const CHAINS = { operator: false, chains: true, mode: 'durable' };
const MAILBOX = ['shard/state/mailbox-entries', 'MailboxEntries'] as const;

/** Returns a bug that changes the retry of an actor that has failed on the failure or absence of another. */
function retryBug(
  what: string,
  invariant: string,
  change: (actor: ManagedActor, head: Entry) => void,
): ActorBug {
  return bugIn<Runner>(
    RUNNER,
    what,
    invariant,
    (original) => ({
      change(actor, event) {
        const head = actor.mailbox.at(0);
        if (event === 'retry' && head!.retry!.unrepeated?.kind === 'error') change(actor, head!);
        original.change.call(this, actor, event);
      },
    }),
    CHAINS,
  );
}

export const RECOVERY_BUGS: readonly ActorBug[] = [
  bugIn<Instance>(
    ['executor/instance/instance', 'Instance'],
    'a restored actor numbers its children from where the backup stopped',
    'A restore issues no key twice',
    () => ({ setChildFloor() {} }),
    RESTORES,
  ),
  bugIn<MailboxEntries>(
    MAILBOX,
    'a timer that fires after a restore repeats the keys of an earlier timeline',
    'A restore issues no key twice',
    (original) => ({
      create(operation, ...others) {
        const entry = original.create.call(this, operation, ...others);
        if (operation.kind === 'timer') entry.childFloor = undefined;
        return entry;
      },
    }),
    RESTORES,
  ),
  bugIn<MailboxEntries>(
    MAILBOX,
    'a stored mailbox entry yields new keys when it is processed again',
    'A restore keeps the keys in flight',
    (original) => ({
      read(...args) {
        const entries = original.read.apply(this, args);
        return entries.map((entry) => ({ ...entry, childFloor: (entry.childFloor ?? 0) + 500 }));
      },
    }),
    RESTORES,
  ),
  bugIn<Reshard>(
    ['backup/reshard', 'Reshard'],
    'a restore loses the actors of one thread',
    'A restore resumes the backup',
    (original) => ({
      add(source, records) {
        return original.add.call(this, source, source === 0 ? [] : records);
      },
    }),
    RESTORES,
  ),
  retryBug(
    'a retry delivers the stale failure of another actor',
    'A retry reflects the present',
    (actor, head) => {
      actor.mailbox.replaceHead(head.retry!.unrepeated!);
      head.retry = { ...head.retry!, unrepeated: undefined };
    },
  ),
  retryBug('a retry does not wait for the other actor again', 'Repaired chains finish', (_, head) => {
    head.retry = { ...head.retry!, unrepeated: undefined };
  }),
  {
    what: 'describe omits what a failed actor is waiting for',
    invariants: ['Descriptions match the actors'],
    settings: CHAINS,
    async plant() {
      const { describe } = ActorReference.prototype;
      return patch(ActorReference.prototype, {
        async describe(this: typeof ActorReference.prototype, options) {
          const description = await describe.call(this, options);
          return description.status === 'error' ? { ...description, invocations: [] } : description;
        },
      });
    },
  },
  bugIn<ManagedActor>(
    ['shard/state/managed-actor', 'ManagedActor'],
    'a retry repeats a request that its receiver has processed',
    'A repair repeats no request',
    () => ({ hasWatcher: () => false }),
    CHAINS,
  ),
  bugIn<Runner>(
    RUNNER,
    'time alone resets the count of restarts',
    'Slow failures use up the restarts',
    (original) => ({
      change(actor, event) {
        if (event === 'backOff') actor.record!.restartCauses = undefined;
        original.change.call(this, actor, event);
      },
    }),
    { ...CHAINS, restartsMax: 2 },
  ),
];
