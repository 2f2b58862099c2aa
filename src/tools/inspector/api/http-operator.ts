import * as http from 'node:http';
import * as https from 'node:https';
import { text } from 'node:stream/consumers';
import { isSynodError, NotReachedError, SynodError } from '../../../../actors/support/errors.ts';
import type { ActorFilter, ActorSummary, DeadLetterFilter } from '../../../durable/operating/types.ts';
import type { JobFilter, QueuedJob } from '../../../durable/queues/types.ts';
import { END_HEADER, END_HEADERS, END_LINE } from './end-marker.ts';
import type {
  ActorName,
  GroupedCounts,
  JsonDeadLetter,
  JsonDescription,
  JsonHistoryEntry,
  JsonQueue,
  JsonSchedule,
  Operator,
  QueueAction,
  QueueName,
  RetryCandidate,
  ScheduleAction,
  ScheduleName,
  ScheduleRequest,
  SendRequest,
  SendResult,
  ValueLimit,
} from './operator.ts';
import { queryOf } from './query-text.ts';

/** The responses with which an application's `authorize` asks for a login. */
const LOGIN_STATUSES = [302, 303, 307, 401];

/** Operates actors through the HTTP API of an inspector. Its errors never contain the token. */
export class HttpOperator implements Operator, Disposable {
  readonly #url: URL;
  /** Unlike `fetch`, these modules accept every port, and do not limit how long a listing may pause. */
  readonly #protocol: typeof http | typeof https;
  readonly #agent: http.Agent;

  /** @param url The `url` of the inspector, with or without `api` at its end. */
  constructor(url: URL) {
    this.#url = new URL(url.pathname.replace(/(\/api)?\/?$/, '/'), url);
    this.#protocol = url.protocol === 'https:' ? https : http;
    // An agent closes idle connections before the server does only if it has a timeout.
    this.#agent = new this.#protocol.Agent({ keepAlive: true, timeout: 5000 });
  }

