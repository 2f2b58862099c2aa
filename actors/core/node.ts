import type { AnyMachineSnapshot } from 'xstate';
import { isReserved, packFrames, unpackFrame } from '../encoding/codec.ts';
import { estimateBytes } from '../encoding/plain-data.ts';
import type { Journal, JournalWrite } from '../storage/journal.ts';
import { CongestedLinkError } from '../support/errors.ts';
import { checkOption } from '../support/options.ts';
import type { Envelope, Message, Received, Stamp } from './address.ts';
import { type Address, addressOf, nodeOf } from './address.ts';
import type { DoneEvent, PersistedEvent } from './effects.ts';
import { isClients } from './host.ts';
import { IDLE_MS, IdleWatch, type Quiet } from './idle-watch.ts';
import { type Chart, chartOf } from './inspection/chart.ts';
import type { NodeContents } from './inspection/probe.ts';
import type { NodeTally, NodeTraffic } from './inspection/tally.ts';
import type { ClientQuery, ClientQueryResult } from './inspection/views.ts';
import {
  ACTOR_SELECTION,
  type ActorSelection,
  type ActorView,
  CLIENT_QUERY_KIND,
  type NodeQuery,
  type NodeResponses,
  viewsOf,
} from './inspection/views.ts';
import { Mailbox, type MailboxSettings } from './mailbox.ts';
import { NodeActors, type OutwardEffect } from './node-actors.ts';
import type { PeerDown, Program } from './program.ts';
import { Releases } from './releases.ts';
import type { MeasuredTimes } from './response-times.ts';
import { LARGE_BYTES_MIN, type PeerBusy, RESPONSE, type Receiving, type Timeouts } from './timeouts.ts';
import type { Timer } from './timers.ts';
import type { Cancel, World } from './world.ts';

/** A list of message types, or a test for them. */
export interface MessageTypes {
  includes(type: string): boolean;
}

/** The limits of a node. */
export interface NodeSettings extends MailboxSettings {
  /** The maximum number of frames processed in one turn. */
  readonly framesPerTurnMax: number;
  /**
   * The maximum number of turns waiting for a flush. At this limit, the node waits for the disk before it
   * runs another turn.
   */
  readonly turnsInFlightMax: number;
  /** The maximum time that a lazy message waits for another frame to the same node. */
  readonly lingerMs: number;
}

const DEFAULTS: NodeSettings = {
  framesPerTurnMax: 1024,
  turnsInFlightMax: 64,
  lingerMs: 6,
  mailboxFramesMax: 16_384,
  mailboxBytesMax: 256 * 1024 * 1024,
};

/** The response that a client receives if the node's mailbox is full. The client should retry later. */
export interface RefusedMessage extends Message {
  readonly type: 'refused';
}

/** Asks a node for a {@link ClientProbeReply}. The node itself responds, whatever its program is. */
export type ClientProbe = { readonly type: 'synod.probe'; readonly request: number; readonly sentMs: number };
/**
 * Follows every response that the node has produced before the probe arrived. `limitMs` is the time that the node
 * currently allows a majority to respond.
 */
export type ClientProbeReply = Omit<ClientProbe, 'type'> & {
  readonly type: 'synod.probeReply';
  readonly limitMs: number;
  /** Undefined if the node measures nothing. */
  readonly times: MeasuredTimes | undefined;
};

/** The role in the address of a message that a node or a gateway consumes itself. */
const RUNTIME = 'runtime';

/**
 * The state that determines a node's future behaviour, apart from its journal and store. The objects are
 * live, not copies.
 */
export interface NodeState {
  readonly actors: readonly { readonly address: Address; readonly snapshot: AnyMachineSnapshot }[];
  readonly timers: readonly Timer[];
}

/**
 * The unit of failure: a group of actors that share a mailbox, a clock and a journal, and that run in turns.
 *
 * ```
 *  frames, timers            actors                    journal               releases
 *  ───────────────▶ 1 take ─▶ 2 run until quiet ─▶ 3 commit ─ ─ ─ durable ─ ─▶ 4 send, in order
 *                                    │                                             ▲
 *                                    └── early messages leave here      a turn waits for earlier turns
 * ```
 * A message leaves the node only after the writes that it depends on are on disk, so roles never have to wait
 * for the disk themselves.
 */
