import { isDeepStrictEqual } from 'node:util';
import { SynodError } from '../../../../actors/support/errors.ts';
import type { ActorDescription } from '../../../../src/index.ts';
import { queryOf } from '../../../../src/tools/inspector/api/query-text.ts';
import { type ApiAction, apiErrorReply, apiRoutesOf } from '../../../../src/tools/inspector/api/routes.ts';
import type { Deployment } from './deployment.ts';

const summaryOf = ({ id, status, isPaused, value }: ActorDescription) => ({ id, status, isPaused, value });
const detailsOf = (run: ActorDescription) => ({
  ...summaryOf(run),
  caller: run.caller?.id,
  steps: run.steps?.map(({ name, status }) => [name, status]),
});

/** Calls the HTTP routes of the console. It uses no socket, because the system runs in virtual time. */
export class ConsoleClient {
  readonly #deployment: Deployment;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  async change(action: ApiAction, body: object): Promise<void> {
    await this.#request('POST', action, body);
    this.#deployment.ledger.tally.add('a change through the console');
  }

  /** Checks that the routes report the same as `describe`. Leaves out the finished runs, which retention may delete. */
  async checkReads(settled: readonly ActorDescription[]): Promise<void> {
    const unfinished = settled.filter(({ status }) => status !== 'done');
    for (const run of unfinished) {
      const shown = await this.#read<ActorDescription>('show', { machine: run.machine, id: run.id });
      this.#compare(shown.map(detailsOf), [detailsOf(run)]);
      this.#deployment.ledger.tally.add('a run that the console shows');
    }
    for (const status of ['active', 'error']) {
      const filter = { machine: 'job', status };
      const expected = unfinished.filter((run) => run.machine === filter.machine && run.status === status);
      this.#compare(
        (await this.#read<ActorDescription>('list', filter)).map(summaryOf),
        expected.map(summaryOf),
      );
      const [counts] = await this.#read<{ total: number }>('count', filter);
      this.#compare([counts?.total], [expected.length]);
    }
  }

  #compare(actual: readonly unknown[], expected: readonly unknown[]): void {
    this.#deployment.ledger.check(
      isDeepStrictEqual(new Set(actual), new Set(expected)),
      'the console agrees with the system',
      JSON.stringify({ actual, expected }),
    );
  }

  #read<Line>(action: ApiAction, query: object): Promise<Line[]> {
    return this.#request('GET', `${action}?${queryOf(query)}`);
  }

  /** Returns the parsed lines of the response, or throws its error. */
  async #request<Line>(method: string, target: string, body?: object): Promise<Line[]> {
    const reply = await apiRoutesOf(this.#deployment.system)
      .handle({
        method,
        target,
        keys: undefined,
        body: async () => body,
        signal: new AbortController().signal,
        isReadOnly: false,
        wantsEndMarker: false,
      })
      .catch(apiErrorReply);
    const texts = typeof reply.body === 'string' ? [reply.body] : await Array.fromAsync(reply.body);
    const lines = texts.map((text) => JSON.parse(text));
    if (reply.status !== 200) throw new SynodError(lines[0].error.code, lines[0].error.message);
    return lines;
  }
}
