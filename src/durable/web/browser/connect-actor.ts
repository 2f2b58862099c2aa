import type { ActorLogic, AnyEventObject, AnyStateMachine, ContextFrom } from 'xstate';
import { createActor, matchesState } from '../../../../actors/xstate/browser.ts';
import { extendActor } from '../../../../actors/xstate/overrides.ts';
import type { StreamedEvent } from '../../references/event-types.ts';
import type { PublicSnapshot } from '../protocol.ts';
import { Calls } from './calls.ts';
import { Endpoint, parse } from './endpoint.ts';
import { ConnectedActorError, givenUp } from './errors.ts';
import { follow } from './follow.ts';
import { initialInReact } from './hydration.ts';
import type {
  ActorsOf,
  CallOptions,
  ConnectActorOptions,
  ConnectedActor,
  ConnectedActorOf,
  ConnectedSnapshot,
  EventsOptions,
  ServingFunction,
} from './types.ts';

const CHANGED = 'synod.changed';
const CLOSED = { connection: 'closed', connectionError: undefined } as const;

/** The properties of a snapshot that have changed. */
type Change = { readonly [Key in keyof ConnectedSnapshot]?: unknown };

const INITIAL: ConnectedSnapshot = {
  status: 'active',
  output: undefined,
  error: undefined,
  value: undefined,
  context: {},
  tags: new Set(),
  connection: 'connecting',
  connectionError: undefined,
  matches: () => false,
  hasTag: () => false,
};

/**
 * Returns a started XState actor that mirrors an actor on a server, and forwards events to it. It reconnects until it is
 * stopped, the actor finishes or fails, or the server refuses it.
 *
 * The function runs wherever `fetch` exists. States are typed only if the machine was created with `setup`.
 *
 * With a relative `url`, the connection is `connecting` during both server rendering and hydration, so the first render
 * matches the server's HTML. If separately streamed `Suspense` boundaries show the same actor, connect in an effect.
 * Otherwise, a snapshot can arrive before React has hydrated the last boundary.
 *
 * @typeParam Handler The type of the result of `createHandler`. Import it with `import type`, so that its code stays on
 * the server.
 * @typeParam Name The name of the machine. The context has the type that the handler's `view` returns for it.
 * @throws ConnectedActorError if an option is invalid.
 *
 * @example
 * const order = connectActor<typeof handler, 'order'>({ url: '/actors', machine: 'order', id: 'o-17' });
 * const isPaid = useSelector(order, (snapshot) => snapshot.matches('paid'));
 * await order.send({ type: 'pay', card: '4242' });
 */
export function connectActor<Handler extends ServingFunction, Name extends keyof ActorsOf<Handler> & string>(
  options: ConnectActorOptions & { readonly machine: Name },
): ConnectedActorOf<Handler, Name>;
/**
 * Returns a started XState actor that mirrors an actor on a server, and forwards events to it. It reconnects
 * until it is stopped, the actor finishes or fails, or the server rejects it. Use this form if the type of the
 * handler is not available.
 *
 * @typeParam Machine The type of the machine.
 * @typeParam View The type of the context that the handler's `view` returns.
 * @throws ConnectedActorError if an option is invalid.
 *
 * @example
 * const order = connectActor({ url: '/actors', machine: 'order', id: 'o-17' });
 * order.subscribe(({ value, connection }) => console.log(value, connection));
 * await order.send({ type: 'pay', card: '4242' });
 */
