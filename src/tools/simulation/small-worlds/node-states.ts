import { CLIENTS } from '../../../../actors/core/host.ts';
import type { StateChange } from '../../../../actors/core/inspection/trace.ts';
import type { ActorSelection, ActorView } from '../../../../actors/core/inspection/views.ts';
import { BadProtocolError } from '../own-protocol/mistakes.ts';
import type { Claim, ClaimCollector } from './claims.ts';
import type { FactSets } from './facts.ts';
import type { Frames } from './frames.ts';
import { type DiskImage, Identities, identityOfImage, type StateDescription } from './identity.ts';
import { Interned } from './interned.ts';
import { NodeRun } from './node-run.ts';
import type { LoadNode, SmallProtocol } from './small-protocol.ts';

/** An event at a single node. */
export type NodeEvent =
  | { readonly kind: 'frame'; readonly frame: number; readonly from: string }
  /** The node's clock advances until a timer has an effect. */
  | { readonly kind: 'time' }
  /** The node's clock advances by `ms`. */
  | { readonly kind: 'pass'; readonly ms: number };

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
  /** The output before the first flush, or undefined if nothing was written. */
  readonly early: Output | undefined;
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

/** The state of one node, independent of the other nodes. */
export interface NodeState {
  readonly number: number;
  readonly node: string;
  /** The time until the node's next timer. */
  readonly nextTimerMs: number;
  /** Whether clients treat the node as a leader. */
  readonly isLeading: boolean;
  /** See {@link SmallProtocol.view}. */
  readonly view: unknown;
  /** The violation that this state exhibits on its own, if any. */
  readonly broken: unknown;
  /** The content that the disks would have after a crash in this state. */
  readonly image: DiskImage;
  /**
   * The preceding state and event, or the disks that the node started from. A new run reaches this state by
   * replaying this chain.
   */
  readonly origin:
    | { readonly before: NodeState; readonly event: NodeEvent }
    | { readonly image: DiskImage | undefined };
  /** The memoized result of each event, which is undefined if the event is impossible in this state. */
  readonly steps: Map<string, Step | undefined>;
}

interface NodeStatesOptions {
  readonly nodes: readonly string[];
  readonly load: LoadNode;
  readonly frames: Frames;
  readonly claims: ClaimCollector;
  readonly facts: FactSets;
  readonly protocol: Pick<SmallProtocol, 'isLeading' | 'watchers' | 'view' | 'judging' | 'own'> &
    StateDescription;
  readonly isTraced: boolean;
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
  readonly #restarts = new Map<string, Step>();
  readonly #runs = new Map<NodeState, NodeRun>();
  #steps = 0;

