import {
  type AnyActorLogic,
  type EventObject,
  fromCallback,
  fromEventObservable,
  fromObservable,
  fromPromise,
  fromTransition,
  type Observer,
  type Subscribable,
} from 'xstate';
import { withRetry } from '../../../../../src/durable/logic/retry/with-retry.ts';
import type { OutsideWorld } from './outside-world.ts';

export const LEAF_KINDS = [
  'reducer',
  'custom',
  'promise',
  'rejection',
  'retried',
  'callback',
  'observable',
  'eventObservable',
] as const;
export const WRAPPERS = ['none', 'spread', 'delegating', 'counting', 'boxing'] as const;

export interface Labelled {
  readonly label: string;
}

/** Returns whether an event can occur again when a callback restarts. Such events must change no state. */
export function isRepeatable({ type }: EventObject): boolean {
  return type === 'chunk' || type.startsWith('xstate.snapshot.');
}

/** Creates logic that has no children. Its asynchronous code runs only when the test pokes it. */
export function leafLogic(kind: (typeof LEAF_KINDS)[number], world: OutsideWorld): AnyActorLogic {
  const promise = fromPromise<string, Labelled>(
    ({ input: { label }, signal }) =>
      new Promise((resolve, reject) => {
        const settle = () => (kind === 'rejection' ? reject(new Error(label)) : resolve(label));
        world.waiting.set(`promise ${label}`, settle);
        signal.addEventListener('abort', () => {
          if (world.waiting.get(`promise ${label}`) === settle) world.waiting.delete(`promise ${label}`);
        });
      }),
  );
  const source = ({ input: { label } }: { input: Labelled }): Subscribable<EventObject> => ({
    subscribe(observer) {
      const { next, complete } = observer as Required<Observer<EventObject>>;
      const name = `observable ${label}`;
      const emit = () => {
        if (world.trace.length % 3 === 0) return complete();
        world.waiting.set(name, emit);
        next({ type: `e${world.trace.length % 4}` });
      };
      world.waiting.set(name, emit);
      return { unsubscribe: () => void (world.waiting.get(name) === emit && world.waiting.delete(name)) };
    },
  });
  switch (kind) {
    case 'reducer':
      return fromTransition(
        ({ count }, { type }, { emit }) => {
          emit({ type: 'rang' });
          return { count: type === 'xstate.stop' ? count : count + 1 };
        },
        { count: 0 },
      );
    case 'custom':
      return {
        getInitialSnapshot: () => ({ status: 'active', output: undefined, error: undefined, count: 0 }),
        transition(snapshot, { type }) {
          if (type === 'xstate.stop') return { ...snapshot, status: 'stopped' };
          const count = snapshot.count + 1;
          return count < 2 ? { ...snapshot, count } : { ...snapshot, count, status: 'done', output: type };
        },
        getPersistedSnapshot: (snapshot) => snapshot,
      };
    case 'promise':
    case 'rejection':
      return promise;
    case 'retried':
      return withRetry(promise);
    case 'callback':
      return fromCallback<EventObject, Labelled>(({ input: { label }, sendBack, receive }) => {
        const chunk = { type: 'chunk', label, run: ++world.runs };
        const stream = {
          send: () => sendBack({ type: 'e1' }),
          burst: () => [chunk, chunk].forEach(sendBack),
        };
        world.streams.set(`callback ${label}`, stream);
        receive(({ type }) => type === 'e0' && sendBack({ type: 'e2' }));
        sendBack(chunk);
        return () =>
          world.streams.get(`callback ${label}`) === stream && world.streams.delete(`callback ${label}`);
      });
    case 'observable':
      return fromObservable(source);
    case 'eventObservable':
      return fromEventObservable(source);
  }
}

/** Wraps logic in one of the ways in which libraries add logging, counters or storage to it. */
export function wrapped(wrapper: (typeof WRAPPERS)[number], logic: AnyActorLogic): AnyActorLogic {
  const restore: NonNullable<AnyActorLogic['restoreSnapshot']> = (saved, scope) =>
    logic.restoreSnapshot?.(saved, scope) ?? saved;
  const box = (inner: { status: string; output: unknown; error: unknown }) => {
    const { status, output, error } = inner;
    return { status, output, error, inner };
  };
  switch (wrapper) {
    case 'none':
      return logic;
    case 'spread':
      return { ...logic, transition: (...values) => logic.transition(...values) };
    case 'delegating':
      return {
        getInitialSnapshot: (...values) => logic.getInitialSnapshot(...values),
        transition: (...values) => logic.transition(...values),
        getPersistedSnapshot: (...values) => logic.getPersistedSnapshot(...values),
        restoreSnapshot: restore,
        start: (...values) => logic.start?.(...values),
      };
    case 'counting':
      return {
        ...logic,
        transition(snapshot, event, scope) {
          const seen = (snapshot.seen ?? 0) + Number(/^e\d$/.test(event.type));
          return { ...logic.transition(snapshot, event, scope), seen };
        },
      };
    case 'boxing':
      return {
        getInitialSnapshot: (...values) => box(logic.getInitialSnapshot(...values)),
        transition: ({ inner }, event, scope) => box(logic.transition(inner, event, scope)),
        getPersistedSnapshot: ({ inner }, options) =>
          box(logic.getPersistedSnapshot(inner, options)) as never,
        restoreSnapshot: (saved, scope) =>
          box(restore((saved as ReturnType<typeof box>).inner as never, scope)),
        start: ({ inner }, scope) => logic.start?.(inner, scope),
      };
  }
}
