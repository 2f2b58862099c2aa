/*
 * How `testRaces` works. The `Interceptor` holds back everything that is on its way to an actor, a fake or the test. The
 * `Scheduler` releases one such input at a time, or several promises together, and the system then runs until it rests.
 * A `Strategy` chooses the order: at random in the search, or by a list of `Decision`s while a failing run is shrunk and replayed.
 */
import { createHash } from 'node:crypto';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { Holder } from '../driver.ts';
import type { TestWorld } from '../test-world.ts';
import type { Change } from './observed-actors.ts';

/** An input that has occurred this often belongs to a loop, which must not keep time and other inputs from proceeding. */
const REPEATS_MAX = 50;
/** After this many inputs at one instant, even an immediate strategy holds them, because only a delay may end their loop. */
const PASSES_MAX = 1000;
/** Once a run has waited for this many times `delayMsMax`, only the order varies. A test can then wait long enough. */
export const DELAYS_PER_RUN = 50;

/**
 * The kinds of inputs, with their rank in the plain order. That order finishes all consequences of one call before
 * the next call arrives, so it is the order in which a test is least likely to fail.
 *
 * - `message`: an operation from another actor.
 * - `effect`: the code of a promise runs, as when a request reaches a service, or continues after `interleave`.
 * - `result`: the outcome of that code reaches the actor.
 * - `return`: a call of the test settles.
 */
const RANKS = { message: 0, effect: 0, result: 0, timer: 1, call: 2, return: 3, crash: 4 } as const;

/** Something that is on its way. */
export interface Input {
  readonly kind: keyof typeof RANKS;
  /** The receiving actor as `machine/id`, the owner of a promise or timer, or the target of a call that returns. */
  readonly actor: string;
  /** The sending actor or caller, if it is known. */
  readonly from?: string | undefined;
  /** The type of the event, or the name of the operation, promise or method. */
  readonly label: string;
  readonly data?: unknown;
  /** The longest virtual time that the input may take. */
  readonly maxMs: number;
  /** Marks an input that only keeps its place behind earlier ones, such as a subscription. It is not a step. */
  readonly isSilent?: boolean;
  /** Shared by the effects and the result of one promise, which all arrive by its deadline. */
  readonly execution?: { readonly deadlineMs: number };
  /** Says which delay a timer is. Its `data` is the duration, if that is known. */
  readonly purpose?: string;
  /** Marks an effect that continues after `interleave`. */
  readonly isResumed?: boolean;
  /** Marks a result whose `data` was thrown. */
  readonly hasThrown?: boolean | undefined;
  release(): void;
}

export interface HeldInput extends Input {
  /** Identifies the input in other runs of the test. */
  readonly key: string;
  readonly sentMs: number;
  /** The shortest virtual time that the input may take. */
  readonly minMs: number;
  /** The step during which the input was sent. */
  readonly cause: Step | undefined;
  /** Whether the plain order would have released the input earlier. */
  isOvertaken: boolean;
  /** Whether the effect was released together with the previous step, so that the two overlap at their awaits. */
  isJoined: boolean;
}

/** The release of one input, and what followed from it. */
export interface Step {
  readonly input: HeldInput;
  readonly atMs: number;
  readonly changes: Change[];
  /** The names of the actions that ran. */
  readonly actions: string[];
  hasFailed?: true;
}

/** `during`: after an action has run, and before its transition is stored. */
export type CrashMoment = 'during' | 'after';

/** The label of a restart that the test has asked for. */
export const BY_TEST = 'test';

export interface Strategy {
  /** Returns how long after it was sent an input may be released. Called repeatedly while the input is held. */
  delayOf(input: HeldInput): number;
  /** Returns the input to release. The candidates are in the plain order. */
  choose(candidates: readonly HeldInput[]): HeldInput;
  /** Returns an effect to release together with the last one, if any. */
  join(effects: readonly HeldInput[]): HeldInput | undefined;
  crashes(moment: CrashMoment, step: Step): boolean;
  /** Set if nothing is held back, so that the run has the order of `createTestSystem`, and no steps. */
  readonly isImmediate?: boolean;
}

interface SchedulerOptions {
  readonly strategy: Strategy;
  readonly delayMsMax: number;
  readonly world: () => TestWorld;
  readonly onRest: () => void;
  /** Called whenever an input is on its way to an actor or a fake. */
  readonly onInput: () => void;
}

