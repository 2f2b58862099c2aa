import type { ClientAnswer } from '../../../machines/eventual/client-messages.ts';
import { countOperations } from '../../../machines/eventual/encoding/operations.ts';
import type { ReplicaContext } from '../../../machines/eventual/replica/replica-context.ts';
import type { ServerState } from '../../../machines/eventual/replica/server-state.ts';
import { digestOf, WriteSet } from '../../../machines/eventual/versions/write-set.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { watchActions } from '../../tools/simulation/watch/instrumented-program.ts';
import type { RunCheck } from '../../tools/simulation/watch/violation-recorder.ts';
import { forEventual } from '../shared/instruments.ts';
import { AcknowledgedWritesAreDurable } from './invariants/acknowledged-writes-are-durable.ts';
import { CausalOrderIsTransitive } from './invariants/causal-order-is-transitive.ts';
import { DotsAreUnique } from './invariants/dots-are-unique.ts';
import { checkHeld } from './invariants/held-versions-are-stored.ts';
import { checkKept } from './invariants/kept-versions-are-concurrent.ts';
import { checkAcknowledged } from './invariants/logs-retain-unacknowledged-writes.ts';
import { checkReceipt } from './invariants/receipts-are-durable.ts';
import { checkStart } from './invariants/starts-from-disk.ts';
import { type ServerDisk, type ServerDiskListener, ServerDisks } from './server-disks.ts';
import { type Write, WriteHistory, writesIn } from './write-history.ts';

/**
 * A server's state is checked before these actions, because it may have changed or is about to be exposed.
 */
const CHECKED = [
  'read',
  'rejectRead',
  'replyBehind',
  'gather',
  'applyPiece',
  'ignorePiece',
  'gossip',
  'collectShared',
];
/** Actions that an idle server never performs. An idle server only gossips. */
const BUSY = [
  'write',
  'replyUnattached',
  'replyGap',
  'acknowledgeDuplicate',
  'handleEntries',
  'handleReceipt',
  'respondToProbe',
  'beginSending',
  'askForFirstPiece',
  'forwardNext',
  'replySyncGone',
  'applyPiece',
  'ignorePiece',
];
const NOTHING = new WriteSet();

/**
 * Checks the invariants of the eventually consistent store during a run, and exposes the contexts of its
 * servers.
 */
export class ServerWatch {
  readonly history = new WriteHistory();
  readonly disks: ServerDisks;
  readonly lost: LostWrites;
  /** The replica context of each server. */
  readonly contexts = new Map<string, ReplicaContext>();
  readonly #acknowledgedWrites = new AcknowledgedWritesAreDurable();
  readonly #runCheck: RunCheck;
  readonly #members: () => readonly string[];
  /** Each server's own writes that are not on disk yet. */
  readonly #pending = new Map<string, Map<string, Write>>();
  readonly #checkedDigests = new Map<string, string>();
  #busy = 0;
  #collected = 0;

  constructor(runCheck: RunCheck, members: () => readonly string[]) {
    this.#runCheck = runCheck;
    this.#members = members;
    this.lost = new LostWrites(this.history, () => this.disks.all);
    const onDisk: ServerDiskListener = {
      changed: (node, { held, versions, siblings }) => {
        checkHeld(`${node} on disk`, this.history.all, held, versions);
        checkKept(`the store of ${node}`, siblings);
      },
    };
    this.disks = new ServerDisks(this.history, [
      new DotsAreUnique(this.history),
      new CausalOrderIsTransitive(this.history),
      this.#acknowledgedWrites,
      this.lost,
      onDisk,
    ]);
  }

  /** The number of actions other than gossip that the servers have performed. */
  get busy(): number {
    return this.#busy;
  }

  get collected(): number {
    return this.#collected;
  }

  /** Checks a server's response to a client. */
  onResponse(node: string, response: ClientAnswer): void {
    if (response.type === 'written')
      this.#acknowledgedWrites.onAcknowledged(node, response.attachment, response.number, this.disks);
  }

