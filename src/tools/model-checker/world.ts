import { types } from 'node:util';
import type { Message } from '../../../actors/core/address.ts';
import { CLIENTS } from '../../../actors/core/host.ts';
import { isError } from '../../../actors/support/realms.ts';
import { downMaxOf } from '../simulation/fault-injector.ts';
import type { Assumptions } from '../simulation/user-protocol/definition.ts';
import { userLocationOf } from '../simulation/user-protocol/mistakes.ts';
import { Violation } from '../simulation/violation.ts';
import type { ClaimSets } from './claims.ts';
import type { ClientHistories } from './client-histories.ts';
import { EventSteps, lostResponseOf } from './event-steps.ts';
import type { FactSets } from './facts.ts';
import type { Frames } from './frames.ts';
import { HOUR_MS } from './liveness/fair-run.ts';
import type { Coverage } from './nodes/coverage.ts';
import { roundedMs } from './nodes/identity.ts';
import type { NodeInput } from './nodes/node-events.ts';
import type { NodeState, NodeStates, Step } from './nodes/node-states.ts';
import type { ModelOperation, UserProtocolModel } from './protocol-model.ts';
import type { StateChecks } from './state-checks.ts';
import type { CheckEvent } from './world-events.ts';
import {
  advancesTime,
  bitOfLink,
  bitOfNode,
  type Delivery,
  type EventAtNode,
  IDLE_MARGIN_MS,
  type Link,
  nodeOfEvent,
  type RequestEvent,
  type Variation,
  type WorldEvent,
} from './world-events.ts';
import {
  boundOfPause,
  changed,
  FROM_CLIENT,
  heldOf,
  holding,
  isQuiet,
  NO_COUNTS,
  nextTimerMsOf,
  requestsOf,
  type WorldState,
  withRequest,
} from './world-state.ts';

interface WorldOptions {
  readonly names: readonly string[];
  readonly operations: readonly ModelOperation[];
  readonly frames: Frames;
  readonly nodes: NodeStates;
  readonly facts: FactSets;
  readonly clients: ClientHistories;
  readonly claims: ClaimSets;
  readonly user: UserProtocolModel | undefined;
  // The world of fair runs has none of the following.
  readonly checks?: StateChecks | undefined;
  readonly liveness?: LivenessChecks;
  readonly coverage?: Coverage;
  readonly assumes?: Assumptions | undefined;
}

export interface LivenessChecks {
  /** Returns the violation of the fair run from a state, if any, and then shows that run to the listener. */
  check(
    state: WorldState,
    event: CheckEvent,
    listener: WorldListener | undefined,
  ): Promise<Violation | undefined>;
}

/** The state after an event, or the violation that the event causes. */
export type Next = WorldState | Violation;

/** Observes events and their results in order to build an explanation. */
export interface WorldListener {
  /**
   * Called before an event is applied to this state.
   * @param index For a delivery, the index of the frame on its link.
   */
  happens(state: WorldState, event: WorldEvent, index: number): void;
  /** Called after a node has taken a step from the state `before`. */
  steps(before: NodeState, step: Step, isViolation: boolean): void;
  /** Called before each part of a fair run that fails. */
  begins(part: 'path' | 'loop', events: readonly WorldEvent[]): void;
}

/**
 * After this many consecutive timers without an effect, the nodes are considered to have nothing to wait for.
 */
const IDLE_PASSES_MAX = 60;

/** Computes the state after each event and checks all invariants. */
export class World {
  readonly clients: ClientHistories;
  listener: WorldListener | undefined;
  readonly #options: WorldOptions;
  readonly #checks: StateChecks | undefined;

  constructor(options: WorldOptions) {
    this.#options = options;
    this.clients = options.clients;
    this.#checks = options.checks;
  }

