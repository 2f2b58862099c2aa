import type { Chart } from '../../../actors/core/inspection/chart.ts';
import type { At } from '../../../actors/core/inspection/trace.ts';
import type { ActorSelection, ActorView } from '../../../actors/core/inspection/views.ts';
import type { ExperimentRecord } from '../../traces/experiment-record.ts';
import type { ProtocolView } from './protocol-views.ts';

/*
 * The JSON protocol between the page and the inspector server. The page receives server-sent events and posts
 * commands, which are called orders.
 */

/** A command issued from the page or its prompt, or the outcome of that command. */
export type OrderEvent =
  | { readonly event: 'order'; readonly order: number; readonly text: string }
  | { readonly event: 'outcome'; readonly order: number; readonly text: string; readonly failed: boolean };

/** The progress of a script. Its commands and their output are recorded as orders. */
export interface NarrationEvent {
  readonly event: 'narration';
  /** `waiting`: the next command has a comment of its own. `interrupted`: the viewer has taken over, or a command has failed. */
  readonly phase: 'playing' | 'waiting' | 'finished' | 'interrupted';
  readonly paragraphs: readonly string[];
}

/** An event of the history that the page shows. */
export type HistoryRecord = (ExperimentRecord | At<OrderEvent | NarrationEvent>) & {
  /** Marks the state of a watchdog, which a crash of its node does not end. */
  readonly outlivesNode?: true;
  /** Marks a record that describes how a live system was when tracing began, and so is no event. */
  readonly isEarlier?: true;
};

/** What the server offers. The page reads this before it decides whether to subscribe to the events. */
export interface Features {
  /** Whether the system has actors, and therefore the HTTP API and the console. */
  readonly hasConsole: boolean;
  readonly isReadOnly: boolean;
  /** Set if the application serves the page, which then has only the console. */
  readonly isMounted?: true;
  /** The page that "Open in Stately" opens. Without it, there is no such button. */
  readonly statelyUrl?: string | undefined;
  /** In a lesson, the relative URL of the inspected system. */
  readonly homeUrl?: string;
  /** Each has a relative URL. */
  readonly lessons?: readonly { readonly title: string; readonly url: string }[];
}

/** Describes the inspected system. This is the first message that a page receives. */
export interface Introduction {
  /** For example, `Raft`. */
  readonly title: string;
  /** For example, `seed 7` or `run.jsonl`. */
  readonly subtitle: string;
  /**
   * `simulated`: the page controls time. `threads`: the system runs in real time. `recorded`: a finished,
   * read-only run.
   */
  readonly world: 'simulated' | 'threads' | 'recorded';
  readonly view: ProtocolView;
  /** The statecharts, keyed by role. */
  readonly charts: Readonly<Record<string, Chart>>;
  /** The commands of the prompt. Empty if the session has no prompt. */
  readonly prompt: readonly { readonly name: string; readonly synopsis: string; readonly meaning: string }[];
  /** Marks a simulation that plays a script. */
  readonly isScript?: true;
  /** Marks a run of `testRaces`, which has steps instead of nodes and playback. */
  readonly isRace?: true;
  /** Set if a recorded run violated an invariant. */
  readonly violation?: {
    readonly invariant: string;
    readonly message: string;
    readonly node?: string;
    readonly role?: string;
    readonly occurredMs?: number;
  };
}

/** The time and speed of the system's clock. */
export interface ClockStatus {
  readonly nowMs: number;
  /** System milliseconds per real millisecond, or 0 if the clock is paused. */
  readonly speed: number;
}

/** An event that the server streams to the page. */
export type ServerEvent =
  | { readonly event: 'introduction'; readonly introduction: Introduction }
  | { readonly event: 'charts'; readonly charts: Introduction['charts'] }
  /**
   * These records replace the page's records from number `from` onwards. If `summary` is set, the page
   * discards all its records and starts from the state that the summary describes.
   */
  | {
      readonly event: 'records';
      readonly from: number;
      readonly records: readonly HistoryRecord[];
      readonly summary?: readonly HistoryRecord[];
      /** For each record, the number of the simulation's step. A moment within a step does not exist. */
      readonly steps: readonly number[];
      /** How often the history has been rewound. */
      readonly cuts: number;
      /** Whether the server has no further records yet. */
      readonly isLast: boolean;
    }
  | { readonly event: 'clock'; readonly clock: ClockStatus };

/** Changes both directions of a link. */
export interface LinkOrder {
  readonly a: string;
  readonly b: string;
  readonly connected?: boolean;
  readonly lossProbability?: number;
}

/** The output of a command. */
export interface Answer {
  readonly text: string;
  readonly failed: boolean;
}

/** The server's response to an order. */
export interface OrderReply {
  readonly hint?: string;
  /** Set if the order has left the run as it was, so that the history does not have its outcome. */
  readonly answer?: Answer;
  /** How often the history has been rewound, including for this order. */
  readonly cuts: number;
}

/** A command that the page sends to the server. With `at`, a simulation first goes back to just after that record. */
export type PageOrder = OrderKind & { readonly at?: number };

type OrderKind =
  | { readonly do: 'crash' | 'fail' | 'restart'; readonly node: string }
  | { readonly do: 'links'; readonly links: readonly LinkOrder[]; readonly name: string }
  /**
   * Simulation only: delivers an in-flight frame next, or drops it. `name` labels the frame in the history.
   */
  | { readonly do: 'deliver' | 'lose'; readonly frame: string; readonly name: string }
  | { readonly do: 'prompt'; readonly line: string; readonly tab?: string }
  | { readonly do: 'play'; readonly speed: number }
  | { readonly do: 'step' }
  /** Runs until a command of the script has ended, or until the script reaches its next comment. */
  | { readonly do: 'command' | 'comment' }
  /** Runs until an actor of this role changes state, or a node stops or starts. */
  | { readonly do: 'next'; readonly role: string }
  /** Rewinds to just after record `to`. Later records are discarded, and the run may continue differently. */
  | { readonly do: 'rewind'; readonly to: number };

/** A request for actor snapshots. `at` is a record number, and defaults to the present. */
export interface LookRequest extends ActorSelection {
  readonly at?: number;
}

/** A request for the rows of the Data panel from `offset` on. */
export interface DataRequest extends Pick<LookRequest, 'at'> {
  readonly offset: number;
}

/** The selected actors of each running node. */
export type LookAnswer = Readonly<Record<string, readonly ActorView[]>>;
