/* The server side of the HTTP API. See docs/reference/http-api.md. */
import { once, setMaxListeners } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isSynodError } from '../../../../actors/support/errors.ts';
import { anything, checkOptions, flag, optionsOf, required } from '../../../../actors/support/options.ts';
import { describeThrown } from '../../../../machines/actor-system/api/thrown.ts';
import type { ActorFilter } from '../../../actor-system/operating/types.ts';
import type { Actors } from '../../../actor-system/references/actors.ts';
import { BadRequestError, bodyOf, issuesOf, keyInHeader, statusOf } from '../../../web/requests.ts';
import { HEADERS, jsonLine, sendJson, signalOf } from '../http.ts';
import { LocalOperator } from './local-operator.ts';
import { type MachineCharts, machineChartsOf } from './machine-charts.ts';
import type { ActorName } from './operator.ts';
import { argumentsOf } from './query.ts';

const FAILURES_MAX = 100;
const NO_ARGUMENTS = optionsOf({});
const RETRY_ALL = required(optionsOf({ filter: anything, skip: flag }));
const CHANGE_ALL = required(optionsOf({ filter: anything }));

export interface ApiError extends ReturnType<typeof issuesOf> {
  readonly code: string;
  readonly message: string;
}

/** The arguments are unchecked input, which each handler validates. */
type Handler = (request: never, signal: AbortSignal) => Promise<unknown> | AsyncIterable<unknown>;
type Route = readonly [method: 'GET' | 'POST', handler: Handler];

/** Serves the HTTP API for the actors of one system. */
export class ApiRoutes {
  readonly #routes: ReadonlyMap<string, Route>;

  constructor(actors: Actors) {
    const operator = new LocalOperator(actors);
    this.#routes = new Map<string, Route>([
      ['machines', ['GET', (request) => machines(actors, request)]],
      ['list', ['GET', operator.list.bind(operator)]],
      ['count', ['GET', operator.count.bind(operator)]],
      ['show', ['GET', operator.show.bind(operator)]],
      ['history', ['GET', operator.history.bind(operator)]],
      ['dead-letters', ['GET', operator.deadLetters.bind(operator)]],
      ['send', ['POST', operator.send.bind(operator)]],
      ['retry', ['POST', operator.retry.bind(operator)]],
      ['retry-all', ['POST', (request, signal) => retryAll(actors, request, signal)]],
      ['cancel', ['POST', operator.cancel.bind(operator)]],
      ['cancel-all', ['POST', (request, signal) => changeAll(actors, 'cancel', request, signal)]],
      ['pause', ['POST', operator.pause.bind(operator)]],
      ['pause-all', ['POST', (request, signal) => changeAll(actors, 'pause', request, signal)]],
      ['resume', ['POST', operator.resume.bind(operator)]],
      ['resume-all', ['POST', (request, signal) => changeAll(actors, 'resume', request, signal)]],
      ['stop', ['POST', operator.stop.bind(operator)]],
      ['erase', ['POST', operator.erase.bind(operator)]],
      ['queues', ['GET', operator.queues.bind(operator)]],
      ['jobs', ['GET', operator.jobs.bind(operator)]],
      ['pause-queue', ['POST', (request) => operator.steer('pause', request)]],
      ['resume-queue', ['POST', (request) => operator.steer('resume', request)]],
      ['set-queue', ['POST', (request) => operator.steer('set', request)]],
      ['reset-queue', ['POST', (request) => operator.steer('reset', request)]],
    ]);
  }

  /**
   * @param target The part of the URL after `api/`.
   * @param assertWritable Called before each change.
   */
  async handle(
    target: string,
    request: IncomingMessage,
    response: ServerResponse,
    assertWritable: () => void,
  ): Promise<void> {
    const [, name = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(target) ?? [];
    const route = this.#routes.get(name);
    if (route === undefined)
      throw new BadRequestError(
        404,
        `unknown path; use one of api/${[...this.#routes.keys()].join(', api/')}`,
      );
    const [method, handler] = route;
    if (request.method !== method) {
      response.setHeader('allow', method);
      throw new BadRequestError(405, `api/${name} needs the method ${method}`);
    }
    if (method === 'POST') assertWritable();
    // Ignoring a condition or `skip` would change actors in a way that the caller did not intend.
    if (method === 'POST' && query !== '')
      throw new BadRequestError(400, `api/${name} needs its arguments in a JSON body, not in the query`);
    const signal = signalOf(response);
    const input = method === 'GET' ? argumentsOf(query) : withKeyHeader(await bodyOf(request), request);
    const result = handler(input as never, signal);
    if (Symbol.asyncIterator in result) await sendLines(response, result, signal);
    else sendJson(response, (await result) ?? {});
  }
}

