import { types } from 'node:util';
import type { Message } from '../../../../actors/core/address.ts';
import { CLIENTS } from '../../../../actors/core/host.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { userLocationOf } from '../own-protocol/mistakes.ts';
import { Violation } from '../violation.ts';
import { ClaimSets } from './claims.ts';
import { ClientHistories, type ClientHistory } from './client-histories.ts';
import type { FactSets } from './facts.ts';
import type { Frames } from './frames.ts';
import { LivenessCheck } from './liveness.ts';
import type { NodeEvent, NodeStates, Step } from './node-states.ts';
import type { OwnProtocol, Settle, SmallOperation } from './small-protocol.ts';
import { StateChecks } from './state-checks.ts';
import { bitOfLink, bitOfNode, type EventAtNode, nodeOfEvent, type WorldEvent } from './world-events.ts';
import { FROM_CLIENT, heldOf, holding, type WorldState } from './world-state.ts';

interface WorldOptions {
  readonly names: readonly string[];
  readonly operations: readonly SmallOperation[];
  readonly frames: Frames;
  readonly nodes: NodeStates;
  readonly facts: FactSets;
  readonly settle: Settle | undefined;
  readonly own: OwnProtocol | undefined;
}

/** The state after an event, or the violation that the event causes. */
export type Next = WorldState | Violation;

/** Observes events and their results in order to build an explanation. */
export interface WorldListener {
  /** Called before an event is applied to this state. */
  happens(state: WorldState, event: WorldEvent): void;
  /** Called after a node has taken a step that led to `next`. */
  steps(node: number, step: Step, next: Next): void;
}

/**
 * After this many consecutive timers without an effect, the nodes are considered to have nothing to wait for.
 */
const IDLE_PASSES_MAX = 60;

const HOUR_MS = 3_600_000;

/** Computes the state after each event and checks all invariants. */
export class World {
  readonly clients: ClientHistories;
  readonly claims = new ClaimSets();
  listener: WorldListener | undefined;
  readonly #options: WorldOptions;
  readonly #liveness: LivenessCheck | undefined;
  readonly #checks: StateChecks | undefined;

