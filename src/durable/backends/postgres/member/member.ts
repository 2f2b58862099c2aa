import { addressOf, type Message, nodeOf } from '../../../../../actors/core/address.ts';
import { type Effect, send, warn } from '../../../../../actors/core/effects.ts';
import { CLIENTS, isClients } from '../../../../../actors/core/host.ts';
import type { NodeWorker } from '../../../../../actors/core/worker.ts';
import type { HostedNode, HostedNodeOptions } from '../../../../../actors/hosts/hosted/hosted-node.ts';
import { SharedTime } from '../../../../../actors/hosts/hosted/shared-time.ts';
import { WorkerChannels } from '../../../../../actors/hosts/hosted/worker-channels.ts';
import type { SynodError } from '../../../../../actors/support/errors.ts';
import { Arrivals } from '../../../../../machines/shared/arrivals.ts';
import { sizeMark } from '../../../../../machines/shared/limits.ts';
import { SYSTEM } from '../../../messages/client-messages.ts';
import { SCHEDULE_MACHINE } from '../../../messages/schedules.ts';
import { CALLERS_WAIT_MS_MAX } from '../../../shard/executors/drain.ts';
import { TrialLocks, trialMemory } from '../../../shard/probation/trial-locks.ts';
import type { ShardSettings } from '../../../shard/settings.ts';
import type { Database, Fence, Release, View } from '../../fleet/database.ts';
import { Exchange, type Item } from '../../fleet/exchange/exchange.ts';
import type { ConvertRows } from '../../fleet/exchange/inbox.ts';
import { FailingShards } from '../../fleet/failing-shards.ts';
import { AttemptRelays } from '../../fleet/handover/attempt-relays.ts';
import { Departure } from '../../fleet/handover/departure.ts';
import { DatabaseClock } from '../../fleet/leases/database-clock.ts';
import { Fitness } from '../../fleet/leases/fitness.ts';
import { Lease, type LeaseHolder } from '../../fleet/leases/lease.ts';
import { isOldWorker, receiversOf } from '../../fleet/leases/plan.ts';
import { LoanExecutors } from '../../fleet/lending/loan-executors.ts';
import { PeerProfiles } from '../../fleet/lending/peer-profiles.ts';
import type { FromShardFrame, MemberState, ToShardFrame } from '../../fleet/link-messages.ts';
import { HOLDERS, holderAddressOf } from '../../fleet/link-messages.ts';
import { ShardRun } from '../../fleet/shard-run.ts';
import {
  ClockSkewError,
  LeaseLostError,
  OldProcessError,
  RewoundError,
  ShardDownError,
  ShardFailedError,
} from '../errors.ts';
import { SharedCommits } from './shared-commits.ts';

/** Each shard has its own executor object, so all of them may report a problem of the machines within this time. */
const SAME_WARNING_MS = 10_000;
/**
 * After this part of a lease, no further shard gets a turn until the thread has handled its timers and responses. Shorter
 * slices would make fewer shards share each commit.
 */
const SLICE_PART = 1 / 60;

export interface MemberOptions {
  /** Unique among all processes that ever use the schema. */
  readonly id: string;
  readonly node: string;
  readonly shards: number;
  readonly leaseMs: number;
  readonly database: Database;
  /** Set if a machine has schemas. */
  readonly convertRows?: ConvertRows | undefined;
  readonly services: HostedNodeOptions['services'];
  /** The memory of the {@link SharedTime} that the executors follow too. */
  readonly timeMemory: SharedArrayBuffer;
  /** Undefined for a member that only carries the calls of its clients. */
  readonly actors:
    | { readonly release: Release; readonly settings: ShardSettings; readonly workers: readonly NodeWorker[] }
    | undefined;
  /** Lets the simulator end the run of a shard within a turn, by returning true. */
  readonly endsRun?: (() => boolean) | undefined;
  /** Schedules a call of {@link Member.takeTurn}. */
  readonly wake: () => void;
}

/**
 * The part of a process that uses the database. It runs the shards that its {@link Lease} gives it, and routes the
 * frames between them, the clients of this process, and the other members.
 */