  readonly instrument = forEventual((program) => {
    const { node, inputs } = program;
    const { state } = inputs.replica;
    this.#pending.set(node, new Map());
    this.#checkedDigests.delete(node);
    // Copy the set, because the server may have been loaded with another copy of the WriteSet class.
    const held = new WriteSet(state.held.ranges);
    this.#runCheck(() =>
      checkStart(node, { held, versions: this.#versionsOf(node, state) }, this.disks.of(node)),
    );
    this.#watchState(node, state);
    const watch = (actions: readonly string[], check: Parameters<typeof watchActions>[3]) =>
      watchActions(program, 'replica', actions, (args) => this.#runCheck(() => check(args)));
    watch(['writeStartRecords'], ({ context }) => this.contexts.set(node, context));
    watch(BUSY, () => {
      this.#busy += 1;
    });
    watch(CHECKED, () => this.#checkMemory(node, state));
    watch(['gather'], ({ context }) => this.#recordAccepted(node, context));
    watch(['applyPiece'], ({ context: { sync }, event }) => {
      if (sync.piece === 0 || sync.nonce === event.nonce) return;
      const details = `${node} applies piece ${event.piece} of another transfer than its earlier pieces`;
      throw new Violation('transfers are not mixed', details);
    });
    watch(['handleReceipt'], ({ event }) => {
      if (this.#members().includes(String(event.sender)))
        checkReceipt(String(event.sender), event.held, this.disks.of(String(event.sender)));
    });
  });

  #watchState(node: string, state: ServerState): void {
    const { log } = state;
    const write = state.write.bind(state);
    state.write = (writes) => {
      const result = write(writes);
      for (const { run } of result.runs)
        for (const own of writesIn(run)) this.#pending.get(node)?.set(`${own.origin}:${own.counter}`, own);
      return result;
    };
    const acknowledged = log.acknowledged.bind(log);
    let checked = state.acknowledged;
    log.acknowledged = (counter) => {
      const { first = state.counter + 1 } = log;
      acknowledged(counter);
      const last = (log.first ?? state.counter + 1) - 1;
      const others = this.#members().filter((member) => member !== node);
      const reachable = others.filter((other) => this.contexts.get(node)!.routes.has(Number(other)));
      const known = others.filter((other) => this.contexts.get(node)!.members.has(Number(other)));
      this.#runCheck(() => {
        checkAcknowledged(node, state.origin, { first, last }, this.#disksOf(reachable));
        checkAcknowledged(
          node,
          state.origin,
          { first: checked + 1, last: state.acknowledged },
          this.#disksOf(known),
        );
      });
      checked = state.acknowledged;
    };
    const collect = state.collect.bind(state);
    state.collect = (upTo, isPinned) => {
      const before = state.versions.tombstones;
      const uncollectable = collect(upTo, isPinned);
      this.#collected += before - state.versions.tombstones;
      return uncollectable;
    };
  }

  /** Assigns counters to the queued client writes, in the same way as the server is about to. */
  #recordAccepted(node: string, { state, waiting }: ReplicaContext): void {
    let { counter } = state;
    for (const { attachment, number, operations } of waiting) {
      const first = counter + 1;
      counter += countOperations(operations);
      this.#acknowledgedWrites.onAccepted(node, attachment, number, {
        origin: state.origin,
        first,
        last: counter,
      });
    }
  }

  #checkMemory(node: string, state: ServerState): void {
    const digest = `${digestOf(state.applied.ranges)} ${state.versions.digests.versions}`;
    if (this.#checkedDigests.get(node) === digest) return;
    this.#checkedDigests.set(node, digest);
    const pending = [...(this.#pending.get(node)?.values() ?? [])].filter(
      ({ origin, counter }) => this.history.find(origin, counter) === undefined,
    );
    const kept = this.#versionsOf(node, state);
    checkHeld(node, [...this.history.all, ...pending], state.applied, kept);
    checkKept(node, kept);
  }

  /** Returns the versions that a server has in memory, by key. */
  #versionsOf(node: string, { versions }: ServerState): Map<string, Write[]> {
    const { origins, counters } = versions.index.notIn(NOTHING);
    const kept = new Map<string, Write[]>();
    for (const [index, origin] of origins.entries()) {
      const counter = counters[index]!;
      const write =
        this.history.find(origin, counter) ?? this.#pending.get(node)?.get(`${origin}:${counter}`);
      if (write === undefined) continue;
      const ofKey = kept.get(write.key);
      if (ofKey === undefined) kept.set(write.key, [write]);
      else ofKey.push(write);
    }
    return kept;
  }

  #disksOf(nodes: readonly string[]): ReadonlyMap<string, ServerDisk> {
    return new Map(nodes.map((node) => [node, this.disks.of(node)]));
  }
}

/**
 * Tracks the writes that were on no disk right after a disk was lost. Only these may be missing at the end of
 * a run.
 */
export class LostWrites implements ServerDiskListener {
  readonly #history: WriteHistory;
  readonly #disks: () => readonly ServerDisk[];
  readonly #lost = new Set<Write>();
  /** The servers that have lost a disk. */
  readonly servers = new Set<string>();

  constructor(history: WriteHistory, disks: () => readonly ServerDisk[]) {
    this.#history = history;
    this.#disks = disks;
  }

  lost(node: string): void {
    this.servers.add(node);
    const held = this.#disks().map((disk) => disk.held);
    for (const write of this.#history.all)
      if (!held.some((one) => one.has(write.origin, write.counter))) this.#lost.add(write);
  }

  /** Returns whether a write is allowed to be missing. It may still have survived in a server's memory. */
  has(write: Write): boolean {
    return this.#lost.has(write);
  }

  get size(): number {
    return this.#lost.size;
  }
}