  constructor(options: WorldOptions) {
    this.#options = options;
    this.clients = new ClientHistories(options.operations);
    this.#checks = options.own && new StateChecks(options.own);
    if (options.settle !== undefined)
      this.#liveness = new LivenessCheck(options.settle, this.clients, async (state, event) =>
        this.after(state, event),
      );
  }

  /** Whether the protocol defines when its nodes have settled, which enables the liveness check. */
  get hasRest(): boolean {
    return this.#liveness !== undefined;
  }

  /**
   * Returns the state after an event, or undefined if the event is impossible or has no effect. Returns a
   * promise if roles must run.
   */
  after(state: WorldState, event: WorldEvent): Next | undefined | Promise<Next | undefined> {
    if (!this.#isPossible(state, event)) return undefined;
    this.listener?.happens(state, event);
    const { length } = state.nodes;
    switch (event.kind) {
      case 'delay':
        return { ...state, late: state.late | bitOfLink(event, length) };
      case 'catchUp':
        return { ...state, late: state.late & ~bitOfLink(event, length) };
      case 'isolate':
        return { ...state, late: state.late | bitOfNode(event.node, length) };
      case 'rejoin':
        return { ...state, late: state.late & ~bitOfNode(event.node, length) };
      case 'cut':
        return {
          ...state,
          links: state.links.with(event.from * length + event.to, []),
          cuts: state.cuts + 1,
        };
      case 'cutOff': {
        const isOfNode = (link: number) =>
          Math.floor(link / length) === event.node || link % length === event.node;
        const links = state.links.map((frames, link) => (isOfNode(link) ? [] : frames));
        return { ...state, links, cuts: state.cuts + 1 };
      }
      case 'hold': {
        const link = this.#linkOf(event.from, event.to);
        const frames = state.links[link]!;
        const links = event.isCopy ? state.links : state.links.with(link, frames.slice(1));
        return holding({ ...state, links }, { ...event, frame: frames[0]! });
      }
      case 'wait':
        return { ...state, isWaiting: true };
      case 'pass':
        return this.#pass(state);
      case 'idle':
        return this.#idle(state);
      case 'rest':
        return this.#liveness?.check(state).then((violation) => violation ?? state);
      case 'ask':
        return this.#ask(state, event);
      default:
        return this.#atNode(state, event);
    }
  }

  /** An event may be impossible in a shortened run, or in a saved run of a protocol that has changed. */
  #isPossible({ links, held, clients }: WorldState, event: WorldEvent): boolean {
    if (event.kind === 'deliver' || event.kind === 'hold')
      return links[this.#linkOf(event.from, event.to)]!.length > 0;
    if (event.kind === 'release')
      return event.index < held.length && heldOf(held[event.index]!).to === event.node;
    return event.kind !== 'ask' || this.clients.next(clients) === event.operation;
  }

  /** Returns the world state after a node has taken a step. */
  take(state: WorldState, node: number, step: Step): Next {
    const next = this.#take(state, node, step);
    this.listener?.steps(node, step, next);
    return next;
  }

  #take(state: WorldState, node: number, step: Step): Next {
    const { names, own } = this.#options;
    const { next, sent, answers, claims, failure } = step;
    if (failure instanceof Violation) return failure;
    if (failure !== undefined)
      return new Violation('nodes do not fail', `${names[node]}: ${messageOf(failure)}`);
    const nodes = state.nodes.with(node, next);
    const past = this.#checks?.after(state.past, nodes) ?? 0;
    if (typeof past !== 'number') return past;
    let { links, claims: set } = state;
    for (const { to, frame } of sent) {
      // A user's role may send to a node that does not exist, which the next check of a state reports.
      if (!names.includes(to)) continue;
      const link = this.#linkOf(node, names.indexOf(to));
      links = links.with(link, [...links[link]!, frame]);
    }
    for (const claim of claims) {
      const extended = this.claims.add(set, claim);
      if (typeof extended !== 'number')
        return new Violation(
          'agreement',
          `${claim.subject} is ${claim.value}, but was previously ${extended.value}`,
        );
      set = extended;
    }
    const clients = answers.length === 0 ? state.clients : this.#receive(state.clients, answers);
    if (!clients.isLinearizable)
      return new Violation(
        'linearizable',
        own?.draw(this.clients.callsOf(clients.operations)) ??
          'no order of the operations explains the responses that clients received',
      );
    const known = this.#addFacts(state.facts, step);
    if (known instanceof Violation) return known;
    // A client whose operation was rejected may have to wait before it retries.
    const isWaiting = state.isWaiting || (clients !== state.clients && clients.isRefused);
    return {
      ...state,
      nodes,
      past,
      links,
      claims: set,
      facts: known,
      clients,
      isWaiting,
    };
  }

  /**
   * Returns the set of facts after a step, or the violation that the facts or the node's new state exhibit.
   */
  #addFacts(set: number, { facts, next }: Step): number | Violation {
    let known = set;
    for (const fact of facts) {
      const extended = this.#options.facts.add(known, fact);
      if (extended instanceof Violation) return extended;
      known = extended;
    }
    return this.#options.facts.see(known, next) ?? known;
  }

  /**
   * Sends a client's operation. If the client must open a session first, the operation follows as soon as the
   * node responds.
   */
  async #ask(
    state: WorldState,
    { node, operation, isRepeated }: Extract<WorldEvent, { kind: 'ask' }>,
  ): Promise<Next> {
    const { message, next } = this.#options.operations[operation]!;
    const clients = this.clients.ask(state.clients, operation);
    const first = await this.#send(
      { ...state, clients, isWaiting: false },
      node,
      operation,
      message,
      isRepeated,
    );
    if (next === undefined || first.after instanceof Violation) return first.after;
    const answers = first.step.answers.flatMap((frame) => this.#options.frames.envelopesOf(frame));
    const further = answers.map((answer) => next(answer)).find((each) => each !== undefined);
    if (further === undefined) return first.after;
    return (await this.#send(first.after, node, operation, further)).after;
  }

  async #send(
    state: WorldState,
    node: number,
    operation: number,
    message: Message,
    isRepeated = false,
  ): Promise<{ step: Step; after: Next }> {
    const { names, operations, frames, nodes } = this.#options;
    const { role, client } = operations[operation]!;
    const frame = frames.numberOfMessage(`${names[node]!}/${role}`, client, message);
    const step = (await nodes.step(state.nodes[node]!, { kind: 'frame', frame, from: CLIENTS }))!;
    const before = isRepeated ? holding(state, { frame, from: FROM_CLIENT, to: node }) : state;
    return { step, after: this.take(before, node, step) };
  }

  /** Advances all clocks together, from timer to timer, until a timer has an effect. */
  async #pass(start: WorldState): Promise<Next | undefined> {
    let state: WorldState = { ...start, timers: start.timers + 1 };
    for (let passes = 0; passes < IDLE_PASSES_MAX; passes++) {
      const ms = Math.min(...state.nodes.map(({ nextTimerMs }) => nextTimerMs));
      if (ms === Number.POSITIVE_INFINITY) return undefined;
      const steps = await this.#stepsAfter(state, ms);
      const next = this.#takeAll(state, steps);
      if (next instanceof Violation || steps.some(({ isActive }) => isActive)) return next;
      state = next;
    }
    return undefined;
  }

  async #idle(start: WorldState): Promise<Next | undefined> {
    const nextMs = Math.min(...start.nodes.map(({ nextTimerMs }) => nextTimerMs));
    const withoutTimersMs = this.#options.own?.readsTime ? HOUR_MS : 0;
    const ms = nextMs === Number.POSITIVE_INFINITY ? withoutTimersMs : nextMs - 1;
    if (ms <= 0) return undefined;
    return this.#takeAll({ ...start, timers: start.timers + 1 }, await this.#stepsAfter(start, ms));
  }

  async #stepsAfter({ nodes }: WorldState, ms: number): Promise<Step[]> {
    const steps: Step[] = [];
    for (const before of nodes) steps.push((await this.#options.nodes.step(before, { kind: 'pass', ms }))!);
    return steps;
  }

  /** Takes a step at each node. Invariants may compare times, so they see the new times of all nodes at once. */
  #takeAll(start: WorldState, steps: readonly Step[]): Next {
    let state: Next = this.#checks === undefined ? start : { ...start, nodes: steps.map(({ next }) => next) };
    for (const [node, step] of steps.entries())
      if (!(state instanceof Violation)) state = this.take(state, node, step);
    return state;
  }

  #atNode(
    state: WorldState,
    event: Exclude<EventAtNode, { kind: 'ask' }>,
  ): Next | undefined | Promise<Next | undefined> {
    const node = nodeOfEvent(event);
    const before = this.#before(state, event);
    if (event.kind === 'crash') return this.#restart(before, node);
    const step = this.#options.nodes.step(state.nodes[node]!, this.#nodeEvent(state, event));
    if ('losesFlush' in event && event.losesFlush === true) return this.#loseFlush(before, node, step);
    if (types.isPromise(step)) return step.then((found) => found && this.take(before, node, found));
    return step && this.take(before, node, step);
  }

  async #restart(state: WorldState, node: number): Promise<Next> {
    return this.take(state, node, await this.#options.nodes.restart(state.nodes[node]!));
  }

  /** Crashes a node before its flush, so that only the output from before the flush remains. */
  async #loseFlush(
    state: WorldState,
    node: number,
    step: Step | undefined | Promise<Step | undefined>,
  ): Promise<Next | undefined> {
    const early = (await step)?.early;
    // Without a flush, this is equivalent to a crash after the turn.
    if (early === undefined) return undefined;
    const restarted = await this.#options.nodes.restart(state.nodes[node]!);
    return this.take(state, node, {
      ...restarted,
      sent: [...early.sent, ...restarted.sent],
      answers: [...early.answers, ...restarted.answers],
      facts: [...early.facts, ...restarted.facts],
    });
  }

  /** Returns the state with the delivered frame removed and the event counted toward its bound. */
  #before(state: WorldState, event: Exclude<EventAtNode, { kind: 'ask' }>): WorldState {
    const crashes = 'losesFlush' in event && event.losesFlush ? state.crashes + 1 : state.crashes;
    switch (event.kind) {
      case 'deliver': {
        const link = this.#linkOf(event.from, event.to);
        return { ...state, links: state.links.with(link, state.links[link]!.slice(1)), crashes };
      }
      case 'release':
        return { ...state, held: state.held.toSpliced(event.index, 1) };
      case 'time':
        return { ...state, timers: state.timers + 1, crashes };
      case 'crash':
        return { ...state, crashes: state.crashes + 1 };
    }
  }

  #nodeEvent({ links, held }: WorldState, event: Exclude<EventAtNode, { kind: 'crash' | 'ask' }>): NodeEvent {
    if (event.kind === 'time') return { kind: 'time' };
    const { frame, from } =
      event.kind === 'release'
        ? heldOf(held[event.index]!)
        : { frame: links[this.#linkOf(event.from, event.to)]![0]!, from: event.from };
    return { kind: 'frame', frame, from: this.#options.names[from] ?? CLIENTS };
  }

  #receive(history: ClientHistory, answers: readonly number[]): ClientHistory {
    return answers
      .flatMap((frame) => this.#options.frames.envelopesOf(frame))
      .reduce((after, answer) => this.clients.receive(after, answer), history);
  }

  #linkOf(from: number, to: number): number {
    return from * this.#options.names.length + to;
  }
}

/** Reduces the stack trace in the message of a role's error to the location in the user's code. */
function messageOf(error: unknown): string {
  const stack = isError(error) ? error.message : String(error);
  const location = userLocationOf({ stack });
  return (
    stack.split(/\n\s+at /, 1)[0]!.replaceAll('\n', ' ') + (location === undefined ? '' : ` (${location})`)
  );
}
