import type { ActorRef, AnyStateMachine, ContextFrom, EventFromLogic, SnapshotFrom } from 'xstate';
import type { ReplyOf, Requests, RequestsOfType } from '../../logic/reply-types.ts';
import type {
  EventsOptions as ServerEventsOptions,
  StreamedEvent,
  StreamedFrom,
} from '../../references/event-types.ts';
import type { Serving } from '../protocol.ts';
import type { ConnectedActorError } from './errors.ts';

/** Options for `connectActor`. */
export interface ConnectActorOptions {
  /** The URL of the handler, including its `basePath`. In a page, it may be relative. */
  readonly url: string | URL;
  /** The name under which the machines module exports the machine. */
  readonly machine: string;
  /** The actor's id. Connecting does not start the actor, so the server must have started it. */
  readonly id: string;
  /**
   * Additional headers, such as `Authorization`. A function is called for every request. Actors share a connection only
   * if they have equal objects, or the same function.
   */
  readonly headers?:
    | Record<string, string>
    | (() => Record<string, string> | Promise<Record<string, string>>);
  /** Replaces the global `fetch`. */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

/** Options for `events` of a connected actor. */
export interface EventsOptions extends ServerEventsOptions {
  /** Called once, when the stream has found its position. */
  readonly onOpen?: (() => void) | undefined;
}

/** Options for `send` and `request`. */
export interface CallOptions {
  /**
   * Defaults to a random key, which all attempts of the call share. Pass your own key to repeat the call safely,
   * for example after a reload. For a `request` with your own key, the server's `authorize` must name the `caller`.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * How long the call is repeated before it rejects with `SYNOD_TIMEOUT`. Defaults to 120,000 ms, and may be
   * `Infinity`.
   *
   * The client repeats a call after a network error, after 30 s without a response, and after the status 408, 429 or 5xx,
   * except for `SYNOD_INTERNAL` and `SYNOD_RESULT_FORGOTTEN`. It pauses for up to 5 s between attempts. An event must
   * therefore upload within 30 s, so send files through a route of your own.
   */
  readonly timeoutMs?: number | undefined;
  /** Rejects the call with `SYNOD_GIVEN_UP` when aborted. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * `connecting` lasts until the first snapshot arrives or the first attempt fails. `closed` is final.
 *
 * A closed actor has the `status` `done` (also if it was deleted), `error` or `stopped`. If an `open` link fails silently,
 * the client notices within a minute. A page that is frozen or in the back/forward cache holds no connection, and catches up
 * later.
 */
export type ConnectionState = 'connecting' | 'open' | 'reconnecting' | 'closed';

/** What a client sees of an actor. Until the first snapshot arrives, no state matches and the context is empty. */
export type ConnectedSnapshot<
  Machine extends AnyStateMachine = AnyStateMachine,
  View = ContextFrom<Machine>,
> = {
  /** The state value. Undefined until the first snapshot arrives. */
  readonly value: SnapshotFrom<Machine>['value'] | undefined;
  /** The result of the handler's `view`. */
  readonly context: Partial<View>;
  readonly tags: ReadonlySet<string>;
  /** Clients see an output only if the `view` returns it. */
  readonly output: undefined;
  /** The state of the connection. While it is `reconnecting`, the snapshot may be outdated. */
  readonly connection: ConnectionState;
  /** The reason while the connection is `reconnecting`. */
  readonly connectionError: ConnectedActorError | undefined;
  /** Returns whether the actor is in a state or in one of its children. False until the first snapshot arrives. */
  matches(state: Parameters<SnapshotFrom<Machine>['matches']>[0]): boolean;
  /** Returns whether an active state has the tag. False until the first snapshot arrives. */
  hasTag(tag: Parameters<SnapshotFrom<Machine>['hasTag']>[0]): boolean;
} & (
  | { readonly status: 'active'; readonly error: undefined }
  | { readonly status: 'done'; readonly error: undefined }
  | { readonly status: 'stopped'; readonly error: undefined }
  | { readonly status: 'error'; readonly error: ConnectedActorError }
);

/**
 * A local XState actor that mirrors an actor on a server. Its `stop` disconnects, and does not affect that actor.
 *
 * Calls that were made before `stop` continue. XState's `on` throws, so read emitted events with `events`.
 */
export interface ConnectedActor<
  Machine extends AnyStateMachine = AnyStateMachine,
  View = ContextFrom<Machine>,
> extends ActorRef<ConnectedSnapshot<Machine, View>, EventFromLogic<Machine>, never> {
  /**
   * Sends an event, and resolves when the server has stored it. The call is repeated across outages, and takes effect
   * once. It begins when the earlier calls to `send` have ended, so their events arrive first.
   *
   * A rejected event may also have taken effect if one attempt lost its response, and the server rejected the next.
   *
   * @throws ConnectedActorError if the server rejects the call, or with `SYNOD_TIMEOUT` after `timeoutMs`. After
   * a timeout or an abort, the event may still take effect.
   *
   * @example
   * const order = connectActor<typeof handler, 'order'>({ url: '/actors', machine: 'order', id: 'o-17' });
   * await order.send({ type: 'pay', card: '4242' }, { idempotencyKey: 'payment-o-17' });
   * console.log('The payment is stored, so the page can navigate');
   */
  send: (event: EventFromLogic<Machine>, options?: CallOptions) => Promise<void>;

  /**
   * Like `send`, but resolves with the value that the machine passes to `reply`. Later calls do not wait for it. The
   * result has the type that the event declares with `Reply`.
   *
   * The actor has processed the event if the call rejects with `SYNOD_REQUEST_REJECTED`, and may have with
   * `SYNOD_RESULT_FORGOTTEN` or `SYNOD_INTERNAL`.
   *
   * @typeParam _Skip Makes a call with one type argument, such as `request<any>`, select the next overload.
   * @throws ConnectedActorError with `SYNOD_REQUEST_REJECTED` if the machine calls `replyWithError`, and as for `send`.
   *
   * @example
   * const cart = connectActor<typeof handler, 'cart'>({ url: '/actors', machine: 'cart', id: 'ann' });
   * const total = await cart.request({ type: 'getTotal' });
   * console.log(total.toFixed(2));
   */
  request<Type extends Requests<EventFromLogic<Machine>>['type'], _Skip>(
    event: Requests<EventFromLogic<Machine>> & { readonly type: Type },
    options?: CallOptions,
  ): Promise<ReplyOf<RequestsOfType<EventFromLogic<Machine>, Type>>>;
  /**
   * Like `send`, but resolves with the value that the machine passes to `reply`. Later calls do not wait for it.
   *
   * @typeParam Value The type of the reply, which is not checked. To infer it, declare the event with `Reply`.
   * @throws ConnectedActorError with `SYNOD_REQUEST_REJECTED` if the machine calls `replyWithError`, and as for
   * `send`.
   */
  request<Value = unknown>(event: EventFromLogic<Machine>, options?: CallOptions): Promise<Value>;

  /**
   * Cancels the actor on the server, after the earlier calls to `send`. The handler must list the machine in `cancellable`.
   *
   * @throws ConnectedActorError as for `send`, and with `SYNOD_UNHANDLED_REQUEST` if a statechart has no transition for it.
   *
   * @example
   * const order = connectActor<typeof handler, 'order'>({ url: '/actors', machine: 'order', id: 'o-17' });
   * await order.cancel();
   */
  cancel: (options?: CallOptions) => Promise<void>;

  /**
   * Yields the emitted events that follow `after`, and then each new one. It reconnects without skipping or repeating an
   * offset, and ends when the actor has finished or this reference is stopped.
   *
   * The handler must list the machine in `publicEvents`. While 1 MB of events is waiting for your code to read it, the
   * client pauses the subscription.
   *
   * @throws ConnectedActorError with `SYNOD_EVENTS_GONE` if the next event is no longer kept, with
   * `SYNOD_GIVEN_UP` if the signal is aborted, and if the server rejects the stream.
   *
   * @example
   * const chat = connectActor<typeof handler, 'chat'>({ url: '/actors', machine: 'chat', id: 'c-1' });
   * let answer = '';
   * for await (const { event } of chat.events({ signal })) answer += event.text;
   */
  events(options?: EventsOptions): AsyncGenerator<StreamedEvent<StreamedFrom<Machine>>, void>;
}

/** The result of `createHandler` from `synod/http`. */
export type ServingFunction = ((request: never) => unknown) & Serving<unknown>;

/** The machine and the visible context of each actor that a handler serves, by the name of the machine. */
export type ActorsOf<Handler extends ServingFunction> = NonNullable<Handler['~actors']>;

/** The result of `connectActor<Handler, Name>`. */
export type ConnectedActorOf<
  Handler extends ServingFunction,
  Name extends keyof ActorsOf<Handler>,
> = ActorsOf<Handler>[Name] extends {
  readonly machine: infer Machine extends AnyStateMachine;
  readonly context: infer View;
}
  ? ConnectedActor<Machine, View>
  : never;
