import type { Kind } from '../messages/operations.ts';
import { erase } from './erase/handler.ts';
import { event } from './event/handler.ts';
import type { Handler } from './handler.ts';
import { input } from './input/handler.ts';
import { keyed } from './keyed/handler.ts';
import { pause, resume } from './pause/handler.ts';
import { read } from './read/handler.ts';
import { retry } from './retry/handler.ts';
import { start } from './start/handler.ts';
import { stop } from './stop/handler.ts';
import { subscribe, unsubscribe } from './subscribe/handler.ts';
import { unknown } from './unknown/handler.ts';
import { unwatch, watch } from './watch/handler.ts';

/** The handler of each entry in `DEFINITIONS`. That table cannot hold them, because callers load it too. */
export const HANDLERS: { readonly [Some in Kind]: Handler<Some> } = {
  start,
  send: event,
  ask: event,
  post: event,
  done: event,
  error: event,
  keyed,
  outcome: input,
  input,
  timer: input,
  read,
  subscribe,
  unsubscribe,
  watch,
  unwatch,
  retry,
  pause,
  resume,
  stop,
  erase,
  unknown,
};
