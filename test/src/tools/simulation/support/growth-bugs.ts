import { importModule } from '../../../../../actors/support/import-module.ts';
import type { SnapshotLog } from '../../../../../src/durable/data/snapshot-log.ts';
import type { Sessions } from '../../../../../src/durable/shard/delivery/sessions.ts';
import type { Replies } from '../../../../../src/durable/shard/responses/replies.ts';
import type { MailboxEntries } from '../../../../../src/durable/shard/state/mailbox-entries.ts';
import { moduleBeside } from '../../../../files.ts';
import { type ActorBug, patch } from './actor-bugs.ts';

/** Loads a class the way a simulated host does, because a TypeScript loader may give this file a separate copy. */
export async function prototypeOf<Instance>(path: string, name: string): Promise<Instance> {
  const url = moduleBeside(`../../../../../src/durable/${path}`, import.meta.url);
  return ((await importModule(url.href))[name] as { readonly prototype: Instance }).prototype;
}

export const GROWTH_BUGS: readonly ActorBug[] = [
  {
    what: 'a reply is not rewritten when the records of its snapshot are replaced',
    invariants: ['Stored replies are complete'],
    plant: async () =>
      patch(await prototypeOf<Replies>('shard/responses/replies', 'Replies'), { detach() {} }),
  },
  {
    what: 'a session is stored with the operations of its tentative entries',
    invariants: [
      'Large snapshots come back',
      'A request gets its own reply',
      'Events are processed exactly once',
    ],
    settings: { lagMs: 15 },
    async plant() {
      const prototype = await prototypeOf<Sessions>('shard/delivery/sessions', 'Sessions');
      const { collect } = prototype;
      return patch(prototype, {
        collect(this: Sessions, writes) {
          collect.call(this, writes);
        },
      });
    },
  },
  {
    what: 'the last patch of a snapshot is not deleted',
    invariants: ['Removed actors leave nothing'],
    async plant() {
      const prototype = await prototypeOf<SnapshotLog>('data/snapshot-log', 'SnapshotLog');
      const remove = prototype.delete;
      return patch(prototype, {
        delete(this: SnapshotLog, key, writes) {
          const { length } = writes;
          remove.call(this, key, writes);
          if (writes.length > length + 1) writes.pop();
        },
      });
    },
  },
  {
    what: 'postponed events are read in reverse order',
    invariants: ['A fan-out reaches every actor'],
    settings: { inMemoryMax: 1 },
    async plant() {
      const prototype = await prototypeOf<MailboxEntries>('shard/state/mailbox-entries', 'MailboxEntries');
      const { readUnloaded } = prototype;
      return patch(prototype, {
        readUnloaded(this: MailboxEntries, mailbox) {
          const entries = readUnloaded.call(this, mailbox);
          return mailbox.key[0] === 'teller' ? entries.reverse() : entries;
        },
      });
    },
  },
];
