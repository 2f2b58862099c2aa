/* The server side of the HTTP API. See docs/reference/routes.md. */

import { types } from 'node:util';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { checkOption, checkOptions, flag, optionsOf } from '../../../../actors/support/options.ts';
import type { ActorFilter } from '../../../durable/operating/types.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { BaseActorSystem } from '../../../durable/system/base-actor-system.ts';
import type { Processes } from '../../../durable/system/processes.ts';
import { BadRequestError, BODY_BYTES_MAX, keyInHeader, statusOf } from '../../../durable/web/requests.ts';
import { HEADERS, type HttpReply, jsonLine, jsonReply } from '../http.ts';
import { type BulkKind, changeInBulk } from './bulk-changes.ts';
import { END_HEADERS, END_LINE } from './end-marker.ts';
import { apiErrorOf, readOnlyInspector } from './errors.ts';
import { failuresOf, latestOf } from './latest.ts';
import { LocalOperator } from './local-operator.ts';
import { machineChartsOf } from './machine-charts.ts';
import type { QueueAction, ScheduleAction } from './operator.ts';
import { argumentsOf } from './query.ts';

/** Has room for 100,000 of the longest ids. */
const BULK_BYTES_MAX = 64 * 1024 * 1024;
const NO_ARGUMENTS = optionsOf({});

type ReadAction =
  | 'machines'
  | 'list'
  | 'latest'
  | 'failures'
  | 'count'
  | 'show'
  | 'history'
  | 'dead-letters'
  | 'queues'
  | 'jobs'
  | 'schedules'
  | 'processes';
type ChangeAction =
  | 'send'
  | 'stop'
  | 'erase'
  | BulkKind
  | `${BulkKind}-all`
  | `${QueueAction}-queue`
  | `${ScheduleAction}-schedule`;

/** The name of a route of the HTTP API. */
export type ApiAction = ReadAction | ChangeAction;

export interface ApiRequest {
  /** The part of the URL after `api/`. */
  readonly target: string;
  readonly method: string | undefined;
  /** The values of the `Idempotency-Key` headers. */
  readonly keys: readonly string[] | undefined;
  readonly body: (bytesMax: number) => Promise<unknown>;
  readonly signal: AbortSignal;
  readonly isReadOnly: boolean;
  readonly wantsEndMarker: boolean;
}

/** The arguments are unchecked input, which each handler validates. */
type Handler = (request: never, signal: AbortSignal) => Promise<unknown> | AsyncIterable<unknown>;

/** @throws BadOptionError unless the value is an actor system that runs in real time. */
export function apiRoutesOf(system: unknown): ApiRoutes {
  const expected = 'the result of `createActorSystem` or `connectActorSystem`';
  if (!(system instanceof BaseActorSystem))
    throw new BadOptionError('system', system, `${expected} (await it first)`);
  // Test systems are proxies. Their virtual time stands still between calls, so a page would wait forever.
  if (types.isProxy(system))
    throw new BadOptionError('system', undefined, '', `system: expected ${expected}; received a test system`);
  return new ApiRoutes(BaseActorSystem.actorsOf(system), () => BaseActorSystem.processesOf(system));
}

/** Serves the HTTP API for the actors of one system. */
export class ApiRoutes {
  readonly #reads: Readonly<Record<ReadAction, Handler>>;
  readonly #handlers: Readonly<Record<ApiAction, Handler>>;

