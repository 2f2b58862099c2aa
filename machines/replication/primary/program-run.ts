import {
  type Address,
  addressOf,
  type Envelope,
  nodeOf,
  type Received,
} from '../../../actors/core/address.ts';
import { awaitDurable, type Effect, type PersistedEvent, send, warn } from '../../../actors/core/effects.ts';
import type { ProgramContext } from '../../../actors/core/program.ts';
import type { NodeWorker } from '../../../actors/core/worker.ts';
import { unpackFrame } from '../../../actors/encoding/codec.ts';
import { HostedNode } from '../../../actors/hosts/hosted/hosted-node.ts';
import { sizeMark } from '../../shared/limits.ts';
import type { Application, ReadableState } from '../application/application.ts';
import type { ConfirmRead, ReadConfirmed } from '../replica-messages.ts';
import type { Reply } from '../sessions/client-messages.ts';
import { newOpenChunk } from '../sessions/command.ts';
import {
  FORMAT,
  formatOf,
  formatOperation,
  type JournalOperation,
  operationsOf,
  ReplicatedJournal,
  runIn,
} from './journal-operations.ts';
import { LeasedWorkers, type LeaseSettings } from './leases/leased-workers.ts';
import type { LeaseMessage, WorkerOffered } from './leases/messages.ts';
import { type FromProgram, HOSTED, type RunLost, type RunsElsewhere, type ToProgram } from './messages.ts';
import { Proposals } from './proposals.ts';

/** What the hosting node provides to a program. */
export interface ProgramRunOptions {
  readonly node: string;
  /** The role that runs the program, which has this name on every member. */
  readonly role: string;
  /** The role that confirms reads. */
  readonly leaderRole: string;
  /** The name of the application whose state holds the program's journal. */
  readonly application: string;
  readonly program: NonNullable<Application['program']>;
  readonly workers: readonly NodeWorker[];
  /** Set if the program leases the workers of all members. */
  readonly leases?: LeaseSettings | undefined;
  /** Returns the application's state on this node. */
  readonly state: () => ReadableState;
  /** Returns a number that changes whenever the application's state does. */
  readonly version: () => number;
  /** Returns whether the state lacks deferred operations, and so may be older than it was. */
  readonly isReplaying: () => boolean;
  /** Returns an error message while the state must not be served, because it differs from that of other replicas. */
  readonly whyDiffers?: () => string | undefined;
  /** Returns whether calls must wait, because the state may differ and the verdict is pending. */
  readonly isSuspected?: () => boolean;
  readonly services: Required<Pick<ProgramContext, 'clock' | 'random' | 'timeMs' | 'alarm' | 'inject'>> &
    Pick<ProgramContext, 'tracer' | 'processId'>;
  /** Called with the hosted node when the program starts, and with undefined when it stops. */
  readonly runs?: (hosted: HostedNode | undefined) => void;
}

/**
 * The maximum number of client frames waiting for a leadership confirmation. Excess frames are dropped;
 * clients resend them.
 */
const READS_MAX = 65_536;

/** The approximate length of the program's time slice. */
const WORK_MS_MAX = 10;

/** One run of a program on the leader. The run lasts from its own `begin` operation until the next one. */
export class ProgramRun {
  readonly #options: ProgramRunOptions;
  /** Names this run. Unlike its number, the name is not used again after a restore. */
  readonly #nonce: string;
  readonly #proposals: Proposals;
  readonly #leased: LeasedWorkers | undefined;
  /** The run number, or undefined until the run has begun. */
  #run: number | undefined;
  #hosted: HostedNode | undefined;
  /** The program's pending messages and warnings. */
  #effects: Effect[] = [];
  #failure: { readonly error: unknown } | undefined;
  #isSuperseded = false;
  /** The latest run in the application's state, and the version of the state that it was read from. */
  #latest: { readonly version: number; readonly run: number } | undefined;
  #isAwake = false;
  /** Set while the role handles a message. See {@link duringTurn}. */
  #wakes: Effect[] | undefined;
  readonly #nextToken: () => number;
  /** What to do with the results of operations once this node has flushed them, by token. See {@link #afterFlush}. */
  readonly #unflushed = new Map<number, () => void>();
  readonly #flushRequests: Effect[] = [];
  /** The `durable` callbacks of committed transactions that have not been called yet. */
  readonly #written: (() => void)[] = [];
  readonly #reads = new Map<string, Received<ToProgram>>();
  /** The ticket of each client's last frame in `#reads`. */
  readonly #lastReads = new Map<Address, string>();
  #tickets = 0;

