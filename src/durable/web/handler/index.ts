/**
 * Serves actors to browsers and other servers, as a function from a `Request` to a `Response`. See
 * docs/actors/web.md.
 *
 * @module
 */

export { allow } from './authorization.ts';
export { createHandler } from './create-handler.ts';
export type {
  ActorCall,
  Allowed,
  AllowOptions,
  Handler,
  HandlerOptions,
  ServedSystem,
  Views,
} from './options.ts';
