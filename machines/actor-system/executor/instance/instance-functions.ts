import type { AnyActorRef, AnyStateMachine, EventObject } from 'xstate';
import { logicOf } from '../../../../actors/xstate/actors.ts';
import type { StepsHost } from '../../api/steps/definition.ts';
import type { StepName } from '../../api/steps/types.ts';
import type { ChildPath } from '../../messages/addresses.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import type { Addresses } from './addresses.ts';

export interface InstanceFunctionsOptions {
  readonly logic: LogicLocator;
  readonly timeMs: () => number;
  exportNameOf?(machine: AnyStateMachine): string | undefined;
  /** Packs and unpacks an object. */
  copy?(value: object): unknown;
  deadLetter?(path: ChildPath, event: EventObject, reason: DeadLetterReason): void;
}

/** Hosts the durable functions of an instance, and keeps what they report until the end of the step. */
export class InstanceFunctions implements StepsHost {
  /** The rest of the current step, which must wait for promise jobs. */
  readonly pending: (() => void)[] = [];
  /** Why a restored function cannot continue. */
  mismatch: Error | undefined;
  readonly changes: string[] = [];
  isUndecided = false;
  unrepeatable: readonly [failed: StepName, later: StepName] | undefined;
  readonly #options: InstanceFunctionsOptions;
  readonly #addresses: Addresses;

  constructor(options: InstanceFunctionsOptions, addresses: Addresses) {
    this.#options = options;
    this.#addresses = addresses;
  }

  timeMs(): number {
    return this.#options.timeMs();
  }

  copy(value: unknown): unknown {
    const isPrimitive = Object(value) !== value;
    return isPrimitive || this.#options.copy === undefined ? value : this.#options.copy(value as object);
  }

  afterJobs(run: () => void): void {
    this.pending.push(run);
  }

  nameOf(actor: AnyActorRef): string {
    const { logic } = this.#options;
    const name = this.#options.exportNameOf?.(logicOf(actor) as AnyStateMachine);
    return name ?? (logic.locationOf(logicOf(actor)!).place || actor.id);
  }

  deadLetter(actor: AnyActorRef, event: EventObject, reason: DeadLetterReason): void {
    this.#options.deadLetter?.(this.#addresses.pathOf(actor), event, reason);
  }

  strand(error: Error): boolean {
    this.mismatch ??= error;
    return true;
  }

  noteChange(change: string, isUndecided: boolean): void {
    this.changes.push(change);
    this.isUndecided ||= isUndecided;
  }

  noteUnrepeatable(failed: StepName, later: StepName): void {
    this.unrepeatable = [failed, later];
  }
}