  /** Returns the state in which all nodes have started for the first time. */
  async start(
    variation: Variation = {},
    steps: EventSteps = new EventSteps(this.#options.nodes, variation),
  ): Promise<Next | undefined> {
    const { names, operations } = this.#options;
    const nodes: NodeState[] = [];
    for (const name of names) nodes.push(await this.#options.nodes.unstarted(name));
    const state: WorldState = {
      ...NO_COUNTS,
      nodes,
      links: names.flatMap(() => names.map(() => [])),
      held: [],
      late: 0,
      pausedMs: [],
      past: 0,
      clients: this.clients.first,
      requests: operations.map(() => 0),
      isWaiting: false,
      hasOtherFaults: false,
      claims: 0,
      facts: 0,
    };
    return this.#atAllNodes(state, { kind: 'resume' }, variation, steps);
  }

  /**
   * Returns the state after an event, or undefined if the event is impossible or has no effect. Returns a
   * promise if roles must run.
   */
  after(
    state: WorldState,
    event: WorldEvent,
    steps: EventSteps = new EventSteps(this.#options.nodes, event),
  ): Next | undefined | Promise<Next | undefined> {
    if (!this.#isPossible(state, event)) return undefined;
    const receiver = state.pausedMs.length === 0 ? undefined : receiverOf(event);
    if (receiver !== undefined) {
      steps.pausedMs = state.pausedMs[receiver]!;
      if (steps.pausedMs > 0 && steps.pausedMs >= roundedMs(state.nodes[receiver]!.nextTimerMs))
        return this.#afterWaking(state, receiver, event, steps);
    }
    this.listener?.happens(state, event, event.kind === 'deliver' ? this.#indexOf(state, event) : 0);
    const { length } = state.nodes;
    switch (event.kind) {
      case 'delay':
        return changed(state, { late: state.late | bitOfLink(event, length) });
      case 'catchUp':
        return changed(state, { late: state.late & ~bitOfLink(event, length) });
      case 'isolate':
        return changed(state, { late: state.late | bitOfNode(event.node, length) });
      case 'rejoin':
        return changed(state, { late: state.late & ~bitOfNode(event.node, length) });
      case 'cut':
        return this.#afterLoss(state, state.links.with(event.from * length + event.to, []));
      case 'lose':
        return this.#afterLoss(state, this.#without(state, event, 0));
      case 'cutOff': {
        const isOfNode = (link: number) =>
          Math.floor(link / length) === event.node || link % length === event.node;
        const links = state.links.map((frames, link) => (isOfNode(link) ? [] : frames));
        return this.#afterLoss(state, links);
      }
      case 'hold': {
        const link = this.#linkOf(event.from, event.to);
        const frames = state.links[link]!;
        const links = event.isCopy ? state.links : state.links.with(link, frames.slice(1));
        return this.#checked(holding(changed(state, { links }), { ...event, frame: frames[0]! }));
      }
      case 'wait':
        return changed(state, { isWaiting: true });
      case 'pass':
        return this.#pass(state, event, steps);
      case 'idle':
        return this.#idle(state, steps, event.ms);
      case 'rest':
      case 'eventually':
        return this.#checkLiveness(state, event);
      case 'start':
        return this.start(event, steps);
      case 'ask':
        return this.#ask(state, event, steps);
      case 'retry':
        return this.#retry(state, event, steps);
      default:
        return this.#atNode(state, event, steps);
    }
  }

  async #afterWaking(
    state: WorldState,
    node: number,
    event: WorldEvent,
    steps: EventSteps,
  ): Promise<Next | undefined> {
    const woken = await this.after(state, { kind: 'wake', node, seed: event.seed });
    if (woken === undefined || woken instanceof Violation) return woken;
    return this.#checks?.isWithinConstraint(woken) === false ? undefined : this.after(woken, event, steps);
  }

  /** Returns the index of a delivery's frame on its link, or -1. */
  #indexOf({ links }: WorldState, { from, to, select }: Delivery): number {
    const link = links[this.#linkOf(from, to)]!;
    if (select === undefined) return link.length > 0 ? 0 : -1;
    let newer = 0;
    return link.findLastIndex(
      (frame) => this.#options.frames.typesOf(frame) === select.types && newer++ === select.newer,
    );
  }

  /** An event may be impossible in a shortened run, or in a saved run of a protocol that has changed. */
  #isPossible(state: WorldState, event: WorldEvent): boolean {
    const { links, held, clients, nodes } = state;
    const { assumes } = this.#options;
    if (assumes?.timelyMessages && advancesTime(event))
      return (event.kind === 'pass' || event.kind === 'idle') && isQuiet(state);
    if (event.kind === 'resume') {
      const { phase, pending } = nodes[event.node]!;
      return phase === 'down' && assumes?.crashStop !== undefined ? false : (event.first ?? 0) < pending;
    }
    if (event.kind === 'crash') return nodes[event.node]!.phase !== 'down';
    if (event.kind === 'retry')
      return requestsOf(state).some(
        ({ operation, to }) => operation === event.operation && to === event.node,
      );
    if (event.kind === 'wake') return Number.isFinite(nodes[event.node]!.nextTimerMs);
    if (event.kind === 'deliver') return this.#indexOf(state, event) >= 0;
    if (event.kind === 'hold' || event.kind === 'lose')
      return links[this.#linkOf(event.from, event.to)]!.length > 0;
    if (event.kind === 'release')
      return event.index < held.length && heldOf(held[event.index]!).to === event.node;
    return event.kind !== 'ask' || this.clients.next(clients) === event.operation;
  }

  /** Returns the world state after a node has taken a step, or undefined if the step or its variation is impossible. */
  take(state: WorldState, step: Step | undefined, variation: Variation = {}): Next | undefined {
    if (step === undefined) return undefined;
    const next = this.#checked(this.#take(state, step, variation));
    this.listener?.steps(state.nodes[step.next.index]!, step, next instanceof Violation);
    return next;
  }

  #afterLoss(state: WorldState, links: WorldState['links']): Next | undefined {
    return this.#checked(changed(state, { links, cuts: state.cuts + 1 }));
  }

  /** Returns whether the protocol's assumptions allow a step in which a node crashes. */
  #mayCrash({ nodes }: WorldState, { next }: Step): boolean {
    const { assumes = {} } = this.#options;
    if (assumes.reliable?.includes(next.node)) return false;
    if (assumes.crashStop !== undefined && next.phase !== 'down') return false;
    const stopped = nodes.filter(
      ({ phase, image, index }) => phase === 'down' && image.starts > 0 && index !== next.index,
    );
    return stopped.length < downMaxOf(assumes);
  }

  /** Checks a user's invariants. */
  #checked(state: Next | undefined): Next | undefined {
    if (this.#checks === undefined || state === undefined || state instanceof Violation) return state;
    const past = this.#checks.after(state);
    if (typeof past !== 'number') return past;
    return past === state.past ? state : changed(state, { past });
  }

  #take(state: WorldState, step: Step, variation: Variation): Next | undefined {
    if (step.hasCrashed && !this.#mayCrash(state, step)) return undefined;
    this.#options.coverage?.add(step.reached);
    const losesResponse = lostResponseOf(variation, step);
    if (losesResponse === undefined) return this.#apply(state, step);
    const { operations } = this.clients.receive(
      state.clients,
      step.answers.slice(losesResponse, losesResponse + 1),
    );
    const lost = requestsOf(state).filter(({ operation }) => operations[operation]!.kind !== 'asked');
    if (lost.length === 0) return undefined;
    if (variation.isSlow) {
      const slowed = lost.reduce(
        (before, request) => withRequest(before, { ...request, slow: step.next.index }),
        state,
      );
      return this.#apply(changed(slowed, { overlaps: state.overlaps + 1 }), step);
    }
    const marked = lost.reduce((before, request) => withRequest(before, { ...request, isLost: true }), state);
    return this.#apply(changed(marked, { retries: state.retries + 1 }), {
      ...step,
      answers: step.answers.toSpliced(losesResponse, 1),
    });
  }