/** Sends an error as the response, or as its last line if other lines have already been sent. */
export function sendApiError(response: ServerResponse, thrown: unknown): void {
  const error = apiErrorOf(thrown);
  const status = thrown instanceof BadRequestError ? thrown.status : statusOf(error.code);
  if (response.headersSent) return void response.end(jsonLine({ error }));
  if (status === 401) response.setHeader('www-authenticate', 'Bearer');
  sendJson(response, { error }, status);
}

export function apiErrorOf(thrown: unknown): ApiError {
  return isSynodError(thrown)
    ? { code: thrown.code, message: thrown.message, ...issuesOf(thrown) }
    : { code: 'SYNOD_INTERNAL', message: describeThrown(thrown) };
}

/** Turns the `Idempotency-Key` header into an argument, which a route that has no keys rejects. */
function withKeyHeader(body: unknown, { headersDistinct }: IncomingMessage): unknown {
  const headers = headersDistinct['idempotency-key'];
  if (headers === undefined || typeof body !== 'object') return body;
  const keys = headers.map(keyInHeader);
  const { idempotencyKey = keys[0] } = (body ?? {}) as { readonly idempotencyKey?: unknown };
  if (keys.some((key) => key !== idempotencyKey))
    throw new BadRequestError(400, 'the request has several idempotency keys; send only one');
  return { ...body, idempotencyKey };
}

/** Sends the headers with the first item, so that an earlier error still gets its own status. */
async function sendLines(
  response: ServerResponse,
  items: AsyncIterable<unknown>,
  signal: AbortSignal,
): Promise<void> {
  const begin = () =>
    response.headersSent || response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson' });
  for await (const item of items) {
    begin();
    if (!response.write(jsonLine(item))) await once(response, 'drain', { signal });
  }
  begin();
  response.end();
}

async function machines(actors: Actors, request: object): Promise<MachineCharts> {
  checkOptions(NO_ARGUMENTS, request);
  return machineChartsOf(actors.machines);
}

async function changeAll(
  actors: Actors,
  kind: 'pause' | 'resume' | 'cancel',
  request: { readonly filter: ActorFilter },
  signal: AbortSignal,
): Promise<object> {
  checkOptions(CHANGE_ALL, request);
  // Each call in flight listens to the signal.
  setMaxListeners(0, signal);
  return actors[kind](request.filter, { signal });
}

async function retryAll(
  actors: Actors,
  request: { readonly filter: ActorFilter; readonly skip?: boolean },
  signal: AbortSignal,
): Promise<object> {
  checkOptions(RETRY_ALL, request);
  const { filter, skip = false } = request;
  const failures: (ActorName & { readonly error: ApiError })[] = [];
  // Each retry in flight listens to the signal.
  setMaxListeners(0, signal);
  const counts = await actors.retry(filter, {
    skip,
    signal,
    onProgress: (_, { machine, id }, error) => {
      if (error !== undefined && failures.length < FAILURES_MAX)
        failures.push({ machine, id, error: apiErrorOf(error) });
    },
  });
  return { ...counts, failures };
}
