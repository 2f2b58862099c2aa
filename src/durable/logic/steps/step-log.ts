import type { CallName } from './definition.ts';
import type { LoggedStep, OpenStep } from './step-states.ts';
import { checkChange, isOpen, isRunning, orderOf } from './step-states.ts';
import type { StepsContext, StoredAnswer, StoredStep } from './types.ts';

/** How a step has ended. */
export type Result = Pick<StoredStep, 'status' | 'output' | 'error'>;

/** A stored step, or a stored answer of `patched`. */
export type Entry = CallName & Partial<Pick<StoredStep, 'status' | 'isAhead'>>;

/** Identifies a call within its function. */
export function keyOf({ kind, name, id, number = 1 }: CallName): string {
  return `${kind} ${number} ${name.length} ${name}${id === undefined ? '' : `:${id}`}`;
}

/** Returns the `receive` of the event that had waited in `context.events`, and on which a function has thrown. */
export function thrownReceiveOf({
  steps,
  thrownEvent,
}: Pick<StepsContext, 'steps'> & { readonly thrownEvent?: StepsContext['thrownEvent'] }):
  | StoredStep
  | undefined {
  if (thrownEvent === undefined) return undefined;
  return steps.findLast(({ kind, order }) => kind === 'receive' && order === thrownEvent.order);
}

const STATUSES: readonly unknown[] = ['running', 'done', 'error', 'aborted', 'cancelled'];

/** @throws Error if a migration has damaged the context of a function. */
export function checkContext(context: unknown): void {
  const { steps, events, patches = [] } = (context ?? {}) as Partial<StepsContext>;
  const isStep = (step: StoredStep | undefined): boolean =>
    typeof step?.name === 'string' && typeof step.kind === 'string' && STATUSES.includes(step.status);
  if (!Array.isArray(events) || !Array.isArray(steps) || !steps.every(isStep))
    throw new Error('its migration must keep context.events, and context.steps as an array of stored steps');
  if (new Set(steps.map(keyOf)).size < steps.length)
    throw new Error('its migration has given two of context.steps the same name, id and number');
  if (!Array.isArray(patches) || !patches.every((answer) => typeof answer?.name === 'string'))
    throw new Error('its migration must keep context.patches as an array of stored answers, or remove it');
}

/** Stored entries in their order, and by their keys. It never changes an entry or an array that it has handed out. */
class KeyedList<Item extends CallName> {
  readonly indexes: Map<string, number> = new Map();
  #items: Item[];
  #isShared = true;

  constructor(items: readonly Item[]) {
    this.#items = items as Item[];
    // Later snapshots need not read a frozen entry again.
    for (const [index, item] of items.entries()) this.indexes.set(keyOf(Object.freeze(item) as Item), index);
  }

  /** Returns the same array until an entry changes. */
  get items(): readonly Item[] {
    this.#isShared = true;
    return this.#items;
  }

  at(index: number): Item | undefined {
    return this.#items[index];
  }

  get(key: string): Item | undefined {
    const index = this.indexes.get(key);
    return index === undefined ? undefined : this.#items[index];
  }

  /** Adds or replaces an entry. */
  set(key: string, item: Item): void {
    if (this.#isShared) this.#items = this.#items.slice();
    this.#isShared = false;
    const index = this.indexes.get(key) ?? this.#items.length;
    this.#items[index] = Object.freeze(item);
    this.indexes.set(key, index);
  }
}

/** The stored steps of one function, and the answers that `patched` has given it. */
export class StepLog {
  /** The keys of the `running` and `withheld` steps, by the ids of their children or timers. */
  readonly openKeys: Map<string, string> = new Map();
  /** The keys of the failed steps that a retry is going to start again. All are `aborted`. */
  readonly withdrawn: Set<string> = new Set();
  readonly answers: KeyedList<StoredAnswer>;
  /** The highest `order` so far. */
  lastOrder = 0;
  /** See `StepsContext.cancelledAt`. It is set at most once. */
  cancelledAt: number | undefined;
  retry: StepsContext['retry'];
  thrownEvent: StepsContext['thrownEvent'];
  /** The order of the result on which the function has thrown, until it has caught up. It has never seen the later ones. */
  thrownOrder: number | undefined;
  /** The kinds and names of the `cancelled` steps. The function receives them all together. */
  readonly #cancelled = new Set<string>();
  readonly #stop: (child: string) => void;
  readonly #steps: KeyedList<LoggedStep>;
  /** No earlier step is running. */
  #firstRunning = 0;