  #apply(state: WorldState, step: Step): Next {
    const { names, user } = this.#options;
    const { next, sent, answers, claims, failure } = step;
    const { index: node, phase } = next;
    if (failure instanceof Violation) return failure;
    if (failure !== undefined)
      return new Violation('nodes do not fail', `${next.node}: ${messageOf(failure)}`);
    let { links, claims: set } = state;
    for (const { to, frame } of sent) {
      // A user's role may send to a node that does not exist, which the next check of a state reports.
      if (!names.includes(to)) continue;
      const link = this.#linkOf(node, names.indexOf(to));
      links = links.with(link, [...links[link]!, frame]);
    }
    for (const claim of claims) {
      const extended = this.#options.claims.add(set, claim);
      if (typeof extended !== 'number')
        return new Violation(
          'agreement',
          `${claim.subject} is ${claim.value}, but was previously ${extended.value}`,
        );
      set = extended;
    }
    const heldUp =
      answers.length === 0
        ? []
        : requestsOf(state).flatMap(({ operation, slow }) => (slow === node ? operation : []));
    const clients = this.clients.receive(state.clients, answers, heldUp);
    const wrongHistory = clients === state.clients ? undefined : this.clients.violationIn(clients, user);
    if (wrongHistory !== undefined) {
      // An invariant that fails too names the cause more precisely.
      const checked = this.#checks?.after(
        changed(state, { nodes: state.nodes.with(node, next), links, clients }),
      );
      return checked instanceof Violation ? checked : wrongHistory;
    }
    if (clients !== state.clients) this.#options.coverage?.noteResponses(clients);
    const known = this.#addFacts(state.facts, step);
    if (known instanceof Violation) return known;
    // A client whose operation was rejected may have to wait before it retries.
    const isWaiting = state.isWaiting || (clients !== state.clients && clients.isRefused);
    const after = changed(state);
    after.nodes = state.nodes.with(node, next);
    // The pause still counts for the timers that have been running since before it.
    const endsPause = step.elapsedMs > 0 || step.hasNewTimer || step.hasCrashed;
    if (state.pausedMs.length > 0 && endsPause) after.pausedMs = state.pausedMs.with(node, 0);
    after.links = links;
    after.claims = set;
    after.facts = known;
    after.clients = clients;
    after.isWaiting = isWaiting;
    if (clients !== state.clients)
      after.requests = state.requests.map((code, index) =>
        clients.operations[index]!.kind === 'asked' ? code : 0,
      );
    if (step.hasCrashed) after.crashes += 1;
    if (step.isActive && phase !== 'idle' && phase !== 'down') after[boundOfPause(phase)] += 1;
    return after;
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
    return next.phase === 'idle' ? (this.#options.facts.see(known, next) ?? known) : known;
  }

  /**
   * Sends a client's operation. If the client must open a session first, the operation follows as soon as the
   * node responds.
   */
  async #ask(
    start: WorldState,
    event: RequestEvent & Variation,
    steps: EventSteps,
  ): Promise<Next | undefined> {
    const { names, operations, frames } = this.#options;
    const { node, operation, isRepeated } = event;
    const { role, client, message, next } = operations[operation]!;
    const frameOf = (content: Message): number =>
      frames.numberOfMessage(`${names[node]!}/${role}`, client, content);
    const frame = frameOf(message);
    const asked = changed(start, {
      clients: this.clients.ask(start.clients, operation, frame),
      isWaiting: false,
    });
    const state = isRepeated ? holding(asked, { frame, from: FROM_CLIENT, to: node }) : asked;
    if (next === undefined) return this.#send(state, frame, event, steps);
    const step = (await steps.plain(state.nodes[node]!, { kind: 'frame', frame, from: CLIENTS }))!;
    const opened = this.take(state, step)!;
    const further = step.answers
      .flatMap((answer) => frames.envelopesOf(answer))
      .map((answer) => next(answer))
      .find((each) => each !== undefined);
    if (further === undefined || opened instanceof Violation) return opened;
    return this.#send(opened, frameOf(further), event, steps);
  }

  #retry(state: WorldState, event: RequestEvent & Variation, steps: EventSteps): Promise<Next | undefined> {
    const { frame, isLost } = requestsOf(state).find(({ operation }) => operation === event.operation)!;
    return this.#send(isLost ? state : changed(state, { retries: state.retries + 1 }), frame, event, steps);
  }

  async #send(
    start: WorldState,
    frame: number,
    event: RequestEvent & Variation,
    steps: EventSteps,
  ): Promise<Next | undefined> {
    const { operation, node: to, fate } = event;
    const slow = requestsOf(start).find((request) => request.operation === operation)?.slow;
    const state = withRequest(start, { operation, frame, to, isLost: fate === 'lost', slow });
    if (fate === 'lost') return this.#checked(changed(state, { retries: state.retries + 1 }));
    if (fate === 'held') return this.#checked(holding(state, { frame, from: FROM_CLIENT, to }));
    return this.take(
      state,
      await steps.varied(state.nodes[to]!, { kind: 'frame', frame, from: CLIENTS }),
      event,
    );
  }

  async #checkLiveness(state: WorldState, event: CheckEvent): Promise<Next> {
    return (await this.#options.liveness?.check(state, event, this.listener)) ?? state;
  }

  get #msWithoutTimers(): number {
    return this.#options.user?.readsTime ? HOUR_MS : 0;
  }

  /** Advances all clocks together, from timer to timer, until a timer has an effect. */
  async #pass(start: WorldState, variation: Variation, steps: EventSteps): Promise<Next | undefined> {
    let state: WorldState = changed(start, { timers: start.timers + 1 });
    for (let passes = 0; passes < IDLE_PASSES_MAX; passes++) {
      const ms = nextTimerMsOf(state);
      if (ms === Number.POSITIVE_INFINITY) return undefined;
      const next = await this.#atAllNodes(state, { kind: 'pass', ms }, variation, steps);
      if (next === undefined || next instanceof Violation || steps.active.length > 0) return next;
      state = next;
    }
    return undefined;
  }

  #idle(
    state: WorldState,
    steps: EventSteps,
    msWithoutTimers = this.#msWithoutTimers,
  ): Promise<Next | undefined> | undefined {
    const nextMs = nextTimerMsOf(state);
    const ms = nextMs === Number.POSITIVE_INFINITY ? msWithoutTimers : nextMs - IDLE_MARGIN_MS;
    if (ms <= 0) return undefined;
    return this.#atAllNodes(changed(state, { timers: state.timers + 1 }), { kind: 'pass', ms }, {}, steps);
  }

  /** Takes a step at each node. Invariants may compare times, so they see the new times of all nodes at once. */
  async #atAllNodes(
    start: WorldState,
    input: NodeInput,
    variation: Variation,
    steps: EventSteps,
  ): Promise<Next | undefined> {
    let state: Next | undefined = start;
    const taken: Step[] = [];
    for (const before of start.nodes) {
      const step = await steps.varied(before, input);
      state = step && this.#take(state, step, variation);
      if (state === undefined) return undefined;
      taken.push(step!);
      if (state instanceof Violation) break;
    }
    const next = this.#checked(state);
    if (this.listener === undefined) return next;
    let culprit: Step | undefined;
    if (next instanceof Violation) culprit = state === next ? taken.at(-1) : this.#culpritAmong(taken, start);
    for (const step of taken.toSorted((a, b) => Number(a === culprit) - Number(b === culprit)))
      this.listener.steps(start.nodes[step.next.index]!, step, step === culprit);
    return next;
  }

  /** Returns the step to blame if simultaneous steps violate an invariant: preferably one without which it would hold. */
  #culpritAmong(steps: readonly Step[], start: WorldState): Step {
    const holdsWith = (isTaken: (step: Step) => boolean): boolean =>
      typeof this.#checks!.after(
        changed(start, {
          nodes: steps.map((step, node) => (isTaken(step) ? step.next : start.nodes[node]!)),
        }),
      ) === 'number';
    const active = steps.filter(({ isActive }) => isActive);
    return (
      active.findLast((step) => holdsWith((other) => other !== step)) ??
      active.find((step) => !holdsWith((other) => other.next.index <= step.next.index)) ??
      active.at(-1) ??
      steps[0]!
    );
  }

  #atNode(
    state: WorldState,
    event: EventAtNode,
    steps: EventSteps,
  ): Next | undefined | Promise<Next | undefined> {
    const node = state.nodes[nodeOfEvent(event)]!;
    const before = this.#before(state, event);
    const step =
      event.kind === 'crash'
        ? this.#options.nodes.crash(node).then((crash) => steps.afterCrash(crash))
        : steps.varied(node, this.#inputOf(state, event));
    return types.isPromise(step)
      ? step.then((found) => this.take(before, found, event))
      : this.take(before, step, event);
  }

  /** Returns the state with the delivered frame removed, or with the timer counted. */
  #before(state: WorldState, event: EventAtNode): WorldState {
    if (event.kind === 'deliver') {
      const index = this.#indexOf(state, event);
      if (event.isCopy) return changed(state, { reorders: state.reorders + 1 });
      return changed(state, {
        links: this.#without(state, event, index),
        reorders: state.reorders + Math.sign(index),
      });
    }
    if (event.kind === 'wake') {
      const { nodes, pausedMs } = state;
      const passedMs = Math.max(0, nodes[event.node]!.nextTimerMs - (pausedMs[event.node] ?? 0));
      return changed(state, {
        pausedMs: nodes.map((_, node) => roundedMs((pausedMs[node] ?? 0) + passedMs)),
      });
    }
    if (event.kind === 'release') return changed(state, { held: state.held.toSpliced(event.index, 1) });
    return event.kind === 'time' ? changed(state, { timers: state.timers + 1 }) : state;
  }

  #inputOf(state: WorldState, event: Exclude<EventAtNode, { kind: 'crash' }>): NodeInput {
    const { links, held, nodes, pausedMs } = state;
    if (event.kind === 'wake') {
      const { nextTimerMs, lastTimerMs } = nodes[event.node]!;
      const ms = Math.max(nextTimerMs, pausedMs[event.node] ?? 0);
      // If the roles never read the clock, any longer pause has the same result.
      return { kind: 'pass', ms: this.#options.user?.readsTime === false ? Math.min(ms, lastTimerMs) : ms };
    }
    if (event.kind === 'time') return { kind: 'time' };
    if (event.kind === 'resume') return { kind: 'resume', first: event.first };
    const { frame, from } =
      event.kind === 'release'
        ? heldOf(held[event.index]!)
        : {
            frame: links[this.#linkOf(event.from, event.to)]![this.#indexOf(state, event)]!,
            from: event.from,
          };
    return { kind: 'frame', frame, from: this.#options.names[from] ?? CLIENTS };
  }

  #without({ links }: WorldState, { from, to }: Link, index: number): WorldState['links'] {
    const link = this.#linkOf(from, to);
    return links.with(link, links[link]!.toSpliced(index, 1));
  }

  #linkOf(from: number, to: number): number {
    return from * this.#options.names.length + to;
  }
}

/** Returns the node that receives a frame in this event, if any. */
function receiverOf(event: WorldEvent): number | undefined {
  if (event.kind === 'deliver') return event.to;
  return event.kind === 'ask' || event.kind === 'retry' ? event.node : undefined;
}

/** Reduces the stack trace in the message of a role's error to the location in the user's code. */
function messageOf(error: unknown): string {
  const stack = isError(error) ? error.message : String(error);
  const location = userLocationOf({ stack });
  return (
    stack.split(/\n\s+at /, 1)[0]!.replaceAll('\n', ' ') + (location === undefined ? '' : ` (${location})`)
  );
}