  constructor(actors: Actors, processes: () => Promise<Processes>) {
    const operator = new LocalOperator(actors);
    const all =
      (kind: BulkKind): Handler =>
      (request, signal) =>
        changeInBulk(actors, kind, request, signal);
    this.#reads = {
      machines: withoutArguments(() => machineChartsOf(actors.machines)),
      list: (
        { forChange, forRetry, ...filter }: ActorFilter & Partial<Record<'forChange' | 'forRetry', unknown>>,
        signal,
      ) => {
        checkOption(flag, forRetry, 'forRetry');
        checkOption(flag, forChange, 'forChange');
        if (forRetry) return operator.listForRetry(filter, signal);
        return forChange ? operator.listForChange(filter, signal) : operator.list(filter, signal);
      },
      latest: (request, signal) => latestOf(actors.reader, request, signal),
      failures: (request, signal) => failuresOf(actors.reader, request, signal),
      count: operator.count.bind(operator),
      show: operator.show.bind(operator),
      history: operator.history.bind(operator),
      'dead-letters': operator.deadLetters.bind(operator),
      queues: operator.queues.bind(operator),
      jobs: operator.jobs.bind(operator),
      schedules: operator.schedules.bind(operator),
      processes: withoutArguments(processes),
    };
    this.#handlers = {
      ...this.#reads,
      send: operator.send.bind(operator),
      retry: operator.retry.bind(operator),
      'retry-all': all('retry'),
      cancel: operator.cancel.bind(operator),
      'cancel-all': all('cancel'),
      pause: operator.pause.bind(operator),
      'pause-all': all('pause'),
      resume: operator.resume.bind(operator),
      'resume-all': all('resume'),
      stop: operator.stop.bind(operator),
      erase: operator.erase.bind(operator),
      'pause-queue': (request) => operator.steer('pause', request),
      'resume-queue': (request) => operator.steer('resume', request),
      'set-queue': (request) => operator.steer('set', request),
      'reset-queue': (request) => operator.steer('reset', request),
      'set-schedule': (request) => operator.changeSchedule('set', request),
      'pause-schedule': (request) => operator.changeSchedule('pause', request),
      'resume-schedule': (request) => operator.changeSchedule('resume', request),
      'run-schedule': (request) => operator.changeSchedule('run', request),
      'delete-schedule': (request) => operator.changeSchedule('delete', request),
    };
  }

  actionOf(name = ''): { readonly action: ApiAction; readonly isChange: boolean } | undefined {
    if (!Object.hasOwn(this.#handlers, name)) return undefined;
    return { action: name as ApiAction, isChange: !Object.hasOwn(this.#reads, name) };
  }

  async handle({
    target,
    method,
    keys,
    body,
    signal,
    isReadOnly,
    wantsEndMarker,
  }: ApiRequest): Promise<HttpReply> {
    const [, name = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(target) ?? [];
    const { action, isChange } = this.actionOf(name) ?? {};
    if (action === undefined)
      throw new BadRequestError(
        404,
        `unknown path; use one of api/${Object.keys(this.#handlers).join(', api/')}`,
      );
    const allow = isChange ? 'POST' : 'GET';
    if (method !== allow)
      return apiErrorReply(new BadRequestError(405, `api/${name} needs the method ${allow}`), { allow });
    if (isChange && isReadOnly) throw readOnlyInspector();
    // Ignoring a condition or `skip` would change actors in a way that the caller did not intend.
    if (isChange && query !== '')
      throw new BadRequestError(400, `api/${name} needs its arguments in a JSON body, not in the query`);
    const bytesMax = name.endsWith('-all') ? BULK_BYTES_MAX : BODY_BYTES_MAX;
    const input = isChange ? withKeyHeader(await body(bytesMax), keys) : argumentsOf(query);
    const result = this.#handlers[action](input as never, signal);
    return Symbol.asyncIterator in result
      ? linesReply(result, wantsEndMarker)
      : jsonReply((await result) ?? {});
  }
}

export function apiErrorReply(thrown: unknown, extraHeaders?: HttpReply['headers']): HttpReply {
  const error = apiErrorOf(thrown);
  const status = thrown instanceof BadRequestError ? thrown.status : statusOf(error.code);
  const { headers, body } = jsonReply({ error });
  return {
    status,
    headers: { ...headers, ...extraHeaders, ...(status === 401 && { 'www-authenticate': 'Bearer' }) },
    body,
  };
}

function withoutArguments(read: () => unknown): Handler {
  return async (request) => {
    checkOptions(NO_ARGUMENTS, request);
    return read();
  };
}

/** Turns the `Idempotency-Key` header into an argument, which a route that has no keys rejects. */
function withKeyHeader(body: unknown, headers: ApiRequest['keys']): unknown {
  if (headers === undefined || typeof body !== 'object') return body;
  const keys = headers.map(keyInHeader);
  const { idempotencyKey = keys[0] } = (body ?? {}) as { readonly idempotencyKey?: unknown };
  if (keys.some((key) => key !== idempotencyKey))
    throw new BadRequestError(400, 'the request has several idempotency keys; send only one');
  return { ...body, idempotencyKey };
}

/** Waits for the first item, so that an earlier error gets its own status. A later one is the last line. */
async function linesReply(iterable: AsyncIterable<unknown>, hasEndMarker: boolean): Promise<HttpReply> {
  const items = iterable[Symbol.asyncIterator]();
  async function* lines(next: IteratorResult<unknown>): AsyncGenerator<string> {
    try {
      for (; !next.done; next = await items.next()) yield jsonLine(next.value);
      if (hasEndMarker) yield `${END_LINE}\n`;
    } catch (error) {
      yield jsonLine({ error: apiErrorOf(error) });
    } finally {
      await items.return?.();
    }
  }
  // nginx would hold back the progress of a change.
  const headers = {
    ...HEADERS,
    'content-type': 'application/x-ndjson',
    'x-accel-buffering': 'no',
    ...(hasEndMarker && END_HEADERS),
  };
  return { status: 200, headers, body: lines(await items.next()) };
}
