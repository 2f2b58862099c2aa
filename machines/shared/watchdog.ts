import { assertEvent, assign, fromPromise, setup } from '../../actors/xstate/library.ts';
import type { Statechart } from './statechart.ts';

/** The timing of a watchdog's restarts. */
export interface WatchdogSettings {
  /**
   * The delay before a failed server is first restarted. It doubles after each failure, up to `backOffMsMax`.
   */
  readonly backOffMsMin: number;
  readonly backOffMsMax: number;
  /** The back-off resets after a server has run for this long. */
  readonly steadyMs: number;
}

/** The timing that a {@link watchdog} uses unless the `settings` of its input override it. */
export const WATCHDOG_DEFAULTS: WatchdogSettings = { backOffMsMin: 50, backOffMsMax: 5000, steadyMs: 10_000 };

/** The reports that a watchdog sends to its owner. */
export type WatchdogReport =
  /** The server is running. */
  | { readonly type: 'running'; readonly server: number }
  /** The server failed, or could not be started or stopped. The watchdog retries in `againMs`. */
  | { readonly type: 'failed'; readonly server: number; readonly error: unknown; readonly againMs: number }
  /** The server was stopped. */
  | { readonly type: 'stopped'; readonly server: number };

/** The input of a {@link watchdog}: the server to supervise, and the functions that start and stop it. */
export interface WatchdogInput {
  readonly server: number;
  /** Starts the server, and resolves when it is running. */
  readonly startServer: (server: number) => Promise<void>;
  /** Stops the server in any state, including during startup, and resolves when it has exited. */
  readonly stopServer: (server: number) => Promise<void>;
  /** Called with each report. */
  readonly onReport: (report: WatchdogReport) => void;
  readonly settings?: Partial<WatchdogSettings>;
}

/** The events that the owner of a {@link watchdog} sends to it. */
export type WatchdogEvent =
  /** Starts the server. */
  | { readonly type: 'start' }
  /** The server is already running, because it was started elsewhere. */
  | { readonly type: 'runs' }
  /** Stops the server. The stop is complete when the watchdog reaches the `stopped` state. */
  | { readonly type: 'stop' }
  /** The server has failed. */
  | { readonly type: 'ended'; readonly error: unknown };

interface WatchdogContext extends Omit<WatchdogInput, 'settings'> {
  readonly settings: WatchdogSettings;
  readonly backOffMs: number;
  /** Whether a start was requested while the server was stopping. */
  readonly isWanted: boolean;
  /** The last failure. */
  readonly error: unknown;
}
type OnlyContext = { readonly context: WatchdogContext };

type Serve = Pick<WatchdogInput, 'server'> & { readonly serve: (server: number) => Promise<void> };
const serving = fromPromise<void, Serve>(({ input }) => input.serve(input.server));

/**
 * Supervises one server from outside its thread, and restarts it after a failure.
 *
 * ```
 *  stopped ──start──▶ starting ──────▶ running
 *     ▲                  ▲ │ fails        │ fails
 *     │                  │ ▼              │
 *     │                 waiting ◀─────────┘          stop, from any state
 *     └────────────────────────────── stopping ◀──────────────────────────
 * ```
 */
export const watchdog: Statechart<WatchdogContext, WatchdogEvent, WatchdogInput> = setup({
  types: {} as { context: WatchdogContext; events: WatchdogEvent; input: WatchdogInput },
  actors: { serving },
  actions: {
    reportRunning: ({ context: { server, onReport } }) => onReport({ type: 'running', server }),
    reportStopped: ({ context: { server, onReport } }) => onReport({ type: 'stopped', server }),
    reportFailed: ({ context: { server, onReport, error, backOffMs } }) =>
      onReport({ type: 'failed', server, error, againMs: backOffMs }),
    noteEnd: assign(({ event }) => {
      assertEvent(event, 'ended');
      return { error: event.error };
    }),
    backOff: assign({
      backOffMs: ({ context: { backOffMs, settings } }) => Math.min(2 * backOffMs, settings.backOffMsMax),
    }),
    resetBackOff: assign({ backOffMs: ({ context }) => context.settings.backOffMsMin }),
    want: assign({ isWanted: true }),
    unwant: assign({ isWanted: false }),
  },
  guards: { isWanted: ({ context }: OnlyContext) => context.isWanted },
  delays: {
    backOffMs: ({ context }: OnlyContext) => context.backOffMs,
    steadyMs: ({ context }: OnlyContext) => context.settings.steadyMs,
  },
}).createMachine({
  id: 'watchdog',
  context: ({ input: { settings: changed, ...input } }) => {
    const settings = { ...WATCHDOG_DEFAULTS, ...changed };
    return { ...input, settings, backOffMs: settings.backOffMsMin, isWanted: false, error: undefined };
  },
  initial: 'stopped',
  states: {
    stopped: {
      entry: 'resetBackOff',
      on: { start: 'starting', runs: 'running' },
    },
    starting: {
      invoke: {
        src: 'serving',
        input: ({ context: { server, startServer } }) => ({ server, serve: startServer }),
        onDone: 'running',
        onError: { target: 'waiting', actions: assign({ error: ({ event }) => event.error }) },
      },
      on: { stop: 'stopping' },
    },
    running: {
      entry: 'reportRunning',
      after: { steadyMs: { actions: 'resetBackOff' } },
      on: { ended: { target: 'waiting', actions: 'noteEnd' }, stop: 'stopping' },
    },
    waiting: {
      entry: 'reportFailed',
      after: { backOffMs: { target: 'starting', actions: 'backOff' } },
      // `stop` goes through `stopping` to clean up anything that the failed server left running.
      on: { stop: 'stopping', start: 'starting' },
    },
    stopping: {
      entry: 'unwant',
      initial: 'asking',
      states: {
        asking: {
          invoke: {
            src: 'serving',
            input: ({ context: { server, stopServer } }) => ({ server, serve: stopServer }),
            onDone: [
              { guard: 'isWanted', target: '#watchdog.starting', actions: ['reportStopped', 'resetBackOff'] },
              { target: '#watchdog.stopped', actions: 'reportStopped' },
            ],
            onError: { target: 'failed', actions: assign({ error: ({ event }) => event.error }) },
          },
        },
        failed: {
          entry: 'reportFailed',
          after: { backOffMs: { target: 'asking', actions: 'backOff' } },
        },
      },
      on: { start: { actions: 'want' }, stop: { actions: 'unwant' } },
    },
  },
});
