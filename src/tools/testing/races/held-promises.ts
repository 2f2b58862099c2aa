import { isDeepStrictEqual } from 'node:util';
import type { AnyActorRef, InspectionEvent } from 'xstate';
import { logicOf, replaceLogic } from '../../../../actors/xstate/actors.ts';
import { fromPromise } from '../../../../actors/xstate/library.ts';
import { redirectSnapshot } from '../../../../actors/xstate/overrides.ts';
import { gates } from '../../../../machines/actor-system/api/gated-machine.ts';
import {
  ATTEMPT_STARTED,
  type PromiseCreator,
} from '../../../../machines/actor-system/api/retry/attempt-host.ts';
import { isPromise } from '../../../../machines/actor-system/executor/definitions/logic-kinds.ts';
import { nameOf } from '../activity.ts';
import { beginTask } from '../machine-scope.ts';
import type { Scheduler } from './scheduler.ts';

/** Makes a scheduler decide when a promise runs. XState and `withRetry` announce one just before they call its code. */
export function holdPromise(scheduler: Scheduler, actor: string, event: InspectionEvent): void {
  const child = event.actorRef as AnyActorRef;
  const wrap = (create: PromiseCreator): PromiseCreator => held(scheduler, actor, nameOf(child), create);
  if (event.type === '@xstate.action' && event.action.type === ATTEMPT_STARTED) {
    gates.get(child.system)!.attempts.wrap = wrap;
  } else if (event.type === '@xstate.event' && event.event.type === 'xstate.init' && isPromise(child)) {
    const logic = logicOf(child)!;
    const config = logic.config as PromiseCreator;
    replaceLogic(child, { ...logic, ...fromPromise(wrap(config) as never), config });
  }
}

/**
 * A promise stands for a request to a service, which takes effect at some time before the result arrives. It does so
 * even if the actor has stopped waiting or has crashed by then.
 */
function held(scheduler: Scheduler, actor: string, label: string, create: PromiseCreator): PromiseCreator {
  const { world, delayMsMax } = scheduler;
  return (args) =>
    new Promise((resolve, reject) => {
      const deadlineMs = world.elapsedMs + delayMsMax;
      const holdResult = (settle: (value: unknown) => void) => (data: unknown) => {
        const maxMs = Math.max(0, deadlineMs - world.elapsedMs);
        scheduler.hold({ kind: 'result', actor, label, data, maxMs, release: () => settle(data) });
      };
      const input = copyOf(args.input);
      const start = starterOf(create, args, input);
      const run = (): void => {
        beginTask();
        start().then(holdResult(resolve), holdResult(reject));
      };
      const release = (): void => world.runMachineCode(run);
      scheduler.hold({ kind: 'effect', actor, label, data: input, maxMs: delayMsMax, release });
    });
}

/** In production, the code starts immediately. So it must start with the input, the attempt and the signal as they are now. */
function starterOf(
  create: PromiseCreator,
  args: Parameters<PromiseCreator>[0],
  input: unknown,
): () => Promise<unknown> {
  const { self, signal } = args;
  const snapshot = self.getSnapshot();
  return () => {
    const controller = new AbortController();
    const unchanged = isDeepStrictEqual(input, args.input) ? args.input : input;
    const restore = redirectSnapshot(self, () => snapshot);
    const result = new Promise((resolve) =>
      resolve(create({ ...args, input: unchanged, signal: controller.signal })),
    );
    restore();
    const abort = (): void => controller.abort(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort);
    return result;
  };
}

/** Returns the value itself if it has no exact copy. */
function copyOf(value: unknown): unknown {
  try {
    const copy = structuredClone(value);
    return isDeepStrictEqual(copy, value) ? copy : value;
  } catch {
    return value;
  }
}
