import { type Envelope, roleOf } from '../../../../actors/core/address.ts';
import { CLIENTS } from '../../../../actors/core/host.ts';
import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import type { StateChange } from '../../../../actors/core/inspection/trace.ts';
import type { ActorSelection, ActorView } from '../../../../actors/core/inspection/views.ts';
import { viewOfRecords } from '../../../../actors/storage/memory-journal.ts';
import { SortedRecords } from '../../../../actors/storage/sorted-records.ts';
import { type Summary, summaryOf } from '../../simulation/search/number-order.ts';
import type { Claim, ClaimCollector } from '../claims.ts';
import type { FactSets } from '../facts.ts';
import type { Frames } from '../frames.ts';
import { Interned } from '../interned.ts';
import type { LoadNode, ProtocolModel, StateCopy } from '../protocol-model.ts';
import { UncheckableError } from '../user-protocol/uncheckable.ts';
import type { Coverage, RolePart } from './coverage.ts';
import type { Draw } from './draws.ts';
import { type DiskImage, Identities, identityOfImage, type StateDescription } from './identity.ts';
import { keyOf, type NodeEvent, type TaskKind, type Unflushed } from './node-events.ts';
import { NodeRun, type Phase } from './node-run.ts';

interface SentTo {
  readonly to: string;
  readonly frame: number;
}

/** The visible effects of an event. */
interface Output {
  /** Frames for other nodes. */
  readonly sent: readonly SentTo[];
  /** Frames for clients. */
  readonly answers: readonly number[];
  /** The records and client responses that the protocol's judge needs. */
  readonly facts: readonly number[];
}

/** The result of an event. */
export interface Step extends Output {
  readonly next: NodeState;
  readonly tasks: readonly TaskKind[];
  /** See {@link NodeRun.unflushed}. */
  readonly unflushed?: Unflushed | undefined;
  readonly draws: readonly Draw[];
  readonly hasFixedDraws?: boolean;
  /** See {@link NodeRun.slackMs}. */
  readonly slackMs: number;
  /** Whether the step has started a timer that is still running. */
  readonly hasNewTimer: boolean;
  /** See {@link Coverage.listenerFor}. */
  readonly reached: readonly RolePart[];
  readonly hasCrashed: boolean;
  readonly claims: readonly Claim[];
  /** The changes of state values, if they are traced. */
  readonly changes: readonly StateChange[];
  /** Whether the node sent or wrote anything, or a role changed its state. */
  readonly isActive: boolean;
  /** How far the node's clock advanced. */
  readonly elapsedMs: number;
  /** The error that made the node fail, if any. */
  readonly failure: unknown;
}

interface Origin {
  readonly before: NodeState;
  readonly event: NodeEvent;
}

/** The state of one node, independent of the other nodes. */
export interface NodeState {
  readonly number: number;
  /**
   * What a replay must reproduce. That excludes which fields share an object, because the state may have been reached
   * from an equal one in which a field held a constant of the module instead of a copy.
   */
  readonly content: string;
  readonly node: string;
  readonly index: number;
  readonly phase: Phase;
  /** See {@link NodeRun.pending}. */
  readonly pending: number;
  /** The time until the node's next timer. */
  readonly nextTimerMs: number;
  /** The time until its last timer, or 0. */
  readonly lastTimerMs: number;
  readonly summary: Summary;
  /** Whether clients treat the node as a leader. */
  readonly isLeading: boolean;
  /** See {@link ProtocolModel.view}. A node that is down has the view that a restart would give it. */
  view: unknown;
  /** The messages in a paused node, if they are tracked. */
  readonly waitingMessages: readonly Envelope[];
  /** The violation that this state exhibits on its own, if any. */
  readonly broken: unknown;
  /** The content that the disks would have after a crash in this state. */
  readonly image: DiskImage;
  /** The preceding state and event, unless the node is down. A new run reaches this state by replaying this chain. */
  readonly origin: Origin | undefined;
  /** The memoized result of each event, which is undefined if the event is impossible in this state. */
  readonly steps: Map<string, Step | undefined>;
}

interface NodeStatesOptions {
  readonly nodes: readonly string[];
  readonly load: LoadNode;
  readonly frames: Frames;
  readonly claims: ClaimCollector;
  readonly facts: FactSets;
  readonly protocol: Pick<ProtocolModel, 'isLeading' | 'watchers' | 'view' | 'judging' | 'user'> &
    StateDescription;
  readonly coverage: Coverage;
  readonly tracksMessages: boolean;
  readonly isTraced: boolean;
}

