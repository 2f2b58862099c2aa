/**
 * Connects a page, or any program that has `fetch`, to an actor that `synod/http` serves. See
 * docs/actors/web.md.
 *
 * @module
 */

export type {
  StreamedEvent,
  StreamedFrom,
} from '../../references/event-types.ts';
export { connectActor } from './connect-actor.ts';
export { ConnectedActorError } from './errors.ts';
export type {
  CallOptions,
  ConnectActorOptions,
  ConnectedActor,
  ConnectedActorOf,
  ConnectedSnapshot,
  ConnectionState,
  EventsOptions,
} from './types.ts';
