import type { Address, Message } from '../../../actors/core/address.ts';
import type { Effect } from '../../../actors/core/effects.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { initialConfiguration } from '../../../machines/raft/configuration.ts';
import type { Entry } from '../../../machines/raft/log.ts';
import { type ReplicaInput, replica } from '../../../machines/raft/replica.ts';
import type { RaftSettings } from '../../../machines/raft/settings.ts';
import { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import { addChunk, counter, openChunk } from '../replication/counter.ts';
import { RoleDriver } from '../role-driver.ts';
import { settings } from './values.ts';

export const CLIENT = 'clients/one';
export const INITIAL_CONFIGURATION = initialConfiguration(['0', '1', '2']);

/**
 * Returns the entry for an index. Entry 1 opens session 1, and every later entry adds 1 to the counter `x`.
 */
export function commandAt(index: number, term = 1): Entry {
  const chunk = index === 1 ? openChunk() : addChunk(1, index - 1, [['x', 1]]);
  return { term, batch: [chunk] };
}

export function commandsFrom(first: number, count: number, term = 1): Entry[] {
  return Array.from({ length: count }, (_, offset) => commandAt(first + offset, term));
}

/** Returns a driver for the replica of node 0. Its store writes complete only when the test calls `flush`. */
export function replicaOn(store = new MemoryJournal(), overrides: Partial<RaftSettings> = {}) {
  const state = new ReplicatedState(store, [counter]);
  const input: ReplicaInput = {
    node: '0',
    settings: settings(overrides),
    state,
    readClock: () => ({ clock: 'stopped', readingMs: 0 }),
    initialConfiguration: INITIAL_CONFIGURATION,
  };
  const role = new RoleDriver(replica, '0/replica', input);
  const behind: Extract<Effect, { effect: 'persistBehind' }>[] = [];
  const noted = (effects: readonly Effect[]) => {
    for (const effect of effects) if (effect.effect === 'persistBehind') behind.push(effect);
    return effects;
  };
  const receive = (message: Message & Record<string, unknown>, from: Address) =>
    noted(role.receive(message, from));
  return {
    role,
    state,
    store,
    receive,
    /** Store transactions that have not been flushed yet. */
    behind,
    pass: (ms: number) => noted(role.pass(ms)),
    /** Commits all pending store transactions in order. */
    flush: () => {
      const effects: Effect[] = [];
      for (let next = behind.shift(); next !== undefined; next = behind.shift()) {
        store.commit(next.writes, () => {});
        effects.push(...receive({ type: 'persisted', token: next.token }, '0/replica'));
      }
      return effects;
    },
    /** Delivers committed entries from the local server. */
    committed: (first: number, entries: readonly Entry[]) =>
      receive({ type: 'committed', first, entries }, '0/server'),
    caughtUp: () => receive({ type: 'caughtUp' }, '0/server'),
    leads: (leader: string | undefined) => receive({ type: 'leadership', leader }, '0/server'),
    offer: (index: number, from: Address = '1/snapshotSender/0') =>
      receive({ type: 'snapshotOffer', index }, from),
    query: (id: number, linearizable: boolean) =>
      receive({ type: 'query', id, linearizable, queries: [['counter', 'x']] }, CLIENT),
  };
}

/** Returns a driver for a replica that has caught up. */
export function currentReplica(overrides: Partial<RaftSettings> = {}, store = new MemoryJournal()) {
  const driver = replicaOn(store, overrides);
  driver.caughtUp();
  return driver;
}

/** Returns a store with `count` applied entries and an anchor in term 2. Without `counter`, they are deferred. */
export function storeWith(count: number, applications = [counter]): MemoryJournal {
  const store = new MemoryJournal();
  const state = new ReplicatedState(store, applications);
  for (let index = 1; index <= count; index++) {
    state.apply(index, commandAt(index).batch, { term: 2, configuration: INITIAL_CONFIGURATION });
  }
  store.commit(state.takeDirty()!, () => state.persisted());
  return store;
}