export function connectActor<Machine extends AnyStateMachine = AnyStateMachine, View = ContextFrom<Machine>>(
  options: ConnectActorOptions,
): ConnectedActor<Machine, View>;
export function connectActor(options: ConnectActorOptions): unknown {
  const endpoint = new Endpoint(options);
  const calls = new Calls(endpoint);
  const stopper = new AbortController();
  const readers = new Set<AbortController>();

  const logic: ActorLogic<ConnectedSnapshot, AnyEventObject> = {
    getInitialSnapshot: () => INITIAL,
    getPersistedSnapshot: (snapshot) => snapshot,
    transition(snapshot, event) {
      if (event.type === CHANGED) return { ...snapshot, ...event.change };
      if (event.type === 'xstate.stop')
        return { ...snapshot, ...CLOSED, status: 'stopped' } as ConnectedSnapshot;
      // A local machine has used `sendTo`.
      void calls.make('send', event);
      return snapshot;
    },
  };
  const actor = createActor(logic, { id: options.id });
  const { send, stop, subscribe } = actor;
  const current = actor.getSnapshot.bind(actor);
  /** What `getSnapshot` returns until the first observer subscribes. */
  let unobserved: WeakMap<ConnectedSnapshot, ConnectedSnapshot> | undefined = new WeakMap([
    [INITIAL, INITIAL],
  ]);
  const update = (change: Change): void => send({ type: CHANGED, change });
  // Without an observer, XState would rethrow the error globally, even in a program that only makes calls.
  actor.subscribe({ error() {} });

  async function mirror(): Promise<void> {
    const snapshots = follow(endpoint, 'snapshots', {
      signal: stopper.signal,
      onInterrupted: (connectionError) => update({ connection: 'reconnecting', connectionError }),
    });
    try {
      let last: string | undefined;
      for await (const data of snapshots) {
        // A new stream repeats or confirms the last snapshot, which observers must not notice.
        if (data !== undefined && data !== last) update(changeOf(parse(data)));
        else if (current().connection !== 'open') update({ connection: 'open', connectionError: undefined });
        last = data ?? last;
      }
    } catch (error) {
      const isDeleted = (error as ConnectedActorError).code === 'SYNOD_ACTOR_ENDED';
      // As in `fromReference`, observers then get a last snapshot, which a stopped actor would not give them.
      update({ ...CLOSED, ...(isDeleted ? { status: 'done' } : { status: 'error', error }) });
    }
  }

  function events({ after, signal, onOpen }: EventsOptions = {}): AsyncGenerator<StreamedEvent, void> {
    endpoint.assertReachable();
    const reader = new AbortController();
    const end = (): void => reader.abort();
    const opened = (): void => {
      onOpen?.();
      onOpen = undefined;
    };
    async function* generate(): AsyncGenerator<StreamedEvent, void> {
      if (signal?.aborted || stopper.signal.aborted) end();
      signal?.addEventListener('abort', end);
      readers.add(reader);
      try {
        for await (const data of follow(endpoint, 'events', { after, signal: reader.signal })) {
          opened();
          if (data !== undefined && !reader.signal.aborted) yield parse(data);
        }
        if (!reader.signal.aborted) opened();
        if (signal?.aborted) throw givenUp(signal);
      } finally {
        signal?.removeEventListener('abort', end);
        readers.delete(reader);
      }
    }
    const generator = generate();
    // A generator queues both methods behind its pending `next`, which may wait forever.
    for (const method of ['return', 'throw'] as const) {
      const finish = generator[method].bind(generator);
      generator[method] = (value: never) => {
        end();
        return finish(value);
      };
    }
    return generator;
  }

  extendActor(actor.start(), {
    send: (event: AnyEventObject, options?: CallOptions) => calls.make('send', event, options),
    request: (event: AnyEventObject, options?: CallOptions) => calls.make('request', event, options),
    cancel: (options?: CallOptions) => calls.make('cancel', { type: 'cancel' }, options),
    events,
    getSnapshot() {
      const snapshot = current();
      if (unobserved?.has(snapshot) === false) unobserved.set(snapshot, initialInReact(snapshot, INITIAL));
      return unobserved?.get(snapshot) ?? snapshot;
    },
    // A server that renders a component never subscribes, so a relative URL is an error only now.
    subscribe(...observer: Parameters<typeof subscribe>) {
      endpoint.assertReachable();
      unobserved = undefined;
      return subscribe.apply(actor, observer);
    },
    on() {
      throw new ConnectedActorError('SYNOD_UNSUPPORTED', 'a connected actor has no on(). Use events()');
    },
    stop() {
      for (const controller of [stopper, ...readers]) controller.abort();
      return stop.call(actor);
    },
  });
  if (endpoint.isReachable) void mirror();
  return actor;
}

function changeOf({ value, status, tags, context }: PublicSnapshot): Change {
  return {
    value,
    status,
    context,
    tags: new Set(tags),
    matches: (state: string) => matchesState(state, value),
    hasTag: (tag: string) => tags.includes(tag),
    connection: status === 'active' ? 'open' : 'closed',
    connectionError: undefined,
  };
}
