import { type Address, type Envelope, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, send, warn } from '../../../actors/core/effects.ts';
import type { StateChange } from '../../../actors/core/inspection/trace.ts';
import type { ActorState } from '../../../actors/core/inspection/views.ts';
import { Node } from '../../../actors/core/node.ts';
import type { Program, ProgramContext, ReadyToStop } from '../../../actors/core/program.ts';
import type { NodeWorker, WorkerPool } from '../../../actors/core/worker.ts';
import type { Cancel, Clock, World } from '../../../actors/core/world.ts';
import { unpackFrame } from '../../../actors/encoding/codec.ts';
import type { Journal, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { sizeMark } from '../../shared/limits.ts';
import type { FromProgram } from './messages.ts';
import { WorkerInbox } from './worker-inbox.ts';

/** The name of the hosted node, regardless of which node hosts it. */
export const HOSTED = 'hosted';

export interface HostedNodeOptions {
  /** The name of the hosting node. */
  readonly on: string;
  readonly run: number;
  readonly program: (context: ProgramContext) => Program;
  readonly services: Required<Pick<ProgramContext, 'clock' | 'random' | 'timeMs' | 'alarm'>> &
    Pick<ProgramContext, 'tracer'>;
  readonly workers: readonly NodeWorker[];
  readonly workerPool?: WorkerPool | undefined;
  readonly records: JournalView;
  /** The known clients, which receive the program's broadcasts. */
  readonly clients: Iterable<Address>;
  /** Replicates a journal transaction, and calls `durable` once it is committed. */
  readonly commit: (writes: readonly JournalWrite[], durable: () => void) => void;
  /** Schedules a call to {@link HostedNode.takeTurn} or {@link HostedNode.takeEffects}. */
  readonly wake: () => void;
}

/**
 * A virtual node that runs inside the leader. Its journal is replicated, so it can resume on another node if
 * the leader fails. No message leaves the hosted node until a majority has the writes that the message
 * depends on.
 */
export class HostedNode implements World {
  readonly clock: Clock;
  readonly random;
  readonly journal: Journal;
  readonly store: Journal;
  readonly inspect = undefined;
  readonly #options: HostedNodeOptions;
  readonly #program: Program;
  readonly #node: Node;
  readonly #inbox = new WorkerInbox(() => this.#isTurnDue);
  #turn: (() => void) | undefined;
  /** Unlike {@link hasTurn}, this stays set while the node postpones its turn because too many commits are pending. */
  #isTurnDue = false;
  #hasRun = false;
  #effects: Effect[] = [];
  #failure: { readonly error: unknown } | undefined;
  #isStopped = false;
  readonly #timers = new Set<Cancel>();
  /** Called when the program has drained, or when it stops before that. */
  #drained: (() => void) | undefined;

  constructor(options: HostedNodeOptions) {
    const { run, program, services, workers, workerPool, records, commit } = options;
    const { clock, random, timeMs, alarm } = services;
    const whileRunning = (callback: () => void) => () => {
      if (!this.#isStopped) callback();
    };
    // Track timers so that `stop` can cancel them: a timer due in months would keep the stopped program in
    // memory.
    const trackTimer = (start: (due: () => void) => Cancel, callback: () => void): Cancel => {
      const cancel = () => {
        if (this.#timers.delete(cancel)) cancelTimer();
      };
      const cancelTimer = start(() => {
        if (this.#timers.delete(cancel)) callback();
      });
      this.#timers.add(cancel);
      return cancel;
    };
    this.#options = options;
    this.random = random;
    this.clock = {
      now: () => clock.now(),
      soon: (callback) => clock.soon(whileRunning(callback)),
      after: (ms, callback) => trackTimer((due) => clock.after(ms, due), callback),
    };
    let flushes = 0;
    this.journal = {
      get: (key) => records.get(key),
      range: (prefix, from) => records.range(prefix, from),
      commit: (writes, durable) =>
        commit(writes, () => {
          flushes += 1;
          if (!this.#isStopped) durable();
        }),
      snapshot: () => copyOf(records),
      get flushes() {
        return flushes;
      },
    };
    this.store = this.journal;
    this.#node = new Node(HOSTED, this);
    const { journal, store } = this;
    this.#program = program({
      node: HOSTED,
      nodes: [HOSTED],
      memory: 'kept',
      journal,
      store,
      random,
      clock: this.clock,
      timeMs,
      alarm: (atMs, callback) => trackTimer((due) => alarm(atMs, due), callback),
      run,
      workers: workers.map((worker) => this.#inbox.attach(worker)),
      workerPool,
      inject: (role, message) => this.#node.inject(role, message),
      tracer: () => this.#tracer,
    });
    this.#node.load(this.#program);
    this.#node.begin();
  }

  /** Delivers a frame from a client. */
  receive(frame: Uint8Array, client: Address): void {
    this.#node.receive(frame, nodeOf(client));
  }

  get hasTurn(): boolean {
    return this.#turn !== undefined;
  }

  /** Runs the requested turn, if any. */
  takeTurn(): void {
    const turn = this.#turn;
    this.#turn = undefined;
    this.#hasRun = false;
    turn?.();
    if (this.#hasRun) this.#inbox.refill();
  }

  turnStep(step: string): void {
    if (step !== 'ran') return;
    this.#hasRun = true;
    this.#isTurnDue = this.hasTurn;
  }

  /** Returns and clears the pending messages and warnings. Throws the program's error if it has failed. */
  takeEffects(): Effect[] {
    if (this.#failure !== undefined) throw this.#failure.error;
    return this.#effects.splice(0);
  }

  /** Yields the program's actors, with addresses on the hosting node. */
  *actors(): IterableIterator<ActorState> {
    for (const actor of this.#program.hosted?.actors() ?? [])
      yield {
        address: this.#hostAddressOf(actor.address),
        get snapshot() {
          return actor.snapshot;
        },
      };
  }

  /** The callback for actor state changes, if tracing is on. It reports addresses on the hosting node. */
  get #tracer(): ((change: StateChange) => void) | undefined {
    const trace = this.#options.services.tracer?.();
    return trace && ((change) => trace({ ...change, actor: this.#hostAddressOf(change.actor) }));
  }

  #hostAddressOf(address: Address): Address {
    return `${this.#options.on}${address.slice(HOSTED.length)}` as Address;
  }

  /** Lets the program finish its work before the host closes. */
  drain(done: () => void, ready: ReadyToStop): void {
    this.#drained = done;
    if (this.#program.drain === undefined) done();
    else this.#program.drain.begin(done, ready);
  }

  /** Stops the program and cancels its timers. No further callbacks run. */
  stop(): void {
    const trace = this.#options.services.tracer?.();
    if (trace !== undefined)
      for (const { address, snapshot } of this.actors())
        trace({ actor: address, on: 'xstate.stop', before: snapshot?.value ?? null, after: null });
    this.#isStopped = true;
    this.#node.halt();
    this.#program.stop?.();
    for (const cancel of this.#timers) cancel();
    this.#drained?.();
  }

  requestTurn(turn: () => void): void {
    this.#turn = turn;
    this.#isTurnDue = true;
    this.#options.wake();
  }

  send(_destination: string, frame: Uint8Array<ArrayBuffer>): void {
    // The hosted node has no peers, so every message is for a client.
    const { run, wake, clients } = this.#options;
    const byClient = new Map<Address, Envelope[]>();
    for (const envelope of unpackFrame(frame)) {
      for (const client of envelope.to === this.#program.everyone ? clients : [envelope.to]) {
        const envelopes = byClient.get(client);
        if (envelopes === undefined) byClient.set(client, [envelope]);
        else envelopes.push(envelope);
      }
    }
    const mark = sizeMark(frame.byteLength);
    for (const [client, envelopes] of byClient)
      this.#effects.push(send<FromProgram>(client, { type: 'fromProgram', run, envelopes, ...mark }));
    wake();
  }

  warn(error: Error): void {
    this.#effects.push(warn(error));
    this.#options.wake();
  }

  failed(error: unknown): void {
    this.#failure = { error };
    this.#options.wake();
  }
}

function copyOf(records: JournalView): JournalView & Disposable {
  const copy = new MemoryJournal();
  copy.commit(
    Array.from(records.range([]), ([key, value]) => ({ key, value })),
    () => {},
  );
  return copy.snapshot();
}
