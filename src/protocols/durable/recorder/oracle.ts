import { RECEIVE } from '../../../../actors/xstate/actors.ts';
import { createActor, SimulatedClock } from '../../../../actors/xstate/library.ts';
import { type Observed, observed } from './history.ts';
import {
  CHARGE,
  createRecorder,
  originOf,
  type Recorder,
  type RecorderEvent,
  type RecorderInput,
  resultOf,
  timerOf,
} from './recorder-machine.ts';

/**
 * The recorder machine without side effects. Its promises never settle; the log determines when their results
 * arrive.
 */
const machine: Recorder = createRecorder({
  record: () => {},
  wait: () => new Promise(() => {}),
  isFirstAttempt: () => false,
  idempotencyKey: () => '',
});

const NULL_RECIPIENT = { send: (): void => {}, [RECEIVE]: (): void => {} };
const LONGER_THAN_ANY_DELAY_MS = 1e9;

/**
 * Replays a log with plain `createActor` and returns the snapshots that a subscriber receives, starting with
 * the initial snapshot. `eventOf` returns the event for a log entry.
 */
export function replayUnderXState(
  input: RecorderInput,
  log: readonly string[],
  eventOf: (entry: string) => RecorderEvent,
): Observed[] {
  const clock = new SimulatedClock();
  const actor = createActor(machine, { input, clock });
  const snapshots: Observed[] = [];
  const subscription = actor.subscribe({
    next: (snapshot) => snapshots.push(observed(snapshot)),
    error: () => {},
  });
  actor.start();
  for (const entry of log) {
    if (actor.getSnapshot().status !== 'active') break;
    if (entry === timerOf(originOf(entry))) clock.increment(LONGER_THAN_ANY_DELAY_MS);
    else if (entry === resultOf(originOf(entry)))
      actor.send({ type: `xstate.done.actor.${CHARGE}` } as never);
    else {
      const event = eventOf(entry);
      actor.send('to' in event ? { ...event, to: NULL_RECIPIENT } : event);
    }
  }
  subscription.unsubscribe();
  actor.stop();
  return snapshots;
}
