import type { Random } from '../../../actors/core/world.ts';
import { type ApplicationWorkload, drawSample } from '../../applications/define-workload.ts';
import { RefusedError } from '../../errors.ts';
import { pick } from '../simulation/pick.ts';
import {
  type Caller,
  type CallKind,
  callApplication,
  errorOfCheck,
} from '../simulation/user-applications.ts';

/** Calls a user's applications with the samples of their workloads. A rejected call counts as completed. */
export class SampledCalls {
  readonly #client: Caller;
  readonly #workloads: Readonly<Record<CallKind, readonly ApplicationWorkload[]>>;
  readonly #started = { execute: 0, query: 0 };
  readonly #rejected = { execute: 0, query: 0 };

  constructor(client: Caller, workloads: readonly ApplicationWorkload[]) {
    this.#client = client;
    this.#workloads = { execute: workloads, query: workloads.filter(({ queries }) => queries.length > 0) };
  }

  start(kind: CallKind, random: Random): Promise<unknown> {
    const { application, operations, queries } = pick(random, this.#workloads[kind]);
    const input = drawSample(kind === 'execute' ? operations : queries, random);
    this.#started[kind] += 1;
    return callApplication(this.#client, kind, application, input).catch((error: unknown) => {
      // A sample that `check` rejects would reach no node, and so would measure nothing.
      const isRejection = error instanceof RefusedError && error.rejection !== undefined;
      if (!isRejection || errorOfCheck(application, kind, input) !== undefined) throw error;
      this.#rejected[kind] += 1;
    });
  }

  get notes(): string[] {
    return (['execute', 'query'] as const)
      .filter((kind) => this.#rejected[kind] > 0)
      .map((kind) => {
        const percent = ((100 * this.#rejected[kind]) / this.#started[kind]).toPrecision(3);
        return `the application has rejected ${percent}% of the calls of ${kind}, which count as completed`;
      });
  }
}
