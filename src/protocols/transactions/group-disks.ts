import { nodeOf } from '../../../actors/core/address.ts';
import { unpack } from '../../../actors/encoding/codec.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import type { JournalKey, JournalView } from '../../../actors/storage/journal.ts';
import type { TransactionId } from '../../../machines/shared/transaction-id.ts';
import type { RecordKind } from '../../../machines/two-phase-commit/client-messages.ts';
import type { JournalRecord } from '../../../machines/two-phase-commit/journal.ts';
import {
  type Entry,
  VersionedStore,
} from '../../../machines/two-phase-commit/participant/versioned-store.ts';
import { callEach } from '../../tools/simulation/violation.ts';
import { type DiskListener, nodeOfDisk } from '../../tools/simulation/watch/disk-watch.ts';
import { watchActions } from '../../tools/simulation/watch/instrumented-program.ts';
import type { OpenTwoPhaseCommit } from '../shared/instruments.ts';

/** Receives the transaction group records that leaders and followers write to disk. */
export interface GroupDiskListener {
  recorded?(disk: string, record: JournalRecord): void;
  removed?(disk: string, record: JournalRecord): void;
  lost?(disk: string): void;
}

/** Decodes transaction group records as they reach the disks. */
export class GroupDisks implements DiskListener {
  readonly #listeners: readonly GroupDiskListener[];

  constructor(listeners: readonly GroupDiskListener[]) {
    this.#listeners = listeners;
  }

  put(disk: string, key: JournalKey, value: Uint8Array): void {
    if (key[0] !== 'group') return;
    callEach(this.#listeners, (listener) => listener.recorded?.(disk, recordIn(key, value)));
  }

  deleted(disk: string, key: JournalKey, value: Uint8Array): void {
    if (key[0] !== 'group') return;
    callEach(this.#listeners, (listener) => listener.removed?.(disk, recordIn(key, value)));
  }

  lost(disk: string): void {
    callEach(this.#listeners, (listener) => listener.lost?.(disk));
  }
}

function recordIn([, group]: JournalKey, value: Uint8Array): JournalRecord {
  const [kind, count, participants, refused, transactions] = unpack(value) as [
    RecordKind,
    number,
    string[],
    number[],
    Uint8Array,
  ];
  return { group: group as TransactionId, kind, count, participants, refused, transactions };
}

/** Returns the content of a follower's store on disk. */
export function storedOn(host: SimulatedHost, node: string): (readonly [string, Entry])[] {
  const records = [...host.storeDiskOf(node).records.from('')].filter(({ key }) => key[0] === 'data');
  const view: JournalView = {
    get: () => undefined,
    range: () => records.map(({ key, value }) => [key, value] as const).values(),
  };
  return [...new VersionedStore(view).entries()];
}

/**
 * Defers the checks for decisions that a follower learns from the leader on its own node. Such a decision may
 * depend on unflushed records, and a crash may erase it before any other node learns of it. It is therefore
 * checked only once it is on disk.
 */
export class TentativeDecisions implements GroupDiskListener {
  /** The deferred checks, by node and group. */
  readonly #waiting = new Map<string, Map<TransactionId, (() => void)[]>>();

  watch(program: OpenTwoPhaseCommit): void {
    const { node } = program;
    watchActions(program, 'participant', ['forwardToGroup', 'noteMark'], ({ context, event }) => {
      if (event.type === 'VOTE-REQ' || nodeOf(event.from) !== node) return;
      for (const group of context.groups.keys())
        if (group === event.group || group < event.mark) this.#markTentative(node, group);
    });
  }

  /**
   * Runs a check of a follower's response to a decision, either immediately or, if the decision is tentative,
   * once it is on disk.
   */
  whenDurable(node: string, group: TransactionId, check: () => void): void {
    const waiting = this.#waiting.get(node)?.get(group);
    if (waiting === undefined) check();
    else waiting.push(check);
  }

  recorded(disk: string, { group, kind }: JournalRecord): void {
    if (kind === 'READY') return;
    const ofNode = this.#waiting.get(nodeOfDisk(disk));
    const waiting = ofNode?.get(group) ?? [];
    ofNode?.delete(group);
    for (const check of waiting) check();
  }

  crashed(node: string): void {
    this.#waiting.delete(node);
  }

  #markTentative(node: string, group: TransactionId): void {
    const ofNode = this.#waiting.get(node) ?? new Map<TransactionId, (() => void)[]>();
    this.#waiting.set(node, ofNode);
    if (!ofNode.has(group)) ofNode.set(group, []);
  }
}
