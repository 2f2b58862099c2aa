import type { StepName, StepsContext, StoredStep } from './types.ts';

/** Identifies a step within its function. */
export function keyOf({ kind, name, id, number = 1 }: StepName): string {
  return `${kind} ${number} ${name.length} ${name}${id === undefined ? '' : `:${id}`}`;
}

export function hasResult(step: StoredStep | undefined): step is StoredStep {
  return step?.status === 'done' || step?.status === 'error';
}

const STATUSES: readonly unknown[] = ['running', 'done', 'error', 'aborted'];

/** @throws Error if a migration has damaged the context of a function. */
export function checkContext(context: unknown): void {
  const { steps, events } = (context ?? {}) as Partial<StepsContext>;
  const isStep = (step: StoredStep | undefined): boolean =>
    typeof step?.name === 'string' && typeof step.kind === 'string' && STATUSES.includes(step.status);
  if (!Array.isArray(events) || !Array.isArray(steps) || !steps.every(isStep))
    throw new Error('its migration must keep context.events, and context.steps as an array of stored steps');
  if (new Set(steps.map(keyOf)).size < steps.length)
    throw new Error('its migration has given two of context.steps the same name, id and number');
}

/** The steps of one function, by their keys. It never changes a step or an array that it has handed out. */
export class StepLog {
  /** The keys of the running steps, by the ids of their children or timers. */
  readonly running: Map<string, string> = new Map();
  #steps: StoredStep[];
  #isShared = true;
  readonly #indexes = new Map<string, number>();
  #lastOrder = 0;

  constructor(steps: readonly StoredStep[]) {
    this.#steps = steps as StoredStep[];
    for (const [index, step] of steps.entries()) this.#note(keyOf(step), index, step);
  }

  get size(): number {
    return this.#steps.length;
  }

  /** Returns the same array until a step changes. */
  get steps(): readonly StoredStep[] {
    this.#isShared = true;
    return this.#steps;
  }

  /** The oldest running step that the function is waiting for. */
  get current(): StoredStep | undefined {
    let first = Number.POSITIVE_INFINITY;
    for (const key of this.running.values())
      if (!this.get(key)!.isDetached) first = Math.min(first, this.#indexes.get(key)!);
    return this.#steps[first];
  }

  get(key: string): StoredStep | undefined {
    const index = this.#indexes.get(key);
    return index === undefined ? undefined : this.#steps[index];
  }

  /** Adds or replaces a step. */
  set(key: string, step: StoredStep): void {
    if (this.#isShared) this.#steps = this.#steps.slice();
    this.#isShared = false;
    const index = this.#indexes.get(key) ?? this.#steps.length;
    const child = this.#steps[index]?.child;
    if (child !== undefined && step.status !== 'running') this.running.delete(child);
    this.#steps[index] = step;
    this.#note(key, index, step);
  }

  end(key: string, ending: Pick<StoredStep, 'status' | 'endedAt'> & Partial<StoredStep>): void {
    const { child, order = Math.floor(this.#lastOrder) + 1, error, output, ...step } = this.get(key)!;
    const result = ending.status === 'aborted' ? {} : { order, ...(output !== undefined && { output }) };
    this.set(key, { ...step, ...result, ...ending });
  }

  #note(key: string, index: number, step: StoredStep): void {
    // Later snapshots need not read a frozen step again.
    const { status, child, order = 0 } = Object.freeze(step);
    this.#indexes.set(key, index);
    this.#lastOrder = Math.max(this.#lastOrder, order);
    if (status === 'running') this.running.set(child!, key);
  }
}