export class Node {
  readonly name: string;
  readonly #world: World;
  readonly #settings: NodeSettings;
  readonly #actors: NodeActors;
  readonly #mailbox: Mailbox;
  readonly #releases: Releases;
  #program: Program | undefined;
  /** Undefined if the program has no time limits, or if the world keeps them fixed. */
  #timeouts: Timeouts | undefined;
  #halted = false;
  #turnRequested = false;
  #turnPostponed = false;
  #lingers = false;
  #messages = 0;
  #frames = 0;
  #bytes = 0;
  #responses = 0;
  #cancelWakeUp: Cancel | undefined;
  #wakeUpAtMs = Number.POSITIVE_INFINITY;
  /** Whether timers are suspended. */
  #isPaused = false;
  /** Undefined unless both the host and the program support idle detection. */
  #idleWatch: IdleWatch | undefined;

  // Output collected during the current turn.
  #local: Envelope[] = [];
  /** Messages for local actors that are deferred to the next turn. */
  #later: Envelope[] = [];
  #early: Envelope[] = [];
  /** Messages that are sent after the turn's writes are on disk. */
  #durable: Envelope[] = [];
  /** How many of those need no fence. */
  #unfenced = 0;
  #lazy: Envelope[] = [];
  /** The node's own messages to clients. They leave behind the other messages of the turn. */
  #reports: Envelope[] = [];
  #writes: JournalWrite[] = [];
  #behind: { readonly address: Address; readonly token: number; readonly writes: readonly JournalWrite[] }[] =
    [];

  /** Actors waiting for the current turn to become durable. */
  #awaiting: { readonly address: Address; readonly token: number }[] = [];