  list(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<ActorSummary> {
    return this.#lines(`list?${queryOf(filter)}`, signal);
  }

  listForChange(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<ActorSummary> {
    return this.#lines(`list?${queryOf({ ...filter, forChange: true })}`, signal);
  }

  listForRetry(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<RetryCandidate> {
    return this.#lines(`list?${queryOf({ ...filter, forRetry: true })}`, signal);
  }

  count(filter: ActorFilter, signal?: AbortSignal): Promise<GroupedCounts> {
    return this.#json(`count?${queryOf(filter)}`, undefined, signal);
  }

  show(request: ActorName & ValueLimit, signal?: AbortSignal): Promise<JsonDescription> {
    return this.#json(`show?${queryOf(request)}`, undefined, signal);
  }

  history(request: ActorName & ValueLimit, signal?: AbortSignal): AsyncIterable<JsonHistoryEntry> {
    return this.#lines(`history?${queryOf(request)}`, signal);
  }

  deadLetters(filter: DeadLetterFilter & ValueLimit, signal?: AbortSignal): AsyncIterable<JsonDeadLetter> {
    return this.#lines(`dead-letters?${queryOf(filter)}`, signal);
  }

  send(request: SendRequest): Promise<SendResult> {
    return this.#json('send', request);
  }

  async retry(request: ActorName & { readonly skip?: boolean }): Promise<void> {
    await this.#json('retry', request);
  }

  async cancel(request: ActorName): Promise<void> {
    await this.#json('cancel', request);
  }

  async pause(request: ActorName): Promise<void> {
    await this.#json('pause', request);
  }

  async resume(request: ActorName): Promise<void> {
    await this.#json('resume', request);
  }

  async stop(request: ActorName): Promise<void> {
    await this.#json('stop', request);
  }

  async erase(request: ActorName): Promise<void> {
    await this.#json('erase', request);
  }

  queues(request: Partial<QueueName>, signal?: AbortSignal): AsyncIterable<JsonQueue> {
    return this.#lines(`queues?${queryOf(request)}`, signal);
  }

  jobs(request: QueueName & JobFilter, signal?: AbortSignal): AsyncIterable<QueuedJob> {
    return this.#lines(`jobs?${queryOf(request)}`, signal);
  }

  async steer(action: QueueAction, request: QueueName): Promise<void> {
    await this.#json(`${action}-queue`, request);
  }

  schedules(request: Partial<ScheduleName>, signal?: AbortSignal): AsyncIterable<JsonSchedule> {
    return this.#lines(`schedules?${queryOf(request)}`, signal);
  }

  changeSchedule(action: ScheduleAction, request: ScheduleRequest): Promise<Partial<ActorName>> {
    return this.#json(`${action}-schedule`, request);
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  async #json<Result>(target: string, body?: object, signal?: AbortSignal): Promise<Result> {
    try {
      return JSON.parse(await text(await this.#request(target, body, signal))) as Result;
    } catch (error) {
      throw this.#errorOf(error, body !== undefined);
    }
  }

  async *#lines<Item>(target: string, signal: AbortSignal | undefined): AsyncGenerator<Item> {
    try {
      let rest = '';
      const response = await this.#request(target, undefined, signal);
      let isComplete = !(END_HEADER in response.headers);
      for await (const chunk of response.setEncoding('utf8')) {
        const lines = (chunk as string).split('\n');
        lines[0] = rest + lines[0];
        rest = lines.pop()!;
        for (const line of lines) {
          const item = JSON.parse(line) as object;
          if ('error' in item && Object.keys(item).length === 1) throw errorIn(item);
          if (line === END_LINE) isComplete = true;
          else yield item as Item;
        }
      }
      if (rest !== '' || !isComplete) throw new Error('the response was cut before its end');
    } catch (error) {
      throw this.#errorOf(error, false);
    }
  }

  async #request(
    target: string,
    body: object | undefined,
    signal: AbortSignal | undefined,
  ): Promise<http.IncomingMessage> {
    const options: http.RequestOptions = {
      agent: this.#agent,
      signal,
      headers: END_HEADERS,
      // The application's parsers would consume JSON or plain text before the console can read it.
      ...(body && { method: 'POST', headers: { 'content-type': 'application/x-ndjson' } }),
    };
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const request = this.#protocol.request(new URL(`api/${target}`, this.#url), options, resolve);
      request.on('error', reject).end(body && JSON.stringify(body));
    });
    if (response.statusCode === 200) return response;
    const content = await text(response);
    if (response.headers['content-type'] === 'application/json') throw errorIn(JSON.parse(content));
    const cause = new Error(`the response has the status ${response.statusCode}`);
    if (!LOGIN_STATUSES.includes(response.statusCode!)) throw cause;
    const advice =
      this.#url.username === ''
        ? 'For Basic authentication, put USER:PASSWORD@ in the URL'
        : 'It has not accepted the user and the password in the URL, so check those';
    const remedy = `it seems to require a login. ${advice}. For other kinds of login, use --postgres or --connect`;
    throw new NotReachedError(`the console at ${this.#url.origin}`, remedy, cause);
  }

  #errorOf(error: unknown, isChange: boolean): Error {
    if (isSynodError(error)) return error;
    const mayBeSent = isChange && (error as NodeJS.ErrnoException).code !== 'ECONNREFUSED';
    const remedy = `check that the application is running and that the URL is the current \`url\` of its inspector${mayBeSent ? '. The change may have taken effect' : ''}`;
    return new NotReachedError(`the inspector at ${this.#url.origin}`, remedy, error as Error);
  }
}

function errorIn({ error }: { readonly error?: unknown }): Error {
  const { code, message } = (error ?? {}) as Partial<SynodError>;
  return String(code).startsWith('SYNOD_')
    ? new SynodError(code as `SYNOD_${string}`, String(message))
    : new Error('the response is not from an inspector');
}