  constructor(options: NodeStatesOptions) {
    this.#options = options;
    this.#identities = new Identities(options.protocol, options.protocol.own !== undefined);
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

  /** Starts a node for the first time. */
  start(node: string): Promise<Step> {
    return this.#start(node, undefined);
  }

  /**
   * Returns the result of an event, as a promise if it is not memoized yet. The result is undefined if the
   * event is impossible or has no effect.
   */
  step(state: NodeState, event: NodeEvent): Step | undefined | Promise<Step | undefined> {
    const key = keyOf(event);
    if (state.steps.has(key)) return state.steps.get(key);
    return this.#compute(state, event).then((step) => {
      state.steps.set(key, step);
      return step;
    });
  }

  /** Returns the actors of a node in this state, as the inspector shows them. */
  async actorsOf(state: NodeState, selection: ActorSelection): Promise<readonly ActorView[]> {
    const run = await this.#runAt(state, false);
    return run.actors(selection);
  }

  /** Crashes the node and restarts it from its disks. */
  async restart({ node, image }: NodeState): Promise<Step> {
    const identity = `${node} ${identityOfImage(image)}`;
    const known = this.#restarts.get(identity) ?? (await this.#start(node, image));
    this.#restarts.set(identity, known);
    return known;
  }

  async #compute(state: NodeState, event: NodeEvent): Promise<Step | undefined> {
    const run = await this.#runAt(state);
    // Discard the claims of replayed events, which were already handled.
    this.#options.claims.take();
    this.#steps += 1;
    const { nowMs } = run;
    const isActive = this.#applyEvent(run, event);
    if (!isActive && event.kind === 'time') return undefined;
    return {
      ...this.#arrive(run, state.node, { before: state, event }),
      isActive,
      elapsedMs: run.nowMs - nowMs,
    };
  }

  async #start(node: string, image: DiskImage | undefined): Promise<Step> {
    const run = this.#runOf(node, image);
    this.#options.claims.take();
    await run.start(this.#options.load);
    return { ...this.#arrive(run, node, { image }), isActive: true, elapsedMs: 0 };
  }

  #runOf(name: string, image: DiskImage | undefined, shiftMs = 0): NodeRun {
    const { nodes, protocol, isTraced } = this.#options;
    return new NodeRun({
      name,
      nodes,
      image,
      watchers: protocol.watchers(),
      own: protocol.own,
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
    let { origin } = state;
    while ('before' in origin) {
      events.push(origin.event);
      origin = origin.before.origin;
    }
    const { own } = this.#options.protocol;
    // States that differ only in their time count as equal. A replay at another time shows whether they are.
    const isShifted = mayShift && own?.readsTime === true && !own.needsTime;
    const run = this.#runOf(state.node, origin.image, isShifted ? SHIFT_MS : 0);
    await run.start(this.#options.load);
    for (const event of events.reverse()) this.#applyEvent(run, event);
    this.#take(run);
    if (own === undefined || this.#states.is(this.#identify(run).identity, state.number)) return run;
    throw new BadProtocolError(
      isShifted
        ? `node ${state.node} reached another state when the same events occurred later. List every field that holds a time ` +
            'in `times`, and use -Infinity or undefined instead of 0 for no time. Or omit `times`'
        : `node ${state.node} is not deterministic: the same events led to another state. Keep all state in contexts that a ` +
            'function creates, and use no real timers, I/O, Math.random or Date',
    );
  }

  #identify(run: NodeRun): { readonly identity: string; readonly image: DiskImage; readonly copy: unknown } {
    const { name, nowMs, image, state } = run;
    const copy = this.#options.protocol.own?.copy(state, nowMs);
    return {
      identity: `${name} ${this.#identities.of(copy ?? state, nowMs)} ${copy?.aliases} ${identityOfImage(image)}`,
      image,
      copy,
    };
  }

  #applyEvent(run: NodeRun, event: NodeEvent): boolean {
    if (event.kind === 'time') return run.passTime();
    if (event.kind === 'pass') return run.passMs(event.ms);
    if (event.kind === 'frame') run.receive(this.#options.frames.bytesOf(event.frame), event.from);
    return true;
  }

  #arrive(run: NodeRun, node: string, origin: NodeState['origin']): Omit<Step, 'isActive' | 'elapsedMs'> {
    const taken = this.#take(run);
    const { nextTimerMs } = run;
    const { identity, image, copy } = this.#identify(run);
    const create = (number: number): NodeState => {
      const isLeading = this.#options.protocol.isLeading(run.state);
      const state = {
        number,
        node,
        nextTimerMs,
        isLeading,
        ...(copy === undefined ? this.#viewOf(run) : { view: copy, broken: undefined }),
        image,
        origin,
        steps: new Map(),
      };
      this.#keep(state, run);
      return state;
    };
    const next = this.at(this.#states.numberOf(identity, create));
    return { next, ...taken, failure: taken.failure ?? next.broken };
  }

  #viewOf({ state, name }: NodeRun): Pick<NodeState, 'view' | 'broken'> {
    try {
      return { view: this.#options.protocol.view?.(state, name), broken: undefined };
    } catch (broken) {
      return { view: undefined, broken };
    }
  }

  #take(run: NodeRun): Omit<Step, 'next' | 'isActive' | 'elapsedMs'> {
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
      early: before,
      claims: claims.take(),
      changes: run.changes.splice(0),
      failure: run.failure,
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

function keyOf(event: NodeEvent): string {
  if (event.kind === 'pass') return `${event.ms} ms`;
  return event.kind === 'time' ? 'time' : `${event.frame} ${event.from}`;
}
