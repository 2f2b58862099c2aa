import { type AnyStateMachine, assign, createMachine } from 'xstate';
import type { Migrate } from '../../../../../src/durable/executor/module/machines-module.ts';
import { watch } from '../../../../../src/durable/logic/index.ts';
import type { Release } from './deployed-machines.ts';

export interface AccountContext {
  /** The `item` of each `credit` event, and 'due' for the delay. */
  readonly items: readonly unknown[];
  /** The versions whose migrations have run. */
  readonly migrated: readonly string[];
}

export interface ReleaseOptions {
  readonly version?: string;
  /** The name of the account's initial state. Defaults to 'open'. */
  readonly state?: string;
  readonly delayMs?: number;
  readonly migrate?: Migrate;
}

const teller: AnyStateMachine = createMachine({
  context: { ended: 0 },
  on: {
    pay: { actions: ({ event }) => event.to.send({ type: 'credit', item: event.item }) },
    watch: { actions: ({ self, event }) => watch(self, event.to) },
    'xstate.done.actor.*': { actions: assign({ ended: ({ context }) => context.ended + 1 }) },
  },
});

export function releaseOf({
  version,
  state = 'open',
  delayMs,
  migrate,
}: ReleaseOptions = {}): Required<Omit<Release, 'provide' | 'attributes'>> {
  const account = createMachine({
    ...(version !== undefined && { version }),
    context: { items: [], migrated: [] } as AccountContext,
    initial: state,
    states: {
      [state]: {
        after:
          delayMs === undefined
            ? {}
            : { [delayMs]: { actions: assign({ items: ({ context }) => [...context.items, 'due'] }) } },
      },
      closed: { type: 'final' },
    },
    on: {
      credit: { actions: assign({ items: ({ context, event }) => [...context.items, event.item] }) },
      close: '.closed',
    },
  });
  return { account, teller, migrations: migrate === undefined ? {} : { account: migrate } };
}

/** Returns a release whose migration records itself in the context, whichever version it is called with. */
export function migrating(
  version: string,
  options: ReleaseOptions = {},
): Required<Omit<Release, 'provide' | 'attributes'>> {
  const migrate: Migrate = (snapshot) => {
    const { context } = snapshot as { readonly context: AccountContext };
    return { ...(snapshot as object), context: { ...context, migrated: [...context.migrated, version] } };
  };
  return releaseOf({ ...options, version, migrate });
}