  /** @param stop Called with the child or the timer of each step that leaves the state `running`. */
  constructor(context: StepsContext, stop: (child: string) => void) {
    const { steps, patches = [], cancelledAt, retry, thrownEvent } = context;
    this.cancelledAt = cancelledAt;
    this.retry = retry;
    this.thrownEvent = thrownEvent;
    this.#stop = stop;
    this.#steps = new KeyedList(steps as readonly LoggedStep[]);
    this.answers = new KeyedList(patches);
    for (const key of this.#steps.indexes.keys()) this.#note(key, this.stepOf(key));
  }

  get hasCancelled(): boolean {
    return this.#cancelled.size > 0;
  }

  /** Whether the run has a cancellation that its function has yet to see. */
  get isCancelling(): boolean {
    return this.cancelledAt !== undefined && !this.hasCancelled;
  }

  isCancelledName({ kind, name }: CallName): boolean {
    return this.hasCancelled && this.#cancelled.has(`${kind} ${name}`);
  }

  get size(): number {
    return this.#steps.indexes.size;
  }

  get steps(): readonly LoggedStep[] {
    return this.#steps.items;
  }

  /**
   * Returns the keys that the function must ask for when it runs from its start. An answer of `true` is not among them,
   * because the code that is left when its call is deleted is the code that the run has followed.
   */
  requiredKeys(): Set<string> {
    const keys = new Set<string>();
    for (const key of this.#steps.indexes.keys()) {
      const { isDetached, isAhead } = this.stepOf(key);
      if (!isDetached || isAhead) keys.add(key);
    }
    for (const answer of this.answers.items)
      if (!answer.isPatched && !answer.isDetached) keys.add(keyOf(answer));
    return keys;
  }

  get(key: string): LoggedStep | undefined {
    return this.#steps.get(key);
  }

  /** Returns a step that has started. Steps never leave the log. */
  stepOf(key: string): LoggedStep {
    const step = this.#steps.get(key);
    if (step === undefined) throw new Error(`the step '${key}' has not started`);
    return step;
  }

  /** Returns a step that is known to be `running` or `withheld`. */
  openStepOf(key: string): OpenStep {
    const step = this.stepOf(key);
    if (!isOpen(step)) throw new Error(`the step '${key}' has ended`);
    return step;
  }

  get openSteps(): OpenStep[] {
    return Array.from(this.openKeys.values(), (key) => this.openStepOf(key));
  }

  at(index: number): LoggedStep | undefined {
    return this.#steps.at(index);
  }

  /** Returns the running step that has started first, among those that satisfy a condition. */
  oldestRunning(isWanted: (key: string) => boolean): LoggedStep | undefined {
    for (let index = this.#firstRunning; index < this.size; index++) {
      const step = this.#steps.at(index);
      if (isOpen(step)) {
        if (isWanted(this.openKeys.get(step.child)!)) return step;
      } else if (index === this.#firstRunning) {
        this.#firstRunning += 1;
      }
    }
    return undefined;
  }

  entry(key: string): Entry {
    return this.answers.get(key) ?? this.stepOf(key);
  }

  /** Returns the position of a step in the order of starts, or -1 for any other key. */
  indexOf(key: string): number {
    return this.#steps.indexes.get(key) ?? -1;
  }

  /** Returns whether a call has yet to start for the first time, or after a retry. */
  isNew(key: string): boolean {
    return !this.#steps.indexes.has(key) || this.withdrawn.has(key);
  }

  /** Adds or replaces a step. */
  set(key: string, step: StoredStep): void {
    const before = this.get(key);
    checkChange(before, step);
    if (isOpen(before) && !isOpen(step)) this.openKeys.delete(before.child);
    this.#steps.set(key, step);
    this.#note(key, step);
    if (isRunning(before) && !isRunning(step)) this.#stop(before.child);
  }

  /** Stores how a step has ended. By default, its result follows all others. */
  end(key: string, ending: Pick<StoredStep, 'status' | 'endedAt'> & Partial<StoredStep>): void {
    const { child, order: _, error, output, outcome, isInterrupted, keyDigest, ...step } = this.stepOf(key);
    const order = orderOf(this.get(key)) ?? Math.floor(this.lastOrder) + 1;
    const result = ending.status === 'aborted' ? {} : { order, ...(output !== undefined && { output }) };
    this.set(key, { ...step, ...result, ...ending });
  }

  /** Withholds the cancelled steps again. The function must have made no call since it has seen them. */
  postponeCancellation(childOf: (step: StoredStep) => string): void {
    this.#cancelled.clear();
    for (const { order, endedAt, ...step } of this.steps.filter(({ status }) => status === 'cancelled'))
      this.set(keyOf(step), { ...step, status: 'running', child: childOf(step), isInterrupted: true });
  }

  /** Notes that the function no longer has to ask for an entry. */
  detach(key: string): void {
    const { isAhead, ...entry } = this.entry(key);
    if (entry.kind === 'patched') this.answers.set(key, { ...(entry as StoredAnswer), isDetached: true });
    else this.set(key, { ...(entry as StoredStep), isDetached: true });
  }

  #note(key: string, step: LoggedStep): void {
    this.lastOrder = Math.max(this.lastOrder, orderOf(step) ?? 0);
    if (step.status === 'cancelled') this.#cancelled.add(`${step.kind} ${step.name}`);
    if (!isOpen(step)) return;
    this.openKeys.set(step.child, key);
    this.#firstRunning = Math.min(this.#firstRunning, this.indexOf(key));
    this.withdrawn.delete(key);
  }
}
