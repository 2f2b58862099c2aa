import type { AnyStateMachine, EventObject, SnapshotFrom } from 'xstate';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import {
  callback,
  checkOption,
  checkOptions,
  countMax,
  flag,
  having,
  listOf,
  milliseconds,
  object,
  optionsOf,
  type Rule,
  required,
  whole,
  withDefaults,
} from '../../../../actors/support/options.ts';
import type { MachineName, MachineOf } from '../../client/types.ts';
import type { BaseActorSystem } from '../../system/base-actor-system.ts';
import type { Serving } from '../protocol.ts';
import { BODY_BYTES_MAX, STALL_MS } from '../requests.ts';

/** Any actor system, including one from `connectActorSystem`. */
export type ServedSystem<Module = Record<string, AnyStateMachine>> = BaseActorSystem<Module, unknown>;

/** A call that a client wants to make. */
export type ActorCall<Module = Record<string, AnyStateMachine>> = {
  /** For its cookies and headers. Its body has been read. */
  readonly request: Request;
  /** The export name of the machine, decoded from the path. */
  readonly machine: MachineName<Module>;
  /** The actor's id, decoded from the path. The client chooses it, so check that the user may access it. */
  readonly id: string;
} & (
  | {
      /** `snapshot` covers both one snapshot and the stream of snapshots. `events` and `cancel` each need an option. */
      readonly action: 'snapshot' | 'events' | 'cancel';
      readonly event: undefined;
    }
  | {
      readonly action: 'send' | 'request';
      /** Comes from the client, so it need not be one of the machine's events. */
      readonly event: EventObject & { readonly [field: string]: unknown };
    }
);

/** Options for `allow`. */
export interface AllowOptions<Event extends EventObject = EventObject> {
  /**
   * Identifies the user. Each caller has its own idempotency keys, and `view` receives it. Required if the client has chosen
   * a key for a `request`, or for an event that `event` replaces.
   */
  readonly caller?: string | undefined;
  /** Replaces the client's event. A repeated call is still compared with the event that the client has sent. */
  readonly event?: Event | undefined;
}

declare const BRAND: unique symbol;

/** The result of `allow`. */
export interface Allowed {
  readonly [BRAND]: true;
}

type Decision = boolean | Allowed | Response;

/** For each machine, a function that returns the context that clients see. `caller` comes from `allow`. */
export type Views<Module> = {
  readonly [Name in MachineName<Module>]?: (
    snapshot: SnapshotFrom<MachineOf<Module, Name>>,
    caller: string | undefined,
  ) => object & { readonly then?: never };
};

/** The result of `createHandler`. Pass its type to `connectActor`, which then knows the machines and their views. */
export type Handler<Module = Record<string, AnyStateMachine>, View = Views<Module>> = ((
  request: Request,
) => Promise<Response>) &
  Serving<{
    readonly [Name in MachineName<Module>]: {
      readonly machine: MachineOf<Module, Name>;
      readonly context: View extends Record<Name, (...args: never) => infer Context> ? Context : object;
    };
  }>;