export class Member implements LeaseHolder {
  readonly #options: MemberOptions;
  readonly #time: SharedTime;
  readonly #arrivals = new Arrivals(() => this.#time.referenceMs);
  readonly #databaseClock: DatabaseClock;
  readonly #fitness: Fitness;
  readonly #failing: FailingShards;
  readonly #trialMemory: SharedArrayBuffer;
  readonly #lease: Lease;
  readonly #commits: SharedCommits;
  readonly #exchange: Exchange;
  readonly #channels: WorkerChannels;
  readonly #relays: AttemptRelays;
  readonly #peers: PeerProfiles;
  readonly #departure: Departure;
  readonly #runs = new Map<number, ShardRun>();
  readonly #effects: Effect[] = [];
  /** The shards that have requested a turn, in that order. */
  readonly #due = new Set<number>();
  /** For how long the shards have run since the last renewal, and the lapse that has followed, if any. */
  #busyMs = 0;
  #lapse: SynodError | undefined;
  /** The shard that has last emitted each recent warning. */
  readonly #warned = new Map<string, number>();
  #view: View = { members: [], shards: [] };
  #viewBeforeRewind: View | undefined;
  #problem: SynodError | undefined;
  /** Whether a commit has written since the last renewal. */
  #hasWritten = false;
  #isAwake = false;
  #closed: (() => void) | undefined;

