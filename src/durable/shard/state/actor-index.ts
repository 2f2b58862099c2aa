import type { JournalView } from '../../../../actors/storage/journal.ts';
import { readTable, remove, TABLES, type Writes } from '../../data/records.ts';
import { type ActorKey, idOf, machineOf, uniqueName } from '../../messages/addresses.ts';
import {
  GROUP_COUNT,
  groupMatcher,
  type IndexStatus,
  type StateText,
  type Summary,
  type SummaryFilter,
  withTerms,
} from '../../messages/summary.ts';
import { NO_ATTRIBUTES } from '../../messages/terms.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { ActorRows } from './actor-rows.ts';
import {
  type Group,
  groupWrite,
  memberKey,
  memberWrite,
  newGroup,
  summaryWrite,
  termWrites,
} from './index-records.ts';
import type { ManagedActor } from './managed-actor.ts';

/** Empty groups stay in memory up to this number of groups, because most of them are soon used again. */
const GROUPS_KEPT_MAX = 256;

interface Change {
  readonly key: ActorKey;
  readonly stored: Summary | undefined;
  readonly storedGroup: Group | undefined;
  current: Summary | undefined;
  group: Group | undefined;
}

/**
 * Keeps track of the status, the state and the attributes of every actor of a shard. Changes are written in the same transaction
 * as the actor's record. A macrostep that changes none of them writes nothing.
 */
export class ActorIndex {
  /** Called when an actor has finished or failed permanently. */
  onEnded: ((key: ActorKey, summary: Summary) => void) | undefined;
  /** Called when an actor has been deleted. */
  onRemoved: ((key: ActorKey) => void) | undefined;
  readonly #transaction: Transaction;
  readonly #timeMs: () => number;
  readonly #rows: ActorRows | undefined;
  /** Includes every group that has members in memory or in the journal. */
  readonly #groups = new Map<string, Group>();
  readonly #changedGroups = new Set<Group>();
  readonly #changes = new Map<string, Change>();

  constructor(journal: JournalView, transaction: Transaction, timeMs: () => number, rows?: ActorRows) {
    this.#rows = rows;
    this.#transaction = transaction;
    this.#timeMs = timeMs;
    for (const [, stored] of readTable(journal, [TABLES.group], GROUP_COUNT))
      this.#groupOf(stored.machine, stored).count = stored.count;
  }

  /** Returns the groups that match a filter, including some empty ones. */
  groups(filter: SummaryFilter): Group[] {
    const matches = groupMatcher(filter);
    return [...this.#groups.values()].filter(({ machine, status, state }) => matches(machine, status, state));
  }

  update(actor: ManagedActor, status: IndexStatus, state: StateText, enteredAt?: number): void {
    const before = actor.summary;
    if (before?.status === status && before.state === state) return;
    // An actor never moves backwards in time, so a listing in time order cannot pass it unnoticed.
    const sinceMs = Math.max(enteredAt ?? Math.floor(this.#timeMs()), before?.enteredAt ?? 0);
    actor.summary = withTerms({ status, state, enteredAt: sinceMs }, before?.terms);
    this.replace(actor.key, before, actor.summary, actor.name);
  }

  remove(actor: ManagedActor): void {
    this.replace(actor.key, actor.summary, undefined, actor.name);
    actor.summary = undefined;
    this.onRemoved?.(actor.key);
  }

  /** Replaces the summary of an actor. `before` must be the summary that the index has. */
  replace(
    key: ActorKey,
    before: Summary | undefined,
    after: Summary | undefined,
    name: string = uniqueName(key),
  ): void {
    const storedGroup = before && this.#count(machineOf(key), before, -1);
    const group = after && this.#count(machineOf(key), after, 1);
    const change = this.#changes.get(name);
    if (change === undefined) {
      this.#changes.set(name, { key, stored: before, storedGroup, current: after, group });
    } else {
      change.current = after;
      change.group = group;
    }
    this.#rows?.note(
      key,
      after,
      before === undefined && after !== undefined ? NO_ATTRIBUTES.json : undefined,
    );
    this.#transaction.require();
    if (after?.status === 'done' || after?.status === 'error') this.onEnded?.(key, after);
  }

  /** Like {@link replace}, for two summaries that differ only in their terms. */
  replaceTerms(key: ActorKey, before: Summary, after: Summary): void {
    const name = uniqueName(key);
    const group = this.#groupOf(machineOf(key), before);
    const change = this.#changes.get(name);
    if (change !== undefined) change.current = after;
    else this.#changes.set(name, { key, stored: before, storedGroup: group, current: after, group });
    this.#transaction.require();
  }

  collect(writes: Writes): void {
    if (this.#changes.size === 0) return;
    if (writes !== undefined) {
      for (const { key, stored, storedGroup, current, group } of this.#changes.values()) {
        const id = idOf(key);
        if (group !== storedGroup || current?.enteredAt !== stored?.enteredAt) {
          if (stored !== undefined) writes.push(remove(memberKey(storedGroup!, stored.enteredAt, id)));
          if (current !== undefined) writes.push(memberWrite(group!, current.enteredAt, id));
        }
        if (current?.terms !== stored?.terms) writes.push(...termWrites(id, stored?.terms, current?.terms));
        writes.push(summaryWrite(key, current));
      }
      for (const group of this.#changedGroups) writes.push(groupWrite(group));
    }
    if (this.#groups.size > GROUPS_KEPT_MAX) this.#dropEmptyGroups(writes !== undefined);
    this.#changes.clear();
    this.#changedGroups.clear();
  }

  /** A listing reads the journal, so an emptied group is needed until the journal shows it as empty too. */
  #dropEmptyGroups(isDurable: boolean): void {
    const emptied = [...this.#changedGroups].filter(({ count }) => count === 0);
    if (emptied.length === 0) return;
    const drop = (): void => {
      for (const group of emptied) {
        const { machine, status, state, count } = group;
        const name = groupName(machine, status, state);
        if (count === 0 && this.#groups.get(name) === group) this.#groups.delete(name);
      }
    };
    if (isDurable) this.#transaction.afterDurable(drop);
    else drop();
  }

  #count(machine: string, summary: Summary, change: number): Group {
    const group = this.#groupOf(machine, summary);
    group.count += change;
    this.#changedGroups.add(group);
    return group;
  }

  #groupOf(machine: string, { status, state }: Pick<Summary, 'status' | 'state'>): Group {
    const name = groupName(machine, status, state);
    let group = this.#groups.get(name);
    if (group === undefined) {
      group = newGroup(machine, status, state);
      this.#groups.set(name, group);
    }
    return group;
  }
}

function groupName(machine: string, status: IndexStatus, state: StateText): string {
  return `${status} ${machine.length} ${machine}${state}`;
}