/** Releases inputs in the order of a strategy, within the orders and delays that production allows. */
export class Scheduler implements Holder {
  readonly steps: Step[] = [];
  /** In the order in which they were sent. */
  readonly held = new Set<HeldInput>();
  /** The virtual time at which an actor or a fake has last been sent or given an input. */
  lastInputMs = 0;
  readonly #options: SchedulerOptions;
  readonly #counts = new Map<string, number>();
  readonly #aliases = new Map<string, string>();
  /** The last step, while a crash may still follow it or interrupt it. */
  #crashable: { readonly step: Step; hasSent: boolean } | undefined;
  /** Set while all held inputs are waiting for their delays. */
  #wait: { readonly sinceMs: number; readonly cancel: Cancel } | undefined;
  #waitedMs = 0;
  #passed = 0;
  #isCrashing = false;
  #isStopped = false;

  constructor(options: SchedulerOptions) {
    this.#options = options;
  }

  get world(): TestWorld {
    return this.#options.world();
  }

  get delayMsMax(): number {
    return this.#options.delayMsMax;
  }

  get isHolding(): boolean {
    return this.held.size > 0;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Returns whether an input proceeds without being held, which happens only under an immediate strategy. */
  letsPass(): boolean {
    if (!this.#options.strategy.isImmediate || this.#passed > PASSES_MAX) return false;
    this.#passed = this.lastInputMs === this.world.elapsedMs ? this.#passed + 1 : 0;
    return true;
  }

  /** Returns false if the input is not held. The caller must then deliver it. */
  hold(input: Input): boolean {
    const passes = this.letsPass();
    this.#noteInput(input);
    if (this.#isStopped) return input.kind !== 'return';
    if (passes) return false;
    if (input.isSilent && ![...this.held].some((earlier) => mustPrecede(earlier, input))) return false;
    // A crash would not undo the sending of this input.
    if (this.#crashable !== undefined && input.kind === 'message') this.#crashable.hasSent = true;
    this.held.add(this.#identify(input));
    this.world.noteChange();
    return true;
  }

  releaseNext(): boolean {
    if (this.#isStopped) return false;
    if (this.#crashes('after')) return true;
    const { strategy } = this.#options;
    const heads = this.#heads();
    const silent = heads.find(({ isSilent }) => isSilent);
    if (silent !== undefined) return this.#release(silent);
    const nowMs = this.world.elapsedMs;
    const dueMsOf = (input: HeldInput): number =>
      input.sentMs + Math.min(input.maxMs, Math.max(input.minMs, strategy.delayOf(input)));
    const dueTimes = heads.map(dueMsOf);
    const candidates = heads
      .filter((_, index) => dueTimes[index]! <= nowMs)
      .sort((one, other) => RANKS[one.kind] - RANKS[other.kind]);
    this.#waitedMs += nowMs - (this.#wait?.sinceMs ?? nowMs);
    this.#wait?.cancel();
    this.#wait = undefined;
    if (heads.length === 0) return false;
    if (candidates.length === 0) {
      const cancel = this.world.host.clock.after(Math.min(...dueTimes) - nowMs, () =>
        this.world.noteChange(),
      );
      this.#wait = { sinceMs: nowMs, cancel };
      return false;
    }
    const input = strategy.choose(candidates);
    for (const other of candidates.slice(0, candidates.indexOf(input))) other.isOvertaken = true;
    for (let next: HeldInput | undefined = input; next !== undefined; next = this.#joinerOf(next)) {
      this.#crashable = { step: this.#addStep(next), hasSent: false };
      this.#release(next);
    }
    return true;
  }

  noteAction(name: string): void {
    this.steps.at(-1)?.actions.push(name);
    if (this.#crashable?.hasSent === false) this.#crashes('during');
  }

  /** Shows a crash or a deploy of the test itself as a step. */
  noteRestart(): void {
    if (!this.#isCrashing && !this.#isStopped) this.#addCrash(BY_TEST);
    this.#isCrashing = false;
  }

  releaseEffects(): void {
    for (const input of this.#isStopped ? [] : [...this.held].filter(({ kind }) => kind === 'effect')) {
      this.#addStep(this.#options.strategy.choose([input]));
      this.#release(input);
    }
  }

  noteRest(): void {
    this.#options.onRest();
  }

  /** Lets the test and the running fakes unwind, and delivers nothing else. */
  stop(): void {
    this.#isStopped = true;
    this.#crashable = undefined;
    this.#wait?.cancel();
    for (const input of this.held) if (input.kind === 'return' || input.isResumed) input.release();
  }

  /** No promise job runs between two releases, so effects that are joined start as on a real executor. */
  #joinerOf({ kind }: HeldInput): HeldInput | undefined {
    if (kind !== 'effect' || this.#isStopped || this.#isCrashing) return undefined;
    const { steps, held, world } = this;
    const joined = new Set(steps.slice(steps.findLastIndex(({ input }) => !input.isJoined)));
    // An effect that these steps have sent would let a loop continue forever.
    const ready = [...held].filter(
      ({ kind, cause, sentMs, minMs }) =>
        kind === 'effect' && sentMs + minMs <= world.elapsedMs && !joined.has(cause!),
    );
    const joiner = ready.length === 0 ? undefined : this.#options.strategy.join(ready);
    if (joiner !== undefined) joiner.isJoined = true;
    return joiner;
  }

  #noteInput({ kind, isSilent }: Input): void {
    if (kind === 'return' || isSilent) return;
    this.lastInputMs = this.world.elapsedMs;
    this.#options.onInput();
  }

  #release(input: HeldInput): true {
    this.#noteInput(input);
    this.held.delete(input);
    input.release();
    return true;
  }

  #addStep(input: HeldInput): Step {
    const step = { input, atMs: this.world.elapsedMs, changes: [], actions: [] };
    this.steps.push(step);
    return step;
  }

  #addCrash(label: string): void {
    this.#addStep(this.#identify({ kind: 'crash', actor: '', label, maxMs: 0, release() {} }));
  }

  #crashes(moment: CrashMoment): boolean {
    const { strategy } = this.#options;
    const isCrash = this.#crashable !== undefined && strategy.crashes(moment, this.#crashable.step);
    if (isCrash || moment === 'after') this.#crashable = undefined;
    if (!isCrash) return false;
    this.#addCrash(moment);
    this.#isCrashing = true;
    // The run may end before the restart does.
    this.world.crash().catch(() => {});
    return true;
  }

  /** Returns the inputs that need not wait for an earlier one. */
  #heads(): HeldInput[] {
    const heads: HeldInput[] = [];
    const earlierByActor = new Map<string, HeldInput[]>();
    for (const input of this.held) {
      const earlier = earlierByActor.get(input.actor) ?? [];
      if (!earlier.some((other) => mustPrecede(other, input))) heads.push(input);
      if (isOrdered(input)) earlier.push(input);
      earlierByActor.set(input.actor, earlier);
    }
    return heads;
  }

  #identify(input: Input): HeldInput {
    const { kind, actor, from = '', label, maxMs, isResumed } = input;
    const name = [isResumed ? 'resumed' : kind, this.#aliasOf(actor), this.#aliasOf(from), label].join(' ');
    const count = this.#count(name);
    const isSpent = this.#waitedMs >= DELAYS_PER_RUN * this.delayMsMax;
    const minMs = Math.min(maxMs, isSpent ? 1 : maxMs, Math.max(0, count - REPEATS_MAX));
    return {
      ...input,
      key: createHash('sha1').update(`${name} ${count}`).digest('hex').slice(0, 6),
      sentMs: this.world.elapsedMs,
      minMs,
      maxMs: isSpent ? minMs : maxMs,
      cause: this.steps.at(-1),
      isOvertaken: false,
      isJoined: false,
    };
  }

  /** Numbers the actors of each machine, because a test may choose new ids in each run. */
  #aliasOf(actor: string): string {
    const [machine = ''] = actor.split('/');
    if (!this.#aliases.has(actor)) this.#aliases.set(actor, `${machine}/${this.#count(machine)}`);
    return this.#aliases.get(actor)!;
  }

  #count(name: string): number {
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count);
    return count;
  }
}

/** The orders that production keeps: those between one sender and one actor, and that of an actor's timers. */
function mustPrecede(earlier: Input, later: Input): boolean {
  if (earlier.actor !== later.actor || earlier.kind !== later.kind) return false;
  if (!isOrdered(earlier)) return false;
  return earlier.from === later.from || earlier.from === undefined || later.from === undefined;
}

function isOrdered({ kind }: Input): boolean {
  return kind !== 'effect' && kind !== 'result';
}
