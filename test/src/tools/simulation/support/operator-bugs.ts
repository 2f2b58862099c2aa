import { TABLES } from '../../../../../src/durable/data/records.ts';
import type { Activation } from '../../../../../src/durable/executor/activation/activation.ts';
import { isResponse } from '../../../../../src/durable/logic/responses.ts';
import { namesOf } from '../../../../../src/durable/messages/addresses.ts';
import type { Load } from '../../../../../src/durable/messages/executor-messages.ts';
import type { Operation } from '../../../../../src/durable/messages/operations.ts';
import type { Runner } from '../../../../../src/durable/shard/lifecycle/runner.ts';
import type { Lists } from '../../../../../src/durable/shard/queries/lists.ts';
import type { ActorIndex } from '../../../../../src/durable/shard/state/actor-index.ts';
import type { Histories } from '../../../../../src/durable/shard/state/histories.ts';
import type { Expiring, Sweeper } from '../../../../../src/durable/shard/storage/sweeper.ts';
import { type ActorBug, patch } from './actor-bugs.ts';
import { prototypeOf } from './retry-bugs.ts';

const settings = { operator: true, addressing: false, retries: false, restartsMax: 0 };

/** Returns a bug that replaces methods of a class, given the original methods. */
export function bugIn<Class extends object>(
  [path, name]: readonly [string, string],
  what: string,
  invariant: string,
  methodsOf: (original: Class) => Partial<Class> & ThisType<Class>,
  more: ActorBug['settings'] = {},
): ActorBug {
  return {
    what,
    invariants: [invariant],
    settings: { ...settings, ...more },
    async plant() {
      const prototype = await prototypeOf<Class>(path, name);
      return patch(prototype, methodsOf(Object.create(null, Object.getOwnPropertyDescriptors(prototype))));
    },
  };
}

function loadBug(what: string, invariant: string, change: (load: Load) => Partial<Load>): ActorBug {
  return bugIn<Activation>(['executor/activation/activation', 'Activation'], what, invariant, (original) => ({
    load(load, previous) {
      original.load.call(this, load.retry === undefined ? load : { ...load, ...change(load) }, previous);
    },
  }));
}

/** Returns a bug that removes some of the entries that a failed actor has kept. */
function dropBug(what: string, invariant: string, isDropped: (operation: Operation) => boolean): ActorBug {
  return bugIn<Runner>(RUNNER, what, invariant, (original) => ({
    change(actor, event) {
      for (const entry of event === 'retry' ? actor.mailbox.slice(1) : [])
        if (isDropped(entry.operation)) this.complete(actor, null, entry);
      original.change.call(this, actor, event);
    },
  }));
}

const INDEX = ['shard/state/actor-index', 'ActorIndex'] as const;
const HISTORIES = ['shard/state/histories', 'Histories'] as const;
export const RUNNER = ['shard/lifecycle/runner', 'Runner'] as const;

export const OPERATOR_BUGS: readonly ActorBug[] = [
  bugIn<ActorIndex>(
    INDEX,
    'the index keeps the earlier groups of an actor',
    'The index matches the actors',
    (original) => ({
      collect(writes) {
        const own: NonNullable<typeof writes> = [];
        original.collect.call(this, own);
        writes?.push(
          ...own.filter((write) => !('key' in write && write.key[0] === TABLES.member && !write.value)),
        );
      },
    }),
    { operator: false },
  ),
  bugIn<ActorIndex>(
    INDEX,
    'the count of an empty group stays on disk',
    'Counts match the actors',
    (original) => ({
      collect(writes) {
        const own: NonNullable<typeof writes> = [];
        original.collect.call(this, own);
        writes?.push(
          ...own.filter((write) => !('key' in write && write.key[0] === TABLES.group && !write.value)),
        );
      },
    }),
  ),
  bugIn<Histories>(
    HISTORIES,
    'a history records a transition twice',
    'Histories match the events',
    (original) => ({
      add(actor, type, operation, error) {
        if (operation?.kind === 'timer') original.add.call(this, actor, type, operation, error);
        original.add.call(this, actor, type, operation, error);
      },
    }),
  ),
  bugIn<Histories>(
    HISTORIES,
    'the history of a removed actor stays on disk',
    'Removed actors leave nothing',
    () => ({
      clear() {},
    }),
  ),
  bugIn<Lists>(
    ['shard/queries/lists', 'Lists'],
    'a listing loses an actor between pages',
    'A listing yields each actor once',
    (original) => ({
      page(filter, from, countMax) {
        const page = original.page.call(this, filter, from, countMax);
        return from === undefined ? page : { ...page, actors: page.actors.slice(1) };
      },
    }),
  ),
  bugIn<Runner>(
    RUNNER,
    'a retry drops an event from a caller',
    'A retried event takes effect once',
    (original) => ({
      change(actor, event) {
        if (
          event === 'retry' &&
          actor.mailbox.at(0)!.operation.kind === 'post' &&
          actor.summary?.state === '"idle"'
        )
          actor.mailbox.replaceHead({ kind: 'read', ...namesOf(actor.key) });
        original.change.call(this, actor, event);
      },
    }),
  ),
  dropBug('a failed actor forgets its replies', 'A reply survives a failure', isResponse),
  dropBug(
    'a failed actor drops its mailbox',
    'An acknowledged event survives a failure',
    ({ kind }) => kind === 'send',
  ),
  {
    ...loadBug('a skipped delay or promise runs again', '', ({ retry }) =>
      retry!.isSkipping ? { retry: { isSkipping: true, input: undefined } } : {},
    ),
    // A promise may be caught running again before its result has any effect.
    invariants: ['A skipped event has no effect', 'A stored result is not computed again'],
  },
  loadBug(
    'a retry runs a promise whose result is stored',
    'A stored result is not computed again',
    ({ retry }) => (retry!.isSkipping ? {} : { retry: { isSkipping: false, input: undefined }, settled: [] }),
  ),
  loadBug('a retried transition gets new idempotency keys', 'A retry keeps idempotency keys', () => ({
    reservations: [],
  })),
  bugIn<Sweeper<Expiring>>(
    ['shard/storage/sweeper', 'Sweeper'],
    'retention misses the actors that end while it runs',
    'Retention removes only expired actors',
    () => ({ note() {} }),
    { retention: true },
  ),
  bugIn<ActorIndex>(
    INDEX,
    'retention counts from the last change of state',
    'Retention removes only expired actors',
    (original) => ({
      update(actor, status, state) {
        const before = actor.summary;
        if (status !== 'error' || before === undefined)
          return original.update.call(this, actor, status, state);
        actor.summary = { status, state, enteredAt: before.enteredAt };
        this.replace(actor.key, before, actor.summary);
      },
    }),
    { retention: true, failedMs: 200 },
  ),
];
