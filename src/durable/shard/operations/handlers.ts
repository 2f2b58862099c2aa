import type { Kind } from '../../messages/operations.ts';
import { cancel } from './cancel.ts';
import { erase } from './erase.ts';
import { event } from './event.ts';
import type { Handler } from './handler.ts';
import { input } from './input.ts';
import { keyed } from './keyed.ts';
import { pause, resume } from './pause.ts';
import { probe } from './probe.ts';
import { read } from './read.ts';
import { retry } from './retry.ts';
import { start } from './start.ts';
import { steer } from './steer.ts';
import { stop } from './stop.ts';
import { subscribe, unsubscribe } from './subscribe.ts';
import { unknown } from './unknown.ts';
import { unwatch, watch } from './watch.ts';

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
  cancel,
  stop,
  erase,
  steer,
  probe,
  unknown,
};