  constructor(options: MemberOptions) {
    const { id: member, leaseMs, database, services, actors } = options;
    const { clock, random } = services;
    const wake = this.#wake;
    this.#options = options;
    this.#channels = new WorkerChannels(actors?.workers ?? []);
    this.#trialMemory = trialMemory(options.shards);
    this.#time = new SharedTime(services, options.timeMemory);
    const databaseClock = new DatabaseClock(this.#time, clock, (aheadMs) =>
      this.#emit(warn(new ClockSkewError(aheadMs))),
    );
    const fitness = new Fitness(leaseMs, clock);
    this.#databaseClock = databaseClock;
    this.#fitness = fitness;
    this.#failing = new FailingShards(member, leaseMs, clock);
    this.#lease = new Lease(
      { member, release: actors?.release, leaseMs, database, clock, databaseClock, fitness, random, wake },
      this,
    );
    this.#commits = new SharedCommits(member, database, clock, {
      committed: (fence, hasWritten) => {
        this.#lease.noteCommitted(fence);
        this.#failing.noteCommitted(fence.shard);
        this.#hasWritten ||= hasWritten;
      },
      fenced: (shard, cause) => {
        this.#failing.noteFailure(shard, cause);
        this.stop(shard);
        // Claiming such a shard again without a pause would keep the database busy.
        if (!this.#failing.has(shard)) this.#lease.refresh();
      },
      damaged: (shard, error) => {
        this.#noteFailure(shard, error);
        this.stop(shard);
      },
      wake,
    });
    this.#exchange = new Exchange({
      member,
      database,
      clock,
      wake,
      receive: (item) => this.#receive(item),
      beginInboxReads: (shards = new Set(this.#runs.keys())) =>
        [...shards].flatMap((shard) => this.#runs.get(shard)?.inbox.beginRead() ?? []),
    });
    this.#peers = new PeerProfiles({
      member,
      send: (other, item) => this.#exchange.send(other, item),
      warn: (warning) => this.#emit(warn(warning)),
      changed: () => {
        for (const { lending } of this.#runs.values()) lending.onChange?.();
      },
    });
    const loans =
      actors &&
      new LoanExecutors({
        channel: this.#channels.open(),
        leaseMs,
        timeMs: this.#time.timeMs,
        described: (profile) => this.#peers.noteOwn(profile),
        warn: (warning) => this.#emit(warn(warning)),
        warnOnce: (topic, warning) => this.#peers.warnings.warnOnce(topic, warning),
      });
    this.#relays = new AttemptRelays({
      borrow: (offer) => (this.#mayBorrow ? loans?.borrow(offer) : undefined),
      member,
      leaseMs,
      clock,
      sendToShard: (shard, from, frame) => this.#sendToShard(shard, from, frame),
      warn: (warning) => this.#emit(warn(warning)),
      wake,
      release: (channel) => {
        // The executors of a closing member wait for the cleanups of the actors on their open channels.
        if (this.#departure.phase === 'staying') channel.close();
      },
    });
    this.#departure = new Departure({
      runs: this.#runs,
      relays: this.#relays,
      lease: this.#lease,
      clock,
      graceMs: actors?.settings.closeGraceMs ?? 0,
      handOver: (shard) => this.handOver(shard),
      wake,
    });
  }

  get nodes(): HostedNode[] {
    return Array.from(this.#runs.values(), ({ node }) => node);
  }

  /** Handles a frame from a client of this process. */
  submit({ shard, frame }: ToShardFrame): void {
    this.#sendToShard(shard, `${CLIENTS}:${this.#options.id}`, frame);
    this.#wake();
  }

  /** Runs the shards for one time slice, and then sends what they have produced in as few requests as possible. */
  takeTurn(): Effect[] {
    this.#channels.bundle(() => this.#runShards());
    this.#departure.advance();
    this.#relays.advance();
    this.#checkProblem();
    if (this.#databaseClock.hasJumped && !this.#lease.isRefreshing) this.#lease.refresh();
    if (this.#lease.hasEnded && this.#exchange.isIdle) {
      this.#closed?.();
      this.#closed = undefined;
    } else {
      this.#commits.advance();
      this.#lease.advance();
      this.#exchange.advance();
    }
    return this.#effects.splice(0);
  }

  /** Hands over the shards, and calls `done` when the running attempts have finished. */
  quiesce(done: () => void): void {
    this.#departure.quiesce(done);
  }

  /** Lets all shards finish their work, frees them, and notifies the other members. */
  close(done: () => void): void {
    this.#closed = done;
    this.#departure.close();
  }

  needs(shard: number): boolean {
    return this.#options.actors !== undefined && this.#departure.needs(shard);
  }

  tokenOf(shard: number): string | undefined {
    return this.#runs.get(shard)?.journal.fence.token;
  }

  start(fence: Fence, run: number, mayFollowDeath: boolean): void {
    const { id, node, shards, services, actors } = this.#options;
    const { shard } = fence;
    const runs = this.#runs;
    const started: ShardRun = new ShardRun({
      nodes: Array.from({ length: shards }, (_, number) => String(number)),
      on: node,
      run,
      services: { ...services, timeMs: this.#time.timeMs, alarm: this.#time.alarm },
      probation: { locks: new TrialLocks(this.#trialMemory, shard), mayFollowDeath },
      journal: this.#commits.open(fence),
      channel: this.#channels.open(),
      settings: {
        ...actors!.settings,
        get inMemoryMax() {
          return actors!.settings.inMemoryMax / runs.size;
        },
      },
      send: (destination, frame) => this.#route(started, destination, frame),
      warn: (warning) => this.#warnOnce(shard, warning),
      failed: (error) => {
        this.#noteFailure(shard, error);
        services.clock.soon(() => runs.get(shard) === started && this.stop(shard));
      },
      wake: () => {
        this.#due.add(shard);
        this.#wake();
      },
      turnBegan: () => {
        if (this.#options.endsRun?.()) this.stop(shard);
      },
      readInbox: () => this.#exchange.readInbox(shard),
      convertRows: this.#options.convertRows,
      leavesToSuccessor: (machine) => this.#leavesToSuccessor(started, machine),
      countShardsHere: () => runs.size,
      arrivals: this.#arrivals,
      process: { id, rank: () => this.#view.members.find((member) => member.id === id)?.rank ?? 0 },
      lending: {
        peers: this.#peers,
        addressOf: (borrower, holder) => holderAddressOf(borrower, holder, shard),
      },
      handover: {
        leaseMs: this.#options.leaseMs,
        rewoundRun: this.#viewBeforeRewind?.shards[shard]?.run ?? 0,
        mayDetach: () => this.#mayDetach,
        patienceMs: () => this.#patienceMs,
      },
    });
    runs.set(shard, started);
    if (this.#departure.phase !== 'staying') started.quiesce();
  }

  stop(shard: number): void {
    const run = this.#runs.get(shard);
    if (run === undefined) return;
    this.#end(run);
    run.channel.close();
  }

  handOver(shard: number): void {
    const run = this.#runs.get(shard)!;
    if (run.state === 'handingOver') return;
    // The attempts of a member that is stopping can only finish while it has their shard.
    const mustKeepShard = run.state === 'settling' && !this.#mayDetach && !run.isHurried;
    if (mustKeepShard) return;
    run.state = 'handingOver';
    const surrender = (): void => {
      if (this.#runs.get(shard) !== run) return;
      this.#end(run);
      this.#relays.add(run);
      this.#lease.surrender(run.journal.fence);
    };
    run.node.drain(surrender, (stop) => stop());
  }

  lost(reason: 'lapsed' | 'rewound'): void {
    // These frames may stem from commits that the database no longer has.
    this.#exchange.dropOutgoing();
    // Only one of a holder and its shard's owner may notice a rewind, so both void the attempts.
    if (reason === 'rewound') this.#viewBeforeRewind = this.#view;
    if (reason === 'rewound') this.#relays.discard();
    else this.#relays.abandon(false);
    const backlog = this.nodes.reduce((sum, node) => sum + node.backlog, 0);
    this.#lapse = new LeaseLostError(this.#options.leaseMs, this.#busyMs, backlog);
    if (reason === 'rewound') this.#emit(warn(new RewoundError()));
    else if (this.#runs.size > 0 || !this.#relays.isEmpty) this.#emit(warn(this.#lapse));
    this.#report();
  }

  distrusts(member: string): void {
    this.#exchange.send(member, { kind: 'standBy' });
  }

  renewed(view: View, hasChanged: boolean): void {
    const { id, actors } = this.#options;
    const fitness = this.#fitness;
    const { isFit } = fitness;
    // If other shards can write, the fault lies with one shard, which would fare no better elsewhere.
    const error = this.#exchange.requester.problem ?? (this.#hasWritten ? undefined : this.#commits.problem);
    this.#hasWritten = false;
    this.#busyMs = 0;
    if (actors !== undefined) fitness.update(error, this.#runs.size > 0, this.#commits.hasProbeFailed);
    if (fitness.isFit !== isFit) this.#lease.refresh();
    this.#view = view;
    this.#relays.noteView(view);
    if (actors !== undefined && !this.#lease.hasEnded) this.#peers.noteView(view);
    this.#failing.noteView(view);
    this.#failing.noteClaims(this.#lease.claimed);
    for (const run of this.#runs.values()) run.noteActorTable(view.actorTable);
    for (const { id: other } of hasChanged || this.#lease.hasEnded ? view.members : [])
      if (other !== id) this.#exchange.send(other, { kind: 'changed' });
    if (!this.#checkProblem() && this.#problem !== undefined) this.#announceProblem();
    this.#report();
  }

  readonly #wake = (): void => {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#options.wake();
  };

  get #mayBorrow(): boolean {
    return this.#departure.phase === 'staying' && !this.#lease.hasLapsed && this.#fitness.isFit;
  }

  get #mayDetach(): boolean {
    return this.#departure.phase !== 'stopping';
  }

  /** A thread that stays blocked for `hungMs` is replaced. The end of the drain cuts the wait short. */
  get #patienceMs(): number {
    const { leaseMs, actors } = this.#options;
    return this.#departure.phase === 'staying' ? leaseMs : Math.max(leaseMs, actors!.settings.hungMs);
  }

  #runShards(): void {
    const { clock } = this.#options.services;
    const startMs = clock.now();
    let nowMs = startMs;
    // A wake-up from a turn would continue in the same turn of the node, ahead of the response to a renewal.
    this.#isAwake = true;
    for (const shard of this.#due) {
      if (nowMs - startMs >= SLICE_PART * this.#options.leaseMs) break;
      this.#due.delete(shard);
      this.#runs.get(shard)?.node.takeTurn();
      nowMs = clock.now();
    }
    this.#busyMs += nowMs - startMs;
    this.#isAwake = this.#due.size > 0;
    if (this.#isAwake) clock.soon(this.#options.wake);
  }

  #end(run: ShardRun): void {
    this.#runs.delete(run.shard);
    this.#commits.close(run.journal);
    run.node.stop();
    run.locks.close();
  }

  /** A deploy that adds a machine must not strand its first actors on the processes that it replaces. */
  #leavesToSuccessor(run: ShardRun, machine: string): boolean {
    const { id, actors, services } = this.#options;
    if (machine === SCHEDULE_MACHINE || actors!.release.machines.includes(machine)) return false;
    const receivers = receiversOf(this.#view);
    // The caller's process may have joined since the last view. The caller repeats its message.
    if (receivers.length === 0 || receivers.some((member) => member.id === id))
      return this.#lease.isRefreshing;
    if (run.isHurried) return true;
    // The caller's later operations wait behind this one.
    run.hurry(services.clock.now() + CALLERS_WAIT_MS_MAX);
    services.clock.soon(() => this.#runs.get(run.shard) === run && this.handOver(run.shard));
    return true;
  }

  #route({ shard, run }: ShardRun, destination: string, frame: Uint8Array): void {
    if (destination.startsWith(HOLDERS)) {
      this.#send(destination.slice(HOLDERS.length), { kind: 'toHolders', frame });
      return;
    }
    if (!isClients(destination)) {
      this.#sendToShard(Number(destination), String(shard), frame);
      return;
    }
    const isForAll = destination === nodeOf(SYSTEM);
    const members = isForAll
      ? this.#view.members.map(({ id }) => id)
      : [destination.slice(CLIENTS.length + 1)];
    for (const member of members) this.#send(member, { kind: 'fromShard', shard, run, frame });
  }

  #sendToShard(shard: number, from: string, frame: Uint8Array): void {
    const owner = this.#runs.has(shard) ? this.#options.id : this.#ownerOf(shard);
    if (owner !== undefined) this.#send(owner, { kind: 'toShard', shard, from, frame });
  }

  #send(member: string, item: Item): void {
    if (member === this.#options.id) this.#receive(item);
    else this.#exchange.send(member, item);
  }

  /** A frame for a shard that has moved is dropped. Its sender repeats it when it learns of the move. */
  #receive(item: Item): void {
    if (item.kind === 'changed') this.#lease.refresh();
    if (item.kind === 'standBy') this.#lease.standBy();
    if (item.kind === 'problem') this.#noteProblemOf(item);
    if (item.kind === 'profile') this.#peers.receive(item);
    if (item.kind === 'toShard') this.#runs.get(item.shard)?.node.receive(item.frame, item.from);
    if (item.kind === 'toHolders') this.#relays.receive(item.frame);
    if (item.kind !== 'fromShard') return;
    const { shard, run, frame } = item;
    this.#notify<FromShardFrame>({ type: 'fromShard', shard, run, frame, ...sizeMark(frame.byteLength) });
  }

  #ownerOf(shard: number): string | undefined {
    const { members, shards } = this.#view;
    const owner = members.find(({ id }) => id === shards[shard]?.owner);
    return owner === undefined || isOldWorker(owner) ? undefined : owner.id;
  }

  /** Returns whether the member has a new kind of problem, or no longer has any. */
  #checkProblem(): boolean {
    const previous = this.#problem;
    const failing = this.#failing.first;
    const { oldProcesses = [] } = this.#view;
    this.#problem =
      this.#lease.requester.problem ??
      (oldProcesses.length > 0 ? new OldProcessError(oldProcesses) : undefined) ??
      this.#commits.problem ??
      this.#exchange.requester.problem ??
      this.#fitness.problem ??
      (failing && new ShardDownError(failing.shard, failing.cause));
    if (this.#problem?.code === previous?.code) return false;
    if (this.#problem !== undefined) this.#emit(warn(this.#problem));
    this.#announceProblem();
    this.#report();
    return true;
  }

  #announceProblem(): void {
    const { id: member, actors } = this.#options;
    const { code, message } = this.#problem ?? {};
    for (const { id } of actors === undefined || this.#lease.hasEnded ? [] : this.#view.members)
      if (id !== member) this.#exchange.send(id, { kind: 'problem', member, code, message });
  }

  #noteProblemOf({ member, code, message }: Extract<Item, { readonly kind: 'problem' }>): void {
    const problem = code === undefined ? undefined : { code, message: message! };
    // The other member should not give up its shards if this one would fare no better.
    if (problem && !this.#fitness.problemOf(member) && this.#options.actors) this.#commits.probe();
    this.#fitness.noteProblemOf(member, problem);
    this.#report();
  }

  #noteFailure(shard: number, cause: unknown): void {
    const error = new ShardFailedError(shard, cause);
    // Endless repetitions would bury the warning that the shard is down.
    if (!this.#failing.has(shard)) this.#emit(warn(error));
    this.#failing.noteFailure(shard, cause);
    this.#report({ shard, code: error.code, message: error.message });
  }

  #report(failure?: MemberState['failure']): void {
    const view = this.#view;
    const receivers = receiversOf(view);
    this.#notify<MemberState>({
      type: 'memberState',
      members: view.members.map((member) => ({
        id: member.id,
        release: member.release ?? undefined,
        isLeaving: member.isLeaving,
        isLatest: receivers.includes(member),
        problem: this.#fitness.problemOf(member.id),
      })),
      shards: view.shards.map(({ run, sequence }, shard) => ({ run, sequence, owner: this.#ownerOf(shard) })),
      isClaiming: this.#lease.isClaiming,
      keyName: view.keyName,
      failure,
      lapse: this.#lease.hasLapsed ? this.#lapse?.message : undefined,
      problem: this.#problem && { code: this.#problem.code, message: this.#problem.message },
    });
  }

  #warnOnce(shard: number, warning: Error): void {
    const { message } = warning;
    if ((this.#warned.get(message) ?? shard) !== shard) return;
    this.#warned.set(message, shard);
    this.#options.services.clock.after(SAME_WARNING_MS, () => this.#warned.delete(message));
    this.#emit(warn(warning));
  }

  /** Sends a message to the clients of this process, whose link has joined their gateway under the member's id. */
  #notify<Sent extends Message>(message: Sent): void {
    this.#emit(send(addressOf(CLIENTS, this.#options.id), message));
  }

  #emit(effect: Effect): void {
    this.#effects.push(effect);
    this.#wake();
  }
}
