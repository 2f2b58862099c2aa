import type { Address, Message } from '../../../../actors/core/address.ts';
import type { Effect } from '../../../../actors/core/effects.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { batchReader, loadAcceptorRecords } from '../../../../machines/paxos/acceptor/acceptor-records.ts';
import type { Slot } from '../../../../machines/paxos/ballot.ts';
import { recall } from '../../../../machines/paxos/replica/decided-range.ts';
import { replica } from '../../../../machines/paxos/replica/replica.ts';
import type { PaxosSettings } from '../../../../machines/paxos/settings.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { addChunk, counter, openChunk } from '../../replication/counter.ts';
import { RoleDriver } from '../../role-driver.ts';
import { ballot, NODES, settings } from '../values.ts';

export const CLIENT = 'clients/one';
const BALLOT = ballot(1, 'b');

/** Returns the chunk for a slot. Slot 1 opens session 1, and every later slot adds 1 to the counter `x`. */
export function chunkOf(slot: Slot): Uint8Array {
  return slot === 1 ? openChunk() : addChunk(1, slot - 1, [['x', 1]]);
}

/** Returns a driver for the replica of node a. Its store writes complete only when the test calls `flush`. */
export function replicaOn(journal = new MemoryJournal(), overrides: Partial<PaxosSettings> = {}) {
  const state = new ReplicatedState(journal, [counter]);
  const input = {
    node: 'a',
    nodes: NODES,
    settings: settings(overrides),
    state,
    readClock: () => ({ clock: 'stopped', readingMs: 0 }),
    readBatch: batchReader(journal),
    nonce: 0,
    floorAtStart: loadAcceptorRecords(journal).floor,
    recalled: recall(journal, state.applied, loadAcceptorRecords(journal).accepted),
  };
  const role = new RoleDriver(replica, 'a/replica', input);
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
    journal,
    receive,
    /** Store transactions that have not been flushed yet. */
    behind,
    pass: (ms: number) => noted(role.pass(ms)),
    /** Commits all pending store transactions in order. */
    flush: () => {
      const effects: Effect[] = [];
      for (let next = behind.shift(); next !== undefined; next = behind.shift()) {
        journal.commit(next.writes, () => {});
        effects.push(...receive({ type: 'persisted', token: next.token }, 'a/replica'));
      }
      return effects;
    },
    progress: (node: string, applied: Slot, durable = 0) =>
      receive({ type: 'progress', applied, durable, floor: 1 }, `${node}/replica`),
    /** Delivers a decision that includes its batch. */
    decide: (slot: Slot, chunk = chunkOf(slot)) =>
      receive({ type: 'decision', ballot: BALLOT, slot, batch: [chunk] }, 'b/commander/x'),
    leads: (leader: string | undefined) => receive({ type: 'leadership', leader }, 'a/leader'),
    request: (chunk: Uint8Array, key: number | string, from: Address = CLIENT, client?: Address) =>
      receive({ type: 'request', chunk, key, ...(client === undefined ? {} : { client }) }, from),
    query: (id: number, linearizable: boolean) =>
      receive({ type: 'query', id, linearizable, queries: [['counter', 'x']] }, CLIENT),
    catchUp: (node: string, fromSlot: Slot) => receive({ type: 'catchUp', fromSlot }, `${node}/replica`),
  };
}

/** Returns a driver for a replica that has caught up with a majority. */
export function currentReplica(overrides: Partial<PaxosSettings> = {}, journal = new MemoryJournal()) {
  const driver = replicaOn(journal, overrides);
  driver.progress('b', 0);
  return driver;
}
