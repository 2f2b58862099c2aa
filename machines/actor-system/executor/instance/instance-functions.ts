import type { AnyActorRef, AnyStateMachine, EventObject } from 'xstate';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { logicOf } from '../../../../actors/xstate/actors.ts';
import type { StepsHost } from '../../api/steps/host.ts';
import type { ChildPath } from '../../messages/addresses.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import type { Addresses } from './addresses.ts';

export interface InstanceFunctionsOptions {
  readonly logic: LogicLocator;
  readonly timeMs: () => number;
  exportNameOf?(machine: AnyStateMachine): string | undefined;
  readonly retry?: StepsHost['retry'];
  /** Packs and unpacks a value. */
  copy?: StepsHost['copy'];
  deadLetter?(path: ChildPath, event: EventObject, reason: DeadLetterReason): void;
}

/** Hosts the durable functions of an instance, and keeps what they report until the end of the step. */
export class InstanceFunctions implements StepsHost {
  /** The rest of the current step, which must wait for promise jobs. */
  readonly pending: (() => void)[] = [];
  /** Why a restored function cannot continue. */
  refusal: SynodError | undefined;
  readonly changes: string[] = [];
  isUndecided = false;
  readonly #options: InstanceFunctionsOptions;
  readonly #addresses: Addresses;

  constructor(options: InstanceFunctionsOptions, addresses: Addresses) {
    this.#options = options;
    this.#addresses = addresses;
  }

  timeMs(): number {
    return this.#options.timeMs();
  }

  get retry(): StepsHost['retry'] {
    return this.#options.retry;
  }

  copy(value: unknown, step?: string): unknown {
    const isSettled = step === undefined && Object(value) !== value;
    return isSettled || this.#options.copy === undefined ? value : this.#options.copy(value, step);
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

  refuse(error: SynodError): boolean {
    this.refusal ??= error;
    return true;
  }

  noteChange(change: string, isUndecided: boolean): void {
    this.changes.push(change);
    this.isUndecided ||= isUndecided;
  }
}
