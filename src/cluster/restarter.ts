import type { Actor, AnyMachineSnapshot, EventObject } from 'xstate';
import type { Cancel, Clock } from '../../actors/core/world.ts';
import { isSynodError } from '../../actors/support/errors.ts';
import { createActor } from '../../actors/xstate/library.ts';
import {
  WATCHDOG_DEFAULTS,
  type WatchdogInput,
  type WatchdogReport,
  watchdog,
} from '../../machines/shared/watchdog.ts';
import { StaysDownError } from '../errors.ts';

/** The default maximum number of consecutive automatic restarts of a node. */
export const RESTARTS_MAX = 20;

/** Startup errors that require an operator. Restarting the node would fail the same way. */
const PERMANENT: ReadonlySet<string> = new Set([
  'SYNOD_CORRUPT_FOLDER',
  'SYNOD_CORRUPT_JOURNAL',
  'SYNOD_CORRUPT_RECORD',
  'SYNOD_LEADER_FORGOT',
  'SYNOD_MEMBERS_DIFFER',
  'SYNOD_NODE_FORGOT',
  'SYNOD_OLD_COPY',
  'SYNOD_UNKNOWN_APPLICATION',
  'SYNOD_WRONG_FOLDER',
]);

/** After these errors, not even one restart is worth trying. */
const FINAL: ReadonlySet<string> = new Set([
  'SYNOD_HOST_LOST',
  'SYNOD_NODE_REMOVED',
  'SYNOD_REPLAY_DIFFERS',
  'SYNOD_VERSION_MISSING',
]);

/** A full disk clears up whenever space is freed, so it does not count towards the restart limit. */
const TEMPORARY = 'SYNOD_DISK_FULL';

export interface RestarterInput extends Pick<WatchdogInput, 'startServer' | 'stopServer'> {
  readonly name: string;
  readonly clock: Clock;
  readonly restartsMax: number;
  /** Called after the watchdog has processed an event. */
  readonly stepped: (event: EventObject, snapshot: AnyMachineSnapshot) => void;
  /** Called when the node is running again after a failure. */
  readonly recovered: () => void;
  /** Called when the node stops on its own or fails to restart. */
  readonly failed: (error: Error | undefined) => void;
}

/** Uses a watchdog to restart a node whenever it fails, up to a limit of consecutive failures. */
export class Restarter {
  readonly #watchdog: Actor<typeof watchdog>;
  readonly #input: RestarterInput;
  /** The number of consecutive failures. */
  #failures = 0;
  #isMissing = false;
  #finalError: Error | undefined;
  /** True while `noteEnded` runs, to distinguish the failure of a running node from a failed start. */
  #isEnding = false;

  constructor(input: RestarterInput) {
    this.#input = input;
    const { name, clock, startServer, stopServer } = input;
    this.#watchdog = createActor(watchdog, {
      input: {
        server: Number(name),
        startServer,
        stopServer,
        onReport: (report) => this.#noteReport(report),
      },
      inspect: (step) => {
        if (step.type === '@xstate.snapshot' && step.actorRef === this.#watchdog)
          input.stepped(step.event, step.snapshot as AnyMachineSnapshot);
      },
      clock: {
        // The timer is unreferenced: a stopped node must not keep the process alive where a running one would
        // not.
        setTimeout: (run: () => void, ms: number) => clock.after(ms, run, false),
        clearTimeout: (cancel: Cancel | undefined) => cancel?.(),
      },
    });
    this.#watchdog.start();
    this.#watchdog.send({ type: 'runs' });
  }

  /** The error that made the restarter give up, or undefined if it has not. */
  get finalError(): Error | undefined {
    return this.#finalError;
  }

  /** Whether the node has failed, and is going to be started again. */
  get isRestarting(): boolean {
    return this.#isMissing && this.#finalError === undefined;
  }

  /** Reports that the node stopped on its own. */
  noteEnded(error: Error | undefined): void {
    this.#isEnding = true;
    this.#watchdog.send({ type: 'ended', error });
    this.#isEnding = false;
  }

  /** Stops supervising the node, without stopping or starting it. */
  stop(): void {
    this.#watchdog.stop();
  }

  #noteReport(report: WatchdogReport): void {
    const { recovered, failed } = this.#input;
    if (report.type === 'running') {
      if (this.#isMissing) this.#notify(recovered);
      this.#isMissing = false;
    } else if (report.type === 'failed') {
      this.#isMissing = true;
      // The back-off resets to its minimum after the node has run for a while.
      if (report.againMs === WATCHDOG_DEFAULTS.backOffMsMin) this.#failures = 0;
      const error = this.#noteFailure(report.error as Error | undefined);
      this.#notify(() => failed(error));
    }
  }

  /**
   * Counts a failure, and stops the watchdog if another start would fail too. Returns the error to report.
   */
  #noteFailure(error: Error | undefined): Error | undefined {
    const { name, restartsMax } = this.#input;
    const code = isSynodError(error) ? error.code : undefined;
    if (code !== TEMPORARY) this.#failures += 1;
    const hasFailedTooOften = this.#failures > restartsMax;
    const isPermanent = code !== undefined && (FINAL.has(code) || (!this.#isEnding && PERMANENT.has(code)));
    if (hasFailedTooOften || isPermanent) this.#watchdog.send({ type: 'stop' });
    const reported = hasFailedTooOften ? new StaysDownError(name, this.#failures, error) : error;
    if (hasFailedTooOften || isPermanent) this.#finalError = reported;
    return reported;
  }

  /**
   * Calls a listener outside the watchdog's transition, because the listener may stop or restart the node.
   */
  #notify(listener: () => void): void {
    this.#input.clock.soon(listener);
  }
}