  constructor(name: string, world: World, settings: Partial<NodeSettings> = {}) {
    this.name = name;
    this.#world = world;
    this.#settings = { ...DEFAULTS, ...settings };
    this.#mailbox = new Mailbox(this.#settings);
    this.#actors = new NodeActors(name, world, {
      carryOut: (actor, effect) => this.#apply(actor, effect),
      done: (from, to, output) => {
        const message: Omit<DoneEvent, 'from'> = { type: 'done', output };
        this.#local.push({ to, from, message });
      },
      posted: () => {
        this.#idleWatch?.noteInjected();
        this.#requestTurn();
      },
    });
    this.#releases = new Releases(
      (destination, envelopes) => this.#post(destination, envelopes),
      () => this.#linger(),
    );
  }

  /**
   * Loads a program without starting its actors.
   * @throws RoleUnsupportedError if a role uses a feature of XState that a node cannot run.
   */
  load(program: Program): void {
    this.#program = program;
    const world = this.#world;
    this.#timeouts = world.hasFixedTimeouts ? undefined : program.timeouts;
    if ((world.idle ?? world.reaches) !== undefined && program.keepAlives !== undefined)
      this.#idleWatch = new IdleWatch(program.keepAlives, world.clock, (isIdle) => world.idle?.(isIdle));
    this.#actors.load(program);
  }

  /**
   * Runs the actors' first turn.
   * @throws RoleFailedError if a role cannot start.
   */
  begin(): void {
    this.#guarded(() => {
      this.#actors.begin();
      this.#finishTurn();
    });
  }

  /**
   * Queues a frame from a node or from clients. If the mailbox is full, rejects the frame and, for clients,
   * notifies the sender.
   */
  receive(frame: Uint8Array, from: string): void {
    if (this.#halted) return;
    if (!this.#mailbox.add(frame, from)) {
      this.#reject(frame, from);
      return;
    }
    if (isClients(from)) this.#idleWatch?.noteWork();
    this.#requestTurn();
  }

  /**
   * Delivers a message to a local role in a new turn. Programs call this between turns, when asynchronous
   * work completes.
   */
  inject(role: string, message: Message): void {
    if (this.#halted) return;
    const address = addressOf(this.name, role);
    this.#local.push({ to: address, from: address, message });
    this.#idleWatch?.noteInjected();
    this.#requestTurn();
  }

  /**
   * Notes that a frame is arriving slowly. Other messages wait behind it, so neither this node nor the sender may take
   * the silence for a failure.
   */
  noteArriving(from: string): void {
    if (this.#halted || this.#timeouts === undefined) return;
    const message: Receiving = { type: 'synod.receiving' };
    const envelope = { to: addressOf(from, RUNTIME), from: addressOf(this.name, RUNTIME), message };
    if (isClients(from)) {
      // The report waits for the flush, so that a node whose disk has stopped does not keep its clients.
      this.#reports.push(envelope);
      this.#requestTurn();
      return;
    }
    this.#timeouts.noteTransfer(from, 'from');
    this.#post(from, [envelope]);
  }

  /** Notifies the program's `peerWatcher` role that the connection to another node was lost. */
  notePeerDown(peer: string): void {
    this.#timeouts?.times.forget(peer);
    const role = this.#program?.peerWatcher;
    const message: PeerDown = { type: 'peerDown', peer };
    if (role !== undefined) this.inject(role, message);
  }

  /** Crashes the node immediately after it has sent `count` more envelopes of these types to other nodes. */
  killAfter(count: number, types: MessageTypes, kill: () => void): void {
    this.#releases.stopAfter(
      count,
      (envelope) => this.#counts(envelope, types),
      () => {
        this.halt();
        kill();
      },
    );
  }

  /** Undefined unless both the host and the program support idle detection. */
  get quiet(): Quiet | undefined {
    return this.#idleWatch?.quiet;
  }

  /** How to let the program finish its work. Undefined if it needs no time for that. */
  get drain(): Program['drain'] {
    return this.#program?.drain;
  }

  /** Whether the node has lost its journal, and the others have not repaired it yet. Undefined if the program does not say. */
  get isRepairing(): boolean | undefined {
    return this.#program?.isRepairing?.();
  }

  /** Whether a timer of a role may be pending. */
  get hasTimers(): boolean {
    return this.#actors.nextDueMs !== Number.POSITIVE_INFINITY;
  }

  get tally(): NodeTally {
    const { flushes } = this.#world.journal;
    return { messages: this.#messages, frames: this.#frames, flushes, bytes: this.#bytes };
  }

  get traffic(): NodeTraffic {
    return { answers: this.#responses, peers: 0, framesLost: 0, ...this.#world.connections };
  }

  /** The statecharts of the node's machines, by role. */
  get charts(): Readonly<Record<string, Chart>> {
    const { hosted, roles = {} } = this.#program ?? {};
    const charts: Record<string, Chart> = {};
    for (const [name, machine] of Object.entries(hosted?.machines ?? {}))
      charts[name] = { ...chartOf(machine), isHosted: true };
    for (const [name, chart] of Object.entries(hosted?.charts ?? {}))
      charts[name] = { ...chart, isHosted: true };
    if (hosted === undefined || hosted.isWithRoles)
      for (const [role, machine] of Object.entries(roles)) charts[role] ??= chartOf(machine);
    return charts;
  }

  /** Returns the current state of the node's actors, in creation order. A kept actor that has finished needs its `address`. */
  actors(selection?: ActorSelection): readonly ActorView[] {
    const { hosted } = this.#program ?? {};
    const own = hosted === undefined || hosted.isWithRoles ? this.#actors.all : [];
    const finished = selection?.address === undefined ? [] : this.#actors.finished;
    return viewsOf([...own, ...finished, ...(hosted?.actors() ?? [])], selection);
  }

  get contents(): NodeContents {
    const { journal, store, clock } = this.#world;
    return { journal: journal.settled ?? journal, store, running: { ...this.state, nowMs: clock.now() } };
  }

  /** Responds to an inspection query with plain data. */
  answer({ about, selection }: NodeQuery): NodeResponses[keyof NodeResponses] {
    return about === 'actors' ? this.actors(selection) : this[about];
  }

  /** Announces the running actors to a newly attached inspector. */
  announceActors(): void {
    this.#actors.announce();
  }

  /**
   * The node's state, for tools that compare states. Read it only between turns, when nothing is queued, and
   * do not modify it.
   */
  get state(): NodeState {
    const actors: NodeState['actors'][number][] = [];
    for (const { address, snapshot } of this.#actors.all)
      if (snapshot !== undefined) actors.push({ address, snapshot });
    return { actors: actors.concat(this.#actors.finished), timers: this.#actors.timers };
  }

  /**
   * Copies of the messages that wait in this node, either to leave or to be processed, as their recipients will see
   * them. Read it only between turns.
   */
  get waitingMessages(): Envelope[] {
    const local = this.#local.filter(
      ({ message }) => !isReserved(message.type) && message.type !== 'peerDown',
    );
    const leaving = this.#releases.unsent.flatMap((envelope) => packFrames([envelope]));
    return [
      ...structuredClone(local),
      ...[...this.#mailbox.frames, ...leaving].flatMap((frame) => unpackFrame(frame)),
    ];
  }

  /**
   * Suspends timers until {@link resume}, while the host has paused time for all nodes. Incoming frames are
   * still processed.
   */
  pause(): void {
    this.#isPaused = true;
    this.#cancelWakeUp?.();
  }

  resume(): void {
    this.#isPaused = false;
    this.#wakeUpAtMs = Number.POSITIVE_INFINITY;
    this.#idleWatch?.noteWork();
    this.#scheduleWakeUp();
  }

  /** Stops all activity immediately and permanently. */
  halt(): void {
    this.#halted = true;
    this.#cancelWakeUp?.();
  }

  #counts(envelope: Envelope, types: MessageTypes): boolean {
    const destination = nodeOf(envelope.to);
    if (destination === this.name || isClients(destination)) return false;
    const carried = this.#program?.carriedType?.(envelope.message);
    return types.includes(envelope.message.type) || (carried !== undefined && types.includes(carried));
  }

  #requestTurn(): void {
    if (this.#turnRequested || this.#halted) return;
    this.#turnRequested = true;
    this.#world.requestTurn(() => {
      this.#turnRequested = false;
      this.#turn();
    });
  }

  #turn(): void {
    if (this.#halted) return;
    if (this.#releases.waiting >= this.#settings.turnsInFlightMax) {
      // The disk is too far behind. The next completed flush requests the turn again.
      this.#turnPostponed = true;
      return;
    }
    this.#turnPostponed = false;
    // Timers that become due while frames are processed wait for the next turn, because more messages may
    // have arrived by then.
    const nowMs = this.#world.clock.now();
    this.#guarded(() => {
      this.#takeFrames();
      this.#world.turnStep?.('taken');
      this.#actors.deliverPosted();
      this.#deliverLocal();
      // Timers fire after the frames, because a queued message may cancel a timer that is due.
      this.#fireTimers(nowMs);
      this.#finishTurn();
    });
    if (!this.#mailbox.isEmpty) this.#requestTurn();
  }

  #takeFrames(): void {
    // Only the last stamp from each peer counts. Earlier ones would measure a pause of either node, which is over.
    let stamps: Map<string, Stamp> | undefined;
    for (let taken = 0; taken < this.#settings.framesPerTurnMax; taken++) {
      const arrived = this.#mailbox.take();
      if (arrived === undefined) break;
      this.#announceIfLarge(arrived.frame.byteLength);
      try {
        for (const envelope of unpackFrame(arrived.frame)) {
          if (nodeOf(envelope.to) !== this.name || nodeOf(envelope.from) !== arrived.from) continue;
          if (envelope.stamp !== undefined) stamps = (stamps ?? new Map()).set(arrived.from, envelope.stamp);
          if (!this.#consume(envelope)) this.#local.push(envelope);
        }
      } catch (error) {
        this.#world.warn(error as Error);
      }
    }
    for (const [peer, stamp] of stamps ?? []) this.#noteStamp(peer, stamp);
  }

  #noteStamp(peer: string, stamp: Stamp): void {
    const times = this.#timeouts?.times;
    times?.noteStamp(peer, stamp);
    const roundTripMs = times?.takeCongestedMs(peer);
    if (roundTripMs !== undefined) this.#world.warn(new CongestedLinkError(this.name, peer, roundTripMs));
  }

  /** Handles a message that is for the node itself. Returns false if it is for a role. */
  #consume(envelope: Envelope): boolean {
    const { from, message } = envelope;
    const timeouts = this.#timeouts;
    if (timeouts !== undefined && message.type === 'peerBusy') timeouts.extend((message as PeerBusy).bytes);
    else if (message.type === 'synod.receiving') timeouts?.noteTransfer(nodeOf(from), 'to');
    else if (message.type === 'synod.probe') this.#answerProbe(envelope);
    else if (this.#isClientQuery(envelope)) this.#answerClient(envelope);
    else return false;
    return true;
  }

  #answerProbe({ to, from, message }: Envelope): void {
    const { request, sentMs } = message as ClientProbe;
    const limitMs = this.#timeouts?.limitMs(RESPONSE, 0) ?? 0;
    const times = this.#timeouts?.times.measured;
    const reply: ClientProbeReply = { type: 'synod.probeReply', request, sentMs, limitMs, times };
    this.#reports.push({ to: from, from: to, message: reply });
  }

  #isClientQuery({ from, message }: Envelope): boolean {
    if (message.type !== 'synod.query') return false;
    return this.#world.answersClientQueries === true && isClients(nodeOf(from));
  }

  #answerClient({ to, from, message }: Envelope): void {
    const query = message as ClientQuery;
    checkOption(CLIENT_QUERY_KIND, query.about, 'about');
    checkOption(ACTOR_SELECTION, query.selection, 'selection');
    const response: ClientQueryResult = { type: 'synod.result', result: this.answer(query) };
    this.#post(nodeOf(from), [{ to: from, from: to, message: response }]);
  }

  /**
   * Extends the timeouts of this node and its peers before it processes large data. The announcement promises
   * nothing, and leaves in the middle of the turn, because the rest of the turn is what takes long.
   */
  #announceIfLarge(bytes: number): void {
    if (bytes < LARGE_BYTES_MIN) return;
    const timeouts = this.#timeouts;
    if (timeouts === undefined) return;
    timeouts.extend(bytes);
    const from = addressOf(this.name, RUNTIME);
    const message: PeerBusy = { type: 'peerBusy', bytes };
    for (const peer of timeouts.peers())
      if (peer !== this.name) this.#post(peer, [{ to: addressOf(peer, RUNTIME), from, message }]);
    this.#world.flushFrames?.();
  }

  #deliverLocal(): void {
    // The array grows during the loop, because a delivery can send further local messages.
    for (let next = 0; next < this.#local.length; next++) {
      this.#world.checkLocal?.(this.#local);
      const { to, from, message } = this.#local[next]!;
      // A local role can produce large data without having received any.
      if (message.isLarge === true && nodeOf(from) === this.name)
        this.#announceIfLarge(estimateBytes(message));
      // Object spread takes V8's slow path when it sees this many object shapes.
      const event: Received<Message> = Object.assign({}, message, { from });
      this.#actors.deliver(to, event, from);
    }
    this.#local = [];
  }

  #fireTimers(nowMs: number): void {
    // Timers started in this loop wait for the next turn. Otherwise a 0 ms timer that restarts itself would
    // block the thread.
    const { timersStarted } = this.#actors;
    const limits = this.#timeouts && this.#dueMsOf;
    let timer = this.#actors.takeDue(nowMs, timersStarted, limits);
    for (; timer !== undefined; timer = this.#actors.takeDue(nowMs, timersStarted, limits)) {
      this.#timeouts?.noteFired(timer);
      this.#actors.deliver(timer.address, timer.event, undefined);
      this.#deliverLocal();
    }
  }

  readonly #dueMsOf = (timer: Timer): number => {
    const dueMs = this.#timeouts!.dueMsOf(timer);
    // The host would take a long wait for idleness, and stop the time in which it ends.
    if (dueMs - timer.dueMs > IDLE_MS / 2) this.#idleWatch?.noteWork();
    return dueMs;
  };

  #finishTurn(): void {
    this.#deliverLocal();
    this.#world.turnStep?.('ran');
    const writes = this.#withLazyWrites(this.#writes);
    const early = this.#early;
    const durable = this.#durable;
    if (this.#reports.length > 0) durable.push(...this.#reports.splice(0));
    const lazy = this.#lazy;
    this.#writes = [];
    this.#durable = [];
    this.#lazy = [];
    this.#early = [];
    if (writes.length > 0 || this.#behind.length > 0) this.#idleWatch?.noteWork();
    const afterwards = joined(this.#takeAwaiting(), this.#takeBehind());
    const needsFence = durable.length > this.#unfenced && this.#world.journal.isFenced === true;
    this.#unfenced = 0;
    const mustCommit = writes.length > 0 || needsFence;
    if (!mustCommit && this.#releases.waiting === 0) {
      // No flush is pending, so early and durable messages share one frame per destination.
      this.#releases.release({ durable: [...early, ...durable], lazy });
      afterwards?.();
    } else {
      // Like messages, background writes depend on state that is not yet durable, so they also wait for the
      // flush.
      const flushed = this.#releases.hold({ durable, lazy, afterwards }, mustCommit);
      // Start the flush first, because it takes longest.
      if (mustCommit) {
        for (const write of writes)
          this.#bytes +=
            ('packed' in write ? write.packed : 'value' in write ? write.value : undefined)?.length ?? 0;
        const timeouts = this.#timeouts;
        timeouts?.beginFlush();
        this.#commit(this.#world.journal, writes, () => {
          timeouts?.endFlush();
          this.#world.turnStep?.('durable');
          flushed();
          if (this.#turnPostponed || !this.#mailbox.isEmpty) this.#requestTurn();
        });
        this.#world.turnStep?.('committed');
      }
      this.#releases.release({ durable: early, lazy: [] });
    }
    if (this.#later.length > 0) {
      this.#local.push(...this.#later);
      this.#later = [];
      this.#requestTurn();
    }
    this.#idleWatch?.check(this.#actors);
    this.#scheduleWakeUp();
  }

  #withLazyWrites(writes: JournalWrite[]): JournalWrite[] {
    if (writes.length === 0) return writes;
    const lazy = this.#program?.takeLazyWrites?.();
    if (lazy !== undefined) writes.push(...lazy);
    return writes;
  }

  /**
   * Returns a function that notifies the actors waiting for this turn to become durable, or undefined if
   * there are none.
   */
  #takeAwaiting(): (() => void) | undefined {
    const awaiting = this.#awaiting;
    if (awaiting.length === 0) return undefined;
    this.#awaiting = [];
    return () => {
      for (const { address, token } of awaiting) {
        const message: PersistedEvent = { type: 'persisted', token };
        this.#local.push({ to: address, from: address, message });
      }
      this.#requestTurn();
    };
  }

  /**
   * Returns a function that commits the turn's background writes to the store, or undefined if there are
   * none.
   */
  #takeBehind(): (() => void) | undefined {
    const behind = this.#behind;
    if (behind.length === 0) return undefined;
    this.#behind = [];
    return () => {
      for (const { address, token, writes } of behind) {
        const event: PersistedEvent = { type: 'persisted', token };
        this.#commit(this.#world.store, writes, () => {
          this.#local.push({ to: address, from: address, message: event });
          this.#requestTurn();
        });
      }
    };
  }

  #commit(journal: Journal, writes: readonly JournalWrite[], durable: () => void): void {
    if (this.#halted) return;
    journal.commit(writes, () => {
      if (!this.#halted) this.#guarded(durable);
    });
  }

  /** Schedules the sending of lazy envelopes that no other frame picks up within `lingerMs`. */
  #linger(): void {
    if (this.#lingers) return;
    this.#lingers = true;
    this.#world.clock.after(this.#settings.lingerMs, () => {
      this.#lingers = false;
      if (!this.#halted) this.#guarded(() => this.#releases.sendLingering());
    });
  }

  #scheduleWakeUp(): void {
    const dueMs = this.#actors.nextDueMs;
    if (this.#halted || this.#isPaused || dueMs === this.#wakeUpAtMs) return;
    this.#cancelWakeUp?.();
    this.#wakeUpAtMs = dueMs;
    if (dueMs === Number.POSITIVE_INFINITY) return;
    const { clock, afterRunning } = this.#world;
    const ms = Math.max(0, dueMs - clock.now());
    const wakeUp = () => {
      this.#wakeUpAtMs = Number.POSITIVE_INFINITY;
      this.#requestTurn();
    };
    this.#cancelWakeUp = afterRunning === undefined ? clock.after(ms, wakeUp) : afterRunning(ms, wakeUp);
  }

  #apply(actor: Address, effect: OutwardEffect): void {
    switch (effect.effect) {
      case 'send': {
        const envelope: Envelope = { to: effect.to, from: actor, message: effect.message };
        if (nodeOf(effect.to) === this.name)
          (effect.when === 'lazy' || this.#follows(envelope) ? this.#later : this.#local).push(envelope);
        else if (effect.when === 'early') this.#early.push(envelope);
        else if (effect.when === 'lazy') this.#lazy.push(envelope);
        else {
          this.#durable.push(envelope);
          if (effect.isUnfenced) this.#unfenced += 1;
        }
        return;
      }
      case 'persist':
        // No spread, because a snapshot can have more writes than a call can have arguments.
        for (const write of effect.writes) this.#writes.push(write);
        return;
      case 'awaitDurable':
        this.#awaiting.push({ address: actor, token: effect.token });
        return;
      case 'persistBehind':
        this.#behind.push({ address: actor, token: effect.token, writes: effect.writes });
        return;
      case 'warn':
        this.#world.warn(effect.error);
        return;
      default:
        effect satisfies never;
    }
  }

  /**
   * Returns whether an earlier message with the same sender and recipient is deferred to the next turn. Such
   * messages must stay in order.
   */
  #follows({ to, from }: Envelope): boolean {
    return this.#later.some((earlier) => earlier.to === to && earlier.from === from);
  }

  #post(destination: string, envelopes: readonly Envelope[]): void {
    // Retries to an unreachable node change nothing until the host restarts or reconnects that node.
    if (this.#world.reaches?.(destination) !== false) this.#idleWatch?.noteSent(envelopes);
    // An oversized message to a client is an application error. An oversized message to a role is a bug
    // that stops the node.
    const frames = isClients(destination)
      ? this.#packResponses(envelopes)
      : this.#packStamped(destination, envelopes);
    if (isClients(destination)) {
      this.#responses += envelopes.length;
    } else {
      this.#messages += envelopes.length;
      this.#frames += frames.length;
      for (const frame of frames) this.#announceIfLarge(frame.byteLength);
    }
    for (const frame of frames) this.#world.send(destination, frame);
  }

  #packStamped(peer: string, envelopes: readonly Envelope[]): Uint8Array<ArrayBuffer>[] {
    const times = this.#timeouts?.times;
    const stamp = times?.stampFor(peer);
    const frames = packFrames(
      stamp === undefined ? envelopes : envelopes.with(0, { ...envelopes[0]!, stamp }),
    );
    for (const frame of frames) times?.noteSent(peer, frame.byteLength);
    return frames;
  }

  /** Packs the responses that can be sent, and warns of each other one. */
  #packResponses(envelopes: readonly Envelope[]): Uint8Array<ArrayBuffer>[] {
    try {
      return packFrames(envelopes);
    } catch (error) {
      if (envelopes.length > 1) return envelopes.flatMap((envelope) => this.#packResponses([envelope]));
      this.#world.warn(error as Error);
      return [];
    }
  }

  #reject(frame: Uint8Array, from: string): void {
    this.#world.warn(
      new Error(`${this.name}: mailbox full, rejected a frame of ${frame.byteLength} bytes from ${from}`),
    );
    if (!isClients(from)) return; // Roles retry on their own.
    const rejections = new Map<Address, Envelope>();
    try {
      for (const { to, from: client } of unpackFrame(frame)) {
        const message: RefusedMessage = { type: 'refused' };
        rejections.set(client, { to: client, from: to, message });
      }
    } catch (error) {
      this.#world.warn(error as Error);
      return;
    }
    this.#post(from, [...rejections.values()]);
  }

  /** Runs part of a turn. If that part throws, the node stops and the turn's output is discarded. */
  #guarded(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.halt();
      this.#world.failed(error);
    }
  }
}

/** Combines two optional callbacks into one that calls them in order. */
function joined(first: (() => void) | undefined, second: (() => void) | undefined): (() => void) | undefined {
  if (first === undefined || second === undefined) return first ?? second;
  return () => {
    first();
    second();
  };
}