const EMPTY_STEP: Omit<Step, 'next'> = {
  sent: [],
  answers: [],
  facts: [],
  claims: [],
  changes: [],
  tasks: [],
  draws: [],
  slackMs: 0,
  hasNewTimer: false,
  reached: [],
  elapsedMs: 0,
  hasCrashed: false,
  isActive: false,
  failure: undefined,
};

function hasDraws({ draws, hasFixedDraws }: Step): boolean {
  return draws.length > 0 || hasFixedDraws === true;
}

const SHIFT_MS = 3_600_000;

/** The maximum number of runs that are cached so that they can continue from their last state. */
const RUNS_MAX = 50;

/**
 * Memoizes the behavior of individual nodes. A node depends on other nodes only through their frames, so the
 * result of an event in a node state is computed once and reused in all world states. Runs cannot be copied,
 * because roles mutate their contexts. To branch from a state, all events since the node's last start are
 * replayed.
 */
export class NodeStates {
  readonly #options: NodeStatesOptions;
  readonly #identities: Identities;
  readonly #states = new Interned<NodeState>();
  readonly #runs = new Map<NodeState, NodeRun>();
  #steps = 0;
  /** What the nodes have used that the search does not vary completely. */
  readonly used = { fixedDraws: false, timersMax: 0 };

  constructor(options: NodeStatesOptions) {
    this.#options = options;
    this.#identities = new Identities(options.protocol, options.protocol.user !== undefined);
  }

  get size(): number {
    return this.#states.size;
  }

  get steps(): number {
    return this.#steps;
  }

  /** Returns the state with the given number. */
  at(number: number): NodeState {
    return this.#states.at(number);
  }

