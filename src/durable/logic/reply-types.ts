/* The types of declared replies. Browsers use them too, so they depend only on XState. */
import type { EventObject } from 'xstate';

/**
 * Declares the reply to an event. `request` and `fromRequest` then infer the reply, and `reply` checks it.
 *
 * The type is not checked at run time. With `Reply<void>`, call `reply(event)` without a value. For a union of events,
 * `reply` accepts the reply of any of them, so narrow the event with XState's `assertEvent`.
 *
 * @example
 * const cart = setup({
 *   types: { events: {} as ({ type: 'getTotal' } & Reply<number>) | { type: 'add'; cents: number } },
 * }).createMachine({ on: { getTotal: { actions: ({ event }) => reply(event, 900) } } });
 */
export interface Reply<Value> {
  // A symbol could not be named in the declaration of a copy such as `{ ...event }`. The tuple keeps an `undefined`
  // in `Value` apart from that of the optional property.
  /** Exists only as a type. Do not set or read it. */
  readonly '~reply'?: readonly [Value];
}

/** The members of a union of events that declare a reply. An index signature, or `any`, declares none. */
export type Requests<Event> = Event extends EventObject
  ? '~reply' extends keyof Event
    ? unknown extends Event['~reply']
      ? never
      : Event
    : never
  : never;

/** The members of a union of events that declare a reply, and whose `type` can be `Type`. */
export type RequestsOfType<Event, Type> = Event extends EventObject
  ? Type extends Event['type']
    ? Requests<Event>
    : never
  : never;

/**
 * The reply that an event declares with {@link Reply}, or `unknown` if it declares none.
 *
 * @example
 * type Total = ReplyOf<{ type: 'getTotal' } & Reply<number>>; // number
 */
export type ReplyOf<Event> =
  Event extends Reply<infer Value> ? ([Requests<Event>] extends [never] ? unknown : Value) : unknown;