/** Options for `createHandler`. */
export interface HandlerOptions<Module = Record<string, AnyStateMachine>, View = Views<Module>> {
  /** The path at which the handler is mounted, such as `/api/actors`. Defaults to `/`. */
  readonly basePath?: string;
  /**
   * Decides every call. Only `true` and the result of `allow` allow it. The function may call `system.start`, because
   * repeating a start changes nothing. The client gets these responses:
   *
   * - A `Response` with a status of 400 or above, whether the function returns or throws it. A multiplexed stream passes on
   *   only its status.
   * - 403 for any other result, and if the function throws because another actor, such as a session, is missing or has
   *   ended.
   * - The error's code, if the function throws a Synod error about the requested actor, or `SYNOD_CLOSED`.
   * - 500 if the function throws `SYNOD_BAD_OPTION`.
   * - 503 if the function throws another error, or takes more than 25 s. The client then repeats the call.
   */
  readonly authorize: (call: ActorCall<Module>) => Decision | Promise<Decision>;
  /**
   * Lets a client follow many actors on one connection. Its path names no actor, so only `authorize`, and no middleware,
   * can then decide who may follow which actor. Defaults to `false`.
   *
   * When a page connects or stops an actor, its client reopens the shared stream after 30 ms. The client postpones
   * reopening while a subscription on the stream is waiting for its first message. If that message has not arrived one
   * second after the stream was opened, the client opens a second connection for the newly connected actors.
   *
   * Up to 1,000 subscriptions share a stream. Reopening authorizes them all again, and loses no emitted event. But the page
   * can miss a snapshot that exists only during the gap, and does not notice if an actor is deleted and started again then.
   *
   * Without this option, each page keeps up to four streams open, so two visible pages can still use up the browser's
   * connections. That limit does not apply to a page that was loaded from the handler's origin over HTTP/2 or later.
   */
  readonly multiplex?: boolean;
  /** The machines whose actors a client may cancel, if `authorize` allows the action `cancel`. Defaults to none. */
  readonly cancellable?: readonly MachineName<Module>[];
  /**
   * The machines whose emitted events a client may read, if `authorize` allows the action `events`. `view` does not filter
   * them. Defaults to none.
   */
  readonly publicEvents?: readonly MachineName<Module>[];
  /** By machine, a synchronous function that returns the context that clients see. Without one, they see `{}`. */
  readonly view?: View & { readonly [Name in keyof View]: Name extends keyof Module ? unknown : never };
  /** Other origins whose pages may call the handler, with their cookies, such as `https://app.example.com`. */
  readonly origins?: readonly string[];
  /** Called with each unexpected error, of which the client sees only a code. Defaults to `console.error`. */
  readonly onError?: (error: unknown, request: Request) => void;
  /** The size limit of a request body. Defaults to 1 MiB. */
  readonly bodyBytesMax?: number;
  /** How many streams may be open at the same time, counting each subscription of a multiplexed one. Defaults to 10,000. */
  readonly streamsMax?: number;
  /** How long a stream lasts before its client must reconnect and be authorized again. Defaults to 300,000 ms. */
  readonly streamMs?: number;
  /** How long a client may take to send a body, or to read the next 64 KiB of a stream. Defaults to 30,000 ms. */
  readonly stallMs?: number;
}

export type Settings = Required<HandlerOptions>;

const DEFAULTS: Omit<Settings, 'authorize'> = {
  basePath: '/',
  multiplex: false,
  cancellable: [],
  publicEvents: [],
  view: {},
  origins: [],
  onError: (error) => console.error(error),
  bodyBytesMax: BODY_BYTES_MAX,
  streamsMax: 10_000,
  streamMs: 300_000,
  stallMs: STALL_MS,
};

const MACHINES = listOf('the names of machines', (name) => typeof name === 'string');
const TIMER_MS = milliseconds(1, 2 ** 31 - 1);

/** The handler of the console has these options too. */
export const MOUNT_RULES: Record<'basePath' | 'authorize', Rule> = {
  basePath: {
    expected: "a path that starts with '/', such as '/api/actors'",
    accepts: (path) => typeof path === 'string' && /^\/(?!\/)[^?#*]*$/.test(path),
  },
  authorize: required({
    ...callback,
    expected: 'a function that returns true for each call that it allows',
  }),
};

const OPTIONS = required(
  optionsOf<HandlerOptions>({
    ...MOUNT_RULES,
    multiplex: flag,
    cancellable: MACHINES,
    publicEvents: MACHINES,
    view: object,
    origins: listOf(
      "origins without a path, such as 'https://app.example.com'",
      (origin) => typeof origin === 'string' && /^[a-z][\w+.-]*:\/\/[^/*A-Z]+$/.test(origin),
    ),
    onError: callback,
    bodyBytesMax: whole(1),
    streamsMax: countMax(0),
    streamMs: TIMER_MS,
    stallMs: TIMER_MS,
  }),
);

/** @throws BadOptionError if the system or an option is invalid. */
export function settingsOf(system: ServedSystem, options: HandlerOptions): Settings {
  checkOption(required(having('an actor system (await it first)', 'get', 'start')), system, 'system');
  checkOptions(OPTIONS, options);
  const settings = withDefaults(DEFAULTS as Settings, options);
  for (const [machine, view] of Object.entries(settings.view)) {
    checkOption(callback, view, `view.${machine}`);
    // Rejects a misspelled machine, whose clients would silently see no context.
    checkMachine(system, 'view', machine);
  }
  for (const option of ['cancellable', 'publicEvents'] as const)
    for (const machine of settings[option]) checkMachine(system, option, machine);
  return { ...settings, basePath: normalizedBasePath(settings.basePath) };
}

function checkMachine(system: ServedSystem, option: string, machine: string): void {
  try {
    system.get(machine, 'any');
  } catch (error) {
    if (!(error instanceof BadOptionError)) throw error;
    throw new BadOptionError(option, machine, 'the name of a machine that the machines module exports');
  }
}

/** Returns the path as it appears in URLs, with one slash at its end. */
export function normalizedBasePath(path: string): string {
  return new URL(path, 'http://host').pathname.replace(/\/*$/, '/');
}
