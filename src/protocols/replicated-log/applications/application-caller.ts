import { type Clock, pause, type Random } from '../../../../actors/core/world.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { type ApplicationWorkload, drawSample } from '../../../applications/define-workload.ts';
import type { Client } from '../../../client/client.ts';
import { NoQuorumError, RefusedError, SessionExpiredError, TimeoutError } from '../../../errors.ts';
import { callApplication, errorOfCheck } from '../../../tools/simulation/user-applications.ts';
import {
  BadProtocolError,
  located,
  userLocationOf,
} from '../../../tools/simulation/user-protocol/mistakes.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { ClientLoop } from '../../shared/client-loop.ts';
import { shown } from './checked-application.ts';

const BURST_MAX = 4;
const PAUSE_MS_MAX = 30;
const QUERY_SHARE = 0.25;
/** The codes of an error that has no `code` of its own. */
const BUGS = ['SYNOD_OPERATION_FAILED', 'SYNOD_QUERY_FAILED'];

export interface ApplicationCallerOptions {
  readonly client: Client;
  /** The name of the application in the cluster. */
  readonly name: string;
  readonly workload: ApplicationWorkload;
  readonly random: Random;
  readonly clock: Clock;
}

/** Makes random, concurrent calls from the samples of a user's workload. */
export class ApplicationCaller extends ClientLoop {
  /** The numbers of operations, by their outcome. */
  accepted = 0;
  rejected = 0;
  readonly #options: ApplicationCallerOptions;
  readonly #target: Application;

  constructor(options: ApplicationCallerOptions) {
    super();
    this.#options = options;
    const { module, apply, query } = options.workload.application;
    this.#target = { name: options.name, module, apply, query };
  }

  protected async round(): Promise<void> {
    const { random, clock } = this.#options;
    await Promise.all(Array.from({ length: random.integer(1, BURST_MAX) }, () => this.#call()));
    await pause(clock, random.next() * PAUSE_MS_MAX);
  }

  async #call(): Promise<void> {
    const { client, workload, random } = this.#options;
    const { application, operations, queries } = workload;
    const kind = queries.length > 0 && random.next() < QUERY_SHARE ? 'query' : 'execute';
    const input = drawSample(kind === 'query' ? queries : operations, random);
    let isAccepted = errorOfCheck(application, kind, input) === undefined;
    try {
      if (isAccepted) await callApplication(client, kind, this.#target, input);
    } catch (error) {
      if ([TimeoutError, NoQuorumError, SessionExpiredError].some((known) => error instanceof known)) return;
      this.#assertRejection(error, input);
      isAccepted = false;
    }
    if (kind === 'execute') this[isAccepted ? 'accepted' : 'rejected'] += 1;
  }

  #assertRejection(error: unknown, input: unknown): void {
    if (!isSynodError(error)) throw error;
    const call = `${this.#options.workload.application.name} was called with ${shown(input)}`;
    if (!(error instanceof RefusedError) || error.code === 'SYNOD_UNKNOWN_OPERATION')
      throw new BadProtocolError(`the workload has a mistake: ${call}, but ${error.message}`, {
        cause: error,
      });
    if (error.rejection !== undefined || !BUGS.includes(error.code)) return;
    const remedy = 'To reject a call deliberately, throw an error that has a `code`';
    throw new Violation(
      'applications do not fail',
      `${call}. ${located(userLocationOf(error), error.message)}. ${remedy}`,
    );
  }
}
