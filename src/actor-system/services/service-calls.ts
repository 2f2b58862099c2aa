import { SynodError } from '../../../actors/support/errors.ts';
import { scope } from '../../../machines/actor-system/api/scope.ts';
import { BadServiceCallError } from '../../../machines/actor-system/api/services.ts';
import type { ServiceData } from '../../../machines/actor-system/executor/caller/service-data.ts';
import { describeType } from '../../../machines/actor-system/executor/module/config.ts';
import { inTrace } from '../../../machines/actor-system/executor/monitoring/tracing/open-telemetry.ts';
import type { ServiceCall, ServiceResult } from '../../../machines/actor-system/messages/caller-channel.ts';

/** Runs the calls of one executor on the application's services. */
export class ServiceCalls {
  readonly #services: object;
  readonly #data: ServiceData;
  readonly #post: (result: ServiceResult) => void;
  /** The controllers of the signals of each running call. */
  readonly #running = new Map<number, AbortController[]>();

  constructor(services: object, data: ServiceData, post: (result: ServiceResult) => void) {
    this.#services = services;
    this.#data = data;
    this.#post = post;
  }

  /**
   * Never rejects.
   * @param opened Holds back the calls of actors, but not those of `provide`, which the opening waits for.
   */
  async run(call: ServiceCall, opened?: Promise<void>): Promise<void> {
    const { number, path, data, reasons, key, step, attempt, trace } = call;
    const controllers = reasons.map(() => new AbortController());
    this.#running.set(number, controllers);
    for (const [index, reason] of reasons.entries())
      if (reason !== undefined) this.abort(number, index, reason);
    if (opened !== undefined && key !== undefined) await opened;
    if (!this.#running.has(number)) return;
    let result: ServiceResult;
    try {
      const values = this.#data.unpack(
        data,
        controllers.map(({ signal }) => signal),
      ) as unknown[];
      const output = await scope.run({ key, step, attempt }, () =>
        inTrace(trace, () => this.#call(path, values)),
      );
      result = { number, isError: false, data: this.#data.pack(key, path, output) };
    } catch (error) {
      result = { number, isError: true, data: this.#data.packThrown(error) };
    }
    if (this.#running.delete(number)) this.#post(result);
  }

  abort(number: number, signal: number, reason: Uint8Array): void {
    this.#running.get(number)?.[signal]?.abort(this.#data.unpackThrown(reason));
  }

  /** Aborts all signals, and discards the results that are still to come. */
  close(): void {
    const controllers = [...this.#running.values()].flat();
    this.#running.clear();
    const message = 'the executor that called this service has stopped, so the result is no longer needed';
    for (const controller of controllers) controller.abort(new SynodError('SYNOD_CLOSED', message));
  }

  #call(path: readonly string[], values: unknown[]): unknown {
    let [owner, member]: unknown[] = [undefined, this.#services];
    for (const key of path)
      [owner, member] = [member, (member as Record<string, unknown> | undefined)?.[key]];
    if (typeof member === 'function') return Reflect.apply(member, owner, values);
    throw new BadServiceCallError(
      path,
      `is ${describeType(member)}, and not a function. Check the name, and the \`services\` option`,
    );
  }
}
