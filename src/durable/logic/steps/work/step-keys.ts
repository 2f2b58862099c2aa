import { createHash } from 'node:crypto';
import type { AnyActorRef } from 'xstate';
import { idempotencyKey } from '../../gated-machine.ts';
import { labelOf } from '../definition.ts';
import type { StepsHost } from '../host.ts';
import { keyOf, type StepLog } from '../step-log.ts';
import type { OpenStep } from '../step-states.ts';
import type { StepName, StoredStep } from '../types.ts';

const DIGEST_LENGTH = 16;
/** No UTF-8 text contains this byte. */
const NOT_UTF8 = Uint8Array.of(0xff);

/** The floor of an input that was processed again, and how many steps the function had stored by then. */
type Repetition = readonly [floor: number, stepCount: number];

/** What the keys of a function's future steps depend on, besides their names. Most runs have none of it. */
export interface KeyHistory {
  /** Oldest first. */
  readonly repetitions?: readonly Repetition[];
  /** The names that migrations have taken from stored steps, once for each migration. */
  readonly freedNames?: readonly string[];
  /** By a generation of the actor: the earlier one that steps use instead, because a failed input was repeated. */
  readonly resumedGenerations?: Readonly<Record<number, number>>;
  /** How many of the calls of `receive` that a failed macrostep had completed have yet to complete again. */
  readonly receivesToRepeat?: number;
  /** The name of the last of those calls, once it has completed. */
  readonly repeatedReceive?: string;
  /** How often a `receive` with such a name has then completed once more. */
  readonly renewals?: number;
}

/** Returns the history after a migration. A step that reuses the name of a dropped or renamed one needs another key. */
export function historyAfterMigration(
  history: KeyHistory | undefined,
  before: readonly StoredStep[],
  after: readonly StoredStep[],
): KeyHistory | undefined {
  const kept = new Set(after.map(keyOf));
  const freed = before.filter((step) => step.kind === 'step' && !kept.has(keyOf(step)));
  if (freed.length === 0) return history;
  const names = new Set(freed.map(({ name }) => name));
  return { ...history, freedNames: [...(history?.freedNames ?? []), ...names] };
}

/**
 * Derives the idempotency keys of a function's steps.
 *
 * The code of a step starts before the step is stored. After a kill or a failure, other code may process the same input
 * again and start further steps first, so a key depends on the step's name, id and number, and not on its position.
 *
 * A key also depends on the floor of the input that has led to the step (see `ChildNumbers.floor`). After a restore,
 * other events may lead to a step with the same name, which must not get the key of the work that was lost.
 *
 * Inserted steps can delay an interrupted step until a later input, which has another floor. Nothing shows which steps
 * were interrupted, so once an input has been repeated, the next step of every name and id uses that input's floor.
 *
 * A failed input may have started steps that were never stored, and a later input may lead to steps with their names.
 * Those get other keys in two ways. A skip or a restart begins a new generation (see `ActorRecord.keyGeneration`), and
 * only the repetition of the failed input returns to the old one. And because fixed code may ignore the event that a
 * retry repeats, the keys are renewed when the same `receive` completes again.
 */
export class StepKeys {
  history: KeyHistory | undefined;
  readonly #self: AnyActorRef;
  readonly #host: StepsHost;
  readonly #log: StepLog;
  /** A job has one step, which starts with the job. Its shard can therefore store that step without running any code. */
  readonly #isFixed: boolean;

  constructor(
    self: AnyActorRef,
    host: StepsHost,
    log: StepLog,
    history: KeyHistory | undefined,
    isJob: boolean,
  ) {
    this.history = history;
    this.#self = self;
    this.#host = host;
    this.#log = log;
    this.#isFixed = isJob || !host.hasNamedKeys;
  }

  /** Call it before the function continues on an input. */
  noteInput(): void {
    const { repeatedFloor: floor, generation, rolledBackGeneration = generation } = this.#host;
    if (floor === undefined || this.#isFixed) return;
    if (rolledBackGeneration !== generation) {
      const resumed = {
        ...this.history?.resumedGenerations,
        [generation]: this.#resumed(rolledBackGeneration),
      };
      this.history = { ...this.history, resumedGenerations: resumed };
    }
    const { repetitions = [] } = this.history ?? {};
    const earlier = repetitions.at(-1)?.[0] === floor ? repetitions.slice(0, -1) : repetitions;
    this.history = { ...this.history, repetitions: [...earlier, [floor, this.#log.size]] };
  }

  /** Call it before the function continues without the result of a child, which a skip has dropped. */
  noteSkipped(child: AnyActorRef): void {
    this.#host.noteSkipped(child);
    if (this.#host.rolledBackGeneration !== undefined) this.noteInput();
  }

  /** Call it before the function continues after a `receive`. */
  noteReceive(name: string): void {
    if (this.#isFixed) return;
    const { repeatedReceive, renewals = 0, ...rest } = this.history ?? {};
    if (name === repeatedReceive) this.history = { ...rest, renewals: renewals + 1 };
    const { receivesToRepeat = 0, ...history } = this.history ?? {};
    const remaining = this.#host.countReceive() ?? receivesToRepeat - 1;
    if (remaining > 0) this.history = { ...history, receivesToRepeat: remaining };
    else if (remaining === 0) this.history = { ...history, repeatedReceive: name };
  }

  /** Returns the key of an open step. */
  keyOf(step: OpenStep, child: AnyActorRef): string {
    if (step.idempotencyKey !== undefined) return step.idempotencyKey;
    if (!this.#host.hasNamedKeys) return idempotencyKey(child);
    return `${idempotencyKey(this.#self)}/${step.keyDigest ?? digestOf(step.child)}`;
  }

  /**
   * Returns the digest that a new step has to store, or undefined if the id of its child determines the key.
   * @param isInPast Whether a deploy has added the step before stored ones, so that no new input has led to it.
   */
  digestToStore(step: StepName, child: string, isInPast: boolean): string | undefined {
    if (step.kind !== 'step' || this.#isFixed) return undefined;
    const origin = isInPast
      ? [0, 0, 0]
      : [this.#floorOf(step), this.#resumed(this.#host.generation), this.history?.renewals ?? 0];
    const reuses = this.history?.freedNames?.filter((name) => name === step.name).length ?? 0;
    // Two steps can have the same label, as `a:1` and `a` with the id 1.
    const hasUniqueLabel = !/[:#]/.test(step.name) && !step.id?.includes('#');
    const isPlain = hasUniqueLabel && origin.every((part) => part === 0) && reuses === 0;
    const identity = isPlain ? labelOf(step) : `#${origin.join('.')} ${reuses} ${keyOf(step)}`;
    return identity === child ? undefined : digestOf(identity);
  }

  /** Returns the generation that steps use in a generation of the actor. */
  #resumed(generation: number): number {
    return this.history?.resumedGenerations?.[generation] ?? generation;
  }

  #floorOf(step: StepName): number {
    const { number = 1 } = step;
    const predecessor = this.#log.indexOf(keyOf({ ...step, number: number - 1 }));
    const repetition = this.history?.repetitions?.find(([, stepCount]) => predecessor < stepCount);
    return repetition?.[0] ?? this.#host.floor;
  }
}

/** Returns a hexadecimal hash that also distinguishes strings with lone surrogates, which UTF-8 would replace. */
export function hashOfText(text: string): string {
  const hash = createHash('sha256');
  if (text.isWellFormed()) return hash.update(text).digest('hex');
  return hash.update(NOT_UTF8).update(text, 'utf16le').digest('hex');
}

function digestOf(identity: string): string {
  return hashOfText(identity).slice(0, DIGEST_LENGTH);
}