  /** @param nextToken Returns a number that no earlier run on this node has used. */
  constructor(options: ProgramRunOptions, nextToken: () => number) {
    const { node, role, application, services, leases } = options;
    const { random, timeMs } = services;
    this.#options = options;
    this.#nextToken = nextToken;
    this.#leased = leases && new LeasedWorkers(node, leases);
    this.#nonce = `${node}/${role}.${timeMs()}.${random.integer(0, 2 ** 31 - 1)}`;
    this.#proposals = new Proposals(addressOf(node, 'replica'), newOpenChunk(this.#nonce, random));
    this.#proposals.add([application, ['begin'] satisfies JournalOperation], (run) =>
      this.#afterFlush(() => {
        // The result is lost if it comes from the snapshot of a node that has deferred the operation.
        if (typeof run !== 'number') {
          this.#isSuperseded = true;
          return;
        }
        this.#run = run;
      }),
    );
  }

  /** Whether previous runs are fenced off and all their writes have been applied on this node. */
  get hasBegun(): boolean {
    return this.#run !== undefined;
  }

  /** Whether a later run has begun, the cluster has dropped the session, a snapshot has set the state back, or replicas differ. */
  get isOver(): boolean {
    if (this.#isSuperseded) return true;
    if (this.#run === undefined) return false;
    if (this.#options.whyDiffers?.() !== undefined) return true;
    return this.#latestRun !== this.#run || this.#options.isReplaying();
  }

  get isAnswered(): boolean {
    return !this.#proposals.isWaiting;
  }

  get hasLeases(): boolean {
    return this.#leased?.isEmpty === false;
  }

  /** Starts the program and announces the run to `clients`. Other clients learn of it when they ask. */
  start(clients: ReadonlySet<Address>): Effect[] {
    const { node, program, services, workers, state, runs } = this.#options;
    const run = this.#run!;
    this.#hosted = new HostedNode({
      name: HOSTED,
      nodes: [HOSTED],
      on: node,
      run,
      program: (context) => program({ ...context, raiseFormat: (format) => this.#raiseFormat(format) }),
      services,
      workers,
      workerPool: this.#leased?.poolOf(run),
      journal: new ReplicatedJournal(state, (writes, durable) =>
        this.#commit(operationsOf(run, writes), durable),
      ),
      // This program has no peers, so every frame is for clients.
      send: (_destination, frame) => this.#sendToClients(frame, clients),
      warn: (error) => {
        this.#effects.push(warn(error));
        this.#wake();
      },
      failed: (error) => {
        this.#failure = { error };
        this.#wake();
      },
      wake: () => this.#wake(),
    });
    runs?.(this.#hosted);
    return [...Array.from(clients, (client) => send(client, this.#announcement)), ...this.#takeEffects()];
  }

  receive(message: Received<ToProgram>): Effect[] {
    const { run, frame, isRead, from } = message;
    const whyDiffers = this.#options.whyDiffers?.();
    if (whyDiffers !== undefined) return [send<RunsElsewhere>(from, { type: 'runsElsewhere', whyDiffers })];
    if (this.#hosted === undefined) return [];
    // The client resends the frame. The run continues, because a majority usually backs the state within a round.
    if (this.#options.isSuspected?.()) return [];
    // Either this node has been deposed, or a restore has set the run numbers back. A confirmation proves the latter.
    if (run > this.#run!) return this.#confirmFirst(message);
    if (run < this.#run! || frame.byteLength === 0) return [send(from, this.#announcement)];
    // A write must queue behind the same client's pending reads, to keep that client's frames in order.
    if (!isRead && !this.#lastReads.has(from)) {
      this.#hosted.receive(frame, nodeOf(from));
      return this.#takeEffects();
    }
    return this.#confirmFirst(message);
  }

  /**
   * Delivers a frame now that this node is confirmed to have been the leader when the frame arrived. Also
   * delivers all earlier frames, whose own confirmations may have been lost.
   */
  confirm({ ticket }: ReadConfirmed): Effect[] {
    if (!this.#reads.has(ticket)) return [];
    if (this.#options.isSuspected?.()) return [];
    for (const [earlier, { run, frame, from }] of this.#reads) {
      this.#reads.delete(earlier);
      if (this.#lastReads.get(from) === earlier) this.#lastReads.delete(from);
      if (run === this.#run) this.#hosted?.receive(frame, nodeOf(from));
      else this.#effects.push(send<RunLost>(from, { type: 'runLost', run }));
      if (earlier === ticket) break;
    }
    return this.#takeEffects();
  }

  receiveFromWorker(message: Received<WorkerOffered | LeaseMessage>): Effect[] {
    this.#leased?.receive(message);
    return this.#takeEffects();
  }

  checkLeases(): Effect[] {
    this.#leased?.tick();
    return this.#takeEffects();
  }

  /** Handles the replica's reply to proposed operations. */
  settle({ outcome }: Reply): Effect[] {
    const effects = this.#proposals.receive(outcome);
    if (effects === undefined) this.#isSuperseded = true;
    return [...(effects ?? []), ...this.#flushRequests.splice(0), ...this.#takeEffects()];
  }

  noteFlushed({ token }: PersistedEvent): Effect[] {
    this.#unflushed.get(token)?.();
    this.#unflushed.delete(token);
    return [];
  }

  /**
   * Runs a handler of the role. If the handler wakes the program, a local message does so in the current turn, whereas
   * `inject` would also cost the node another turn.
   */
  duringTurn(handle: () => Effect[]): Effect[] {
    const wakes: Effect[] = [];
    this.#wakes = wakes;
    const effects = handle();
    this.#wakes = undefined;
    return wakes.length === 0 ? effects : [...wakes, ...effects];
  }

  /** Runs the program for one time slice, then yields to the node's other roles. */
  work(): Effect[] {
    const { clock, inject } = this.#options.services;
    const untilMs = clock.now() + WORK_MS_MAX;
    const hosted = this.#hosted;
    do {
      this.#written.shift()?.();
      hosted?.takeTurn();
    } while (this.#hasWork && clock.now() < untilMs);
    // After a full slice, no message of this turn may wake the program again, because heartbeats wait for the turn.
    this.#isAwake = clock.now() >= untilMs;
    if (this.#isAwake) clock.soon(() => inject(this.#options.role, { type: 'wake' }));
    return this.#takeEffects();
  }

  sendAgain(): Effect[] {
    return this.#proposals.sendAgain();
  }

  /** Resends the unanswered operations if none was answered since the last call. */
  retry(): Effect[] {
    return this.#proposals.retry();
  }

  stop(): Effect[] {
    this.#hosted?.stop();
    this.#hosted = undefined;
    this.#effects = [];
    this.#failure = undefined;
    this.#options.runs?.(undefined);
    return [...this.#proposals.close(), ...(this.#leased?.close() ?? [])];
  }

  /** Cached, because the statechart checks {@link isOver} after every event. */
  get #latestRun(): number {
    const version = this.#options.version();
    if (this.#latest?.version !== version) this.#latest = { version, run: runIn(this.#options.state()) };
    return this.#latest.run;
  }

  get #announcement(): FromProgram {
    return { type: 'fromProgram', run: this.#run!, envelopes: [] };
  }

  get #hasWork(): boolean {
    return this.#written.length > 0 || this.#hosted?.hasTurn === true;
  }

  #confirmFirst(message: Received<ToProgram>): Effect[] {
    if (this.#reads.size >= READS_MAX) return [];
    const { node, leaderRole } = this.#options;
    const ticket = `${this.#nonce} ${++this.#tickets}`;
    this.#reads.set(ticket, message);
    this.#lastReads.set(message.from, ticket);
    return [send<ConfirmRead>(addressOf(node, leaderRole), { type: 'confirmRead', ticket })];
  }

  /** The entries with the data follow the commit of this operation, so a replica applies it when it receives them. */
  #raiseFormat(format: number): void {
    const { application, state } = this.#options;
    if (format <= formatOf(state().get(FORMAT))) return;
    this.#proposals.addBarrier([application, formatOperation(this.#run!, format)], (result) => {
      if (result !== true) this.#isSuperseded = true;
    });
  }

  #commit(operations: readonly JournalOperation[], durable: () => void): void {
    const last = operations.length - 1;
    for (const [index, operation] of operations.entries())
      this.#proposals.add([this.#options.application, operation], (result) => {
        if (result !== true) this.#isSuperseded = true;
        else if (index === last)
          this.#afterFlush(() => {
            this.#written.push(durable);
            this.#wake();
          });
      });
  }

  /**
   * A leader counts its own log towards a quorum before it has flushed that log, because the node holds back its
   * messages until then. Frames for local workers are not held back, so the program has to wait instead.
   */
  #afterFlush(run: () => void): void {
    const token = this.#nextToken();
    this.#unflushed.set(token, run);
    this.#flushRequests.push(awaitDurable(token));
  }

  /** @param clients The known clients, which receive the program's broadcasts. */
  #sendToClients(frame: Uint8Array, clients: Iterable<Address>): void {
    const byClient = new Map<Address, Envelope[]>();
    for (const envelope of unpackFrame(frame)) {
      for (const client of envelope.to === this.#hosted?.everyone ? clients : [envelope.to]) {
        const envelopes = byClient.get(client);
        if (envelopes === undefined) byClient.set(client, [envelope]);
        else envelopes.push(envelope);
      }
    }
    const mark = sizeMark(frame.byteLength);
    for (const [client, envelopes] of byClient)
      this.#effects.push(
        send<FromProgram>(client, { type: 'fromProgram', run: this.#run!, envelopes, ...mark }),
      );
    this.#wake();
  }

  /** Returns and clears the pending effects. Throws the program's error if it has failed. */
  #takeEffects(): Effect[] {
    if (this.#isSuperseded) return [];
    if (this.#failure !== undefined) throw this.#failure.error;
    return [...this.#effects.splice(0), ...this.#proposals.send(), ...(this.#leased?.takeEffects() ?? [])];
  }

  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    const { node, role, services } = this.#options;
    if (this.#wakes === undefined) services.inject(role, { type: 'wake' });
    else this.#wakes.push(send(addressOf(node, role), { type: 'wake' }));
  }
}