  /** Returns the state of a node before its first start. */
  unstarted(node: string): Promise<NodeState> {
    return this.#down(node, {
      journal: new SortedRecords(),
      store: new SortedRecords(),
      starts: 0,
      nowMs: 0,
    });
  }

  /**
   * Returns the result of an event, as a promise if it is not memoized yet. The result is undefined if the
   * event is impossible or has no effect.
   */
  step(state: NodeState, event: NodeEvent, seed?: number): Step | undefined | Promise<Step | undefined> {
    const unseededKey = keyOf(event);
    // A step without draws is the same for every seed.
    const unseeded = state.steps.get(unseededKey);
    if (unseeded !== undefined && (seed === undefined || !hasDraws(unseeded))) return unseeded;
    const key = seed === undefined ? unseededKey : `${unseededKey} seed ${seed}`;
    if (state.steps.has(key)) return state.steps.get(key);
    return this.#compute(state, seed === undefined ? event : { ...event, seed }).then((step) => {
      state.steps.set(step === undefined || hasDraws(step) ? key : unseededKey, step);
      return step;
    });
  }

  /** Returns the actors of a node in this state, as the inspector shows them. */
  async actorsOf(state: NodeState, selection: ActorSelection): Promise<readonly ActorView[]> {
    if (state.phase === 'down') return [];
    const run = await this.#runAt(state, false);
    return run.actors(selection);
  }

  async contentsOf(state: NodeState): Promise<NodeContents> {
    if (state.phase !== 'down') return (await this.#runAt(state, false)).contents;
    return { journal: viewOfRecords(state.image.journal), store: viewOfRecords(state.image.store) };
  }

  /** Crashes a node, which loses its unflushed transactions. */
  async crash(state: NodeState): Promise<Step> {
    const step = state.steps.get('crash') ?? {
      ...EMPTY_STEP,
      isActive: true,
      hasCrashed: true,
      next: await this.#down(state.node, state.image),
    };
    state.steps.set('crash', step);
    return step;
  }

  async #down(node: string, image: DiskImage): Promise<NodeState> {
    const create = (number: number): NodeState => ({
      number,
      content: '',
      node,
      index: this.#options.nodes.indexOf(node),
      phase: 'down',
      pending: 1,
      nextTimerMs: Number.POSITIVE_INFINITY,
      lastTimerMs: 0,
      summary: summaryOf(new Map()),
      isLeading: false,
      view: undefined,
      waitingMessages: [],
      broken: undefined,
      image,
      origin: undefined,
      steps: new Map(),
    });
    const state = this.at(this.#states.numberOf(`${node} down ${identityOfImage(image)}`, create));
    state.view = (await this.step(state, { kind: 'resume' }))!.next.view;
    return state;
  }

  async #compute(before: NodeState, event: NodeEvent): Promise<Step | undefined> {
    const isDown = before.phase === 'down';
    if (isDown && event.kind !== 'resume') return this.#whileDown(before, event);
    const { claims, load, protocol, coverage } = this.#options;
    const run = isDown ? this.#runOf(before) : await this.#runAt(before);
    // Discard the claims of replayed events, which were already handled.
    claims.take();
    this.#steps += 1;
    const { nowMs } = run;
    const reached: RolePart[] = [];
    run.coverage = coverage.listenerFor(reached);
    if (isDown) await run.start(load, event);
    const isActive = isDown || run.apply(event);
    const hasCrashed = run.phase === 'down';
    if (!isActive && event.kind === 'time') return undefined;
    // The node has not come to the point at which it was to be interrupted.
    if (run.phase === 'idle' && (event.crashesAt ?? event.pausesAt) !== undefined) return undefined;
    this.used.fixedDraws ||= run.draws.hasFixed && event.seed === undefined;
    this.used.timersMax = Math.max(this.used.timersMax, run.state.timers.length);
    const taken = this.#take(run);
    const next = hasCrashed ? await this.#down(run.name, run.image) : this.#stateOf(run, { before, event });
    // Otherwise, each known state that a long run passes would cause a replay.
    const mayContinue = next === before || event.seed !== undefined;
    if (mayContinue && !hasCrashed && run.failure === undefined) this.#keep(next, run);
    return {
      sent: taken.sent,
      answers: taken.answers,
      facts: taken.facts,
      // A claim of a turn that a crash has undone has had no effect.
      claims: hasCrashed ? [] : taken.claims,
      changes: hasCrashed ? [] : taken.changes,
      next,
      reached,
      hasCrashed,
      isActive,
      tasks: run.tasks,
      unflushed: run.unflushed,
      draws: run.draws.branching,
      hasFixedDraws: run.draws.hasFixed,
      // The timers of the built-in protocols are aligned to a beat.
      slackMs: protocol.user === undefined ? 0 : run.slackMs,
      hasNewTimer: run.hasNewTimer,
      elapsedMs: run.nowMs - nowMs,
      failure: run.failure ?? next.broken,
    };
  }

  /** A node that is down loses its frames, while its clock continues. */
  async #whileDown(state: NodeState, event: NodeEvent): Promise<Step | undefined> {
    if (event.kind === 'time') return undefined;
    const elapsedMs = event.kind === 'pass' ? event.ms : 0;
    const nowMs = this.#options.protocol.user?.needsTime ? state.image.nowMs + elapsedMs : 0;
    return { ...EMPTY_STEP, elapsedMs, next: await this.#down(state.node, { ...state.image, nowMs }) };
  }

  #runOf({ node: name, image }: NodeState, shiftMs = 0): NodeRun {
    const { nodes, frames, protocol, isTraced } = this.#options;
    const { user } = protocol;
    return new NodeRun({
      name,
      nodes,
      image,
      frames,
      watchers: protocol.watchers(),
      user,
      isTraced,
      shiftMs,
    });
  }

  /** Returns a run in this state for the caller's exclusive use. */
  async #runAt(state: NodeState, mayShift = true): Promise<NodeRun> {
    const kept = this.#runs.get(state);
    this.#runs.delete(state);
    if (kept !== undefined) return kept;
    const events: NodeEvent[] = [];
    let down = state;
    for (; down.origin !== undefined; down = down.origin.before) events.push(down.origin.event);
    const { user } = this.#options.protocol;
    // States that differ only in their time count as equal. A replay at another time shows whether they are.
    const isShifted = mayShift && user?.readsTime === true && !user.needsTime;
    const run = this.#runOf(down, isShifted ? SHIFT_MS : 0);
    await run.start(this.#options.load, events.pop()!);
    for (const event of events.reverse()) run.apply(event);
    this.#take(run);
    if (user === undefined || this.#identify(run, state.origin!).content === state.content) return run;
    throw new UncheckableError(
      isShifted
        ? `node ${state.node} reached another state when the same events occurred later. List every field that holds a time ` +
            'in `times`, and use -Infinity or undefined instead of 0 for no time. Or omit `times`'
        : `node ${state.node} is not deterministic: the same events led to another state. Keep all state in contexts that a ` +
            'function creates, and use no real timers, I/O, Math.random or Date',
    );
  }

  #identify(
    run: NodeRun,
    { before, event }: Origin,
  ): { readonly content: string; readonly image: DiskImage; readonly copy: StateCopy | undefined } {
    const { name, nowMs, image, state } = run;
    const copy = this.#options.protocol.user?.copy(state, nowMs);
    // The queues of a paused node cannot be compared, so it is identified by the way in which it came to pause.
    const path = run.phase === 'idle' ? '' : `${before.number} ${keyOf(event)}`;
    return {
      content: `${name} ${path} ${run.draws.ids} ${this.#identities.of(copy ?? state, nowMs)} ${identityOfImage(image)}`,
      image,
      copy,
    };
  }

  #stateOf(run: NodeRun, origin: Origin): NodeState {
    const { content, image, copy } = this.#identify(run, origin);
    const create = (number: number): NodeState => {
      const { name: node, phase, pending, nextTimerMs } = run;
      const { actors, timers } = run.state;
      const state = {
        number,
        content,
        node,
        index: origin.before.index,
        phase,
        pending,
        nextTimerMs,
        lastTimerMs: Math.max(0, ...timers.map(({ dueMs }) => dueMs - run.nowMs)),
        summary: summaryOf(new Map(actors.map(({ address, snapshot }) => [roleOf(address), snapshot]))),
        isLeading: this.#options.protocol.isLeading(run.state),
        ...(copy === undefined && phase === 'idle' ? this.#viewOf(run) : { view: copy, broken: undefined }),
        waitingMessages: this.#options.tracksMessages ? run.waitingMessages : [],
        image,
        origin,
        steps: new Map(),
      };
      this.#keep(state, run);
      return state;
    };
    return this.at(this.#states.numberOf(`${content} ${copy?.aliases}`, create));
  }

  #viewOf({ state, name }: NodeRun): Pick<NodeState, 'view' | 'broken'> {
    try {
      return { view: this.#options.protocol.view?.(state, name), broken: undefined };
    } catch (broken) {
      return { view: undefined, broken };
    }
  }

  #take(run: NodeRun): Output & Pick<Step, 'claims' | 'changes'> {
    const { frames, claims } = this.#options;
    const { sent: all, early } = run.takeSent();
    const sent = all.map(({ to, frame }) => ({ to, frame: frames.numberOf(frame) }));
    const written = this.#recordsIn(run);
    const before = early === undefined ? undefined : this.#output(run, sent.slice(0, early));
    const after = this.#output(run, sent.slice(early ?? 0));
    return {
      sent: [...(before?.sent ?? []), ...after.sent],
      answers: [...(before?.answers ?? []), ...after.answers],
      facts: [...(before?.facts ?? []), ...written, ...after.facts],
      claims: claims.take(),
      changes: run.changes.splice(0),
    };
  }

  #output({ name }: NodeRun, all: readonly SentTo[]): Output {
    const { frames, facts, protocol } = this.#options;
    const answers = all.filter(({ to }) => to === CLIENTS).map(({ frame }) => frame);
    const responseFacts = answers.flatMap((frame) =>
      protocol.judging === undefined
        ? []
        : frames.envelopesOf(frame).map((answer, index) =>
            facts.numberOf(`answer ${name} ${frame} ${index}`, () => ({
              kind: 'answer',
              node: name,
              answer,
            })),
          ),
    );
    return { sent: all.filter(({ to }) => to !== CLIENTS), answers, facts: responseFacts };
  }

  /** Returns the records written since the last call, as fact numbers. */
  #recordsIn(run: NodeRun): readonly number[] {
    const { facts, protocol } = this.#options;
    const tables = protocol.judging?.tables ?? [];
    const { name } = run;
    return run
      .takeWritten()
      .filter(({ key }) => tables.includes(String(key[0])))
      .map(({ key, value }) => {
        const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1');
        return facts.numberOf(`record ${name} ${JSON.stringify(key)} ${bytes}`, () => ({
          kind: 'record',
          node: name,
          key,
          value,
        }));
      });
  }

  #keep(state: NodeState, run: NodeRun): void {
    this.#runs.set(state, run);
    if (this.#runs.size <= RUNS_MAX) return;
    const [oldest] = this.#runs.keys();
    this.#runs.delete(oldest!);
  }
}
