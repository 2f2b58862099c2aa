import { realClock } from '../../../actors/platform/real-time.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import { inTrace } from '../../support/tracing/open-telemetry.ts';
import type { ServiceData } from '../executor/caller/service-data.ts';
import { isLive } from '../executor/caller/service-losses.ts';
import { describeType } from '../executor/module/config.ts';
import { resolveIn, type Scope, scope } from '../logic/scope.ts';
import { MissingServiceError, nameOfService } from '../logic/services.ts';
import { isCausedBy } from '../logic/thrown.ts';
import type { FromCaller, ServiceCall } from '../messages/caller-channel.ts';

/** A call to a draining system times out if it waits for a job that only the next process starts. */
const INTERRUPTIONS = ['SYNOD_CLOSED', 'SYNOD_TIMEOUT'] as const;

const HELD_REPEAT_MS = 500;

/** The state of a system, which matters because its services may call it. */
export interface SystemState {
  /** Resolves when the application has the system. */
  readonly opened: Promise<void> | undefined;
  isClosing(): boolean;
}

interface RunningCall {
  readonly caller: Scope;
  readonly controllers: readonly AbortController[];
  /** Reports a failure that waits until the executor has aborted the attempt. */
  release?: () => void;
}

/** Runs the calls of one executor on the application's services. */
export class ServiceCalls {
  readonly #services: object;
  readonly #system: SystemState;
  readonly #data: ServiceData;
  readonly #post: (message: FromCaller) => void;
  readonly #running = new Map<number, RunningCall>();

  constructor(services: object, system: SystemState, data: ServiceData, post: (message: FromCaller) => void) {
    this.#services = services;
    this.#system = system;
    this.#data = data;
    this.#post = post;
  }

  /** Never rejects. */
  async run({ number, path, data, reasons, key, step, attempt, trace }: ServiceCall): Promise<void> {
    const call: RunningCall = {
      caller: { key, step, attempt, noteHeld: () => void this.#noteHeld(number) },
      controllers: reasons.map(() => new AbortController()),
    };
    const signals = call.controllers.map(({ signal }) => signal);
    const end = (isError: boolean, data: Uint8Array, isFatal = false): void => {
      if (this.#running.delete(number)) this.#post({ number, isError, data, isFatal });
    };
    this.#running.set(number, call);
    for (const [index, reason] of reasons.entries())
      if (reason !== undefined) this.abort(number, index, reason);
    // The opening waits for the calls of `provide`, which belong to no actor.
    if (key !== undefined && this.#system.opened !== undefined) await this.#system.opened;
    if (!this.#running.has(number)) return;
    let hasReturned = false;
    try {
      const values = this.#data.unpack(path, data, signals) as unknown[];
      const output = await inTrace(trace, () => resolveIn(call.caller, () => this.#call(path, values)));
      hasReturned = true;
      end(false, this.#data.pack(key, path, output));
    } catch (error) {
      const isFatal = hasReturned || error instanceof MissingServiceError;
      call.release = () => end(true, this.#data.packThrown(error), isFatal);
      // Closing must not use up an attempt, so this one remains unfinished, and runs again at the next start.
      const isInterrupted = this.#system.isClosing() && INTERRUPTIONS.some((code) => isCausedBy(error, code));
      if (!isInterrupted || signals.some(({ aborted }) => aborted)) call.release();
      else this.#keepHeld(number);
    }
  }

  /** Returns false if the call has ended, or if only another system is draining. */
  #noteHeld(number: number): boolean {
    if (!this.#running.has(number) || !this.#system.isClosing()) return false;
    this.#post({ number, isHeld: true });
    return true;
  }

  /** The executor may not have learned of the drain yet, and its shard may still move. */
  #keepHeld(number: number): void {
    if (this.#noteHeld(number)) realClock.after(HELD_REPEAT_MS, () => this.#keepHeld(number), false);
  }

  abort(number: number, signal: number, reason: Uint8Array): void {
    const call = this.#running.get(number);
    if (call === undefined) return;
    scope.run(call.caller, () => call.controllers[signal]!.abort(this.#data.unpackThrown(reason)));
    call.release?.();
  }

  /** Aborts all signals, and discards the results that are still to come. */
  close(reason: SynodError): void {
    const calls = [...this.#running.values()];
    this.#running.clear();
    for (const { caller, controllers } of calls)
      for (const controller of controllers) scope.run(caller, () => controller.abort(reason));
  }

  #call(path: readonly string[], values: unknown[]): unknown {
    let owner: unknown;
    let member: unknown = this.#services;
    for (const key of path) {
      owner = member;
      member = (owner as Record<string, unknown> | undefined)?.[key];
    }
    if (typeof member === 'function') {
      const result: unknown = Reflect.apply(member, owner, values);
      // Loggers and streams return themselves only to allow chaining, which must not fail the call.
      return result === owner && isLive(owner as object) && !('then' in Object(owner)) ? undefined : result;
    }
    throw new MissingServiceError(`${nameOfService(path)} is ${describeType(member)}, and not a function`);
  }
}
