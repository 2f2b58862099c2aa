import type { Call, DeadLetter, Failure, History, Observed } from './history.ts';
import { replayUnderXState } from './oracle.ts';
import { noteOf, originOf, type RecorderEvent } from './recorder-machine.ts';

/** A point in an actor's history, identified by an incarnation and the length of its log. */
export interface Position {
  readonly incarnation: string;
  readonly length: number;
}

export function positionOf({ context: { incarnation, log } }: Observed): Position {
  return { incarnation, length: log.length };
}

/** Returns whether the caller knows that the call had no effect. */
export function wasRejected({ error }: Call): boolean {
  return error !== undefined && error.code !== 'SYNOD_TIMEOUT';
}

export function describeCall({ kind, id, actor, event }: Call): string {
  return `${kind} ${id}${event === undefined ? '' : ` (${event.type})`} to ${actor}`;
}

/** A history, indexed for the invariants. */
export class Evidence {
  readonly history: History;
  readonly calls: ReadonlyMap<string, Call>;
  readonly callsByActor: ReadonlyMap<string, readonly Call[]>;
  /** Every snapshot that a caller has received. */
  readonly snapshots: readonly { readonly call: Call; readonly snapshot: Observed }[];
  /** For each incarnation, the snapshot with the longest log. */
  readonly latest = new Map<string, Observed>();
  /** The position immediately after each entry in the logs of `latest`. */
  readonly positions = new Map<string, Position>();
  /** The runs of each entry's action. */
  readonly actions: ReadonlyMap<string, History['effects']>;
  /** The runs of the promise that each entry invoked. */
  readonly invocations: ReadonlyMap<string, History['effects']>;
  /**
   * The reports that the first system received. An invariant compares the reports of the other systems with
   * them.
   */
  readonly deadLetters: ReadonlyMap<string, readonly DeadLetter[]>;
  readonly failures: readonly Failure[];
  readonly #expected = new Map<string, readonly Observed[]>();

  constructor(history: History) {
    this.history = history;
    this.calls = new Map(history.calls.map((call) => [call.id, call]));
    this.callsByActor = Map.groupBy(history.calls, ({ actor }) => actor);
    this.snapshots = history.calls.flatMap((call) =>
      snapshotsOf(call).map((snapshot) => ({ call, snapshot })),
    );
    for (const { snapshot } of this.snapshots) {
      const { incarnation, log } = snapshot.context;
      if (log.length > (this.latest.get(incarnation)?.context.log.length ?? -1))
        this.latest.set(incarnation, snapshot);
    }
    for (const [incarnation, { context }] of this.latest)
      for (const [index, entry] of context.log.entries())
        this.positions.set(entry, { incarnation, length: index + 1 });
    const actions = history.effects.filter(({ kind }) => kind === 'action');
    this.actions = Map.groupBy(actions, ({ entry }) => entry);
    const invocations = history.effects.filter(({ kind }) => kind === 'invocation');
    this.invocations = Map.groupBy(invocations, ({ entry }) => entry);
    const [reports] = history.reports.values();
    const named = reports?.deadLetters.filter(({ entry }) => entry !== undefined) ?? [];
    this.deadLetters = Map.groupBy(named, ({ entry }) => entry!);
    this.failures = reports?.failures ?? [];
  }

  /**
   * Returns the incarnation that processed an entry. The last transitions of a stopped actor may be visible only in
   * its actions.
   */
  incarnationOf(entry: string): string | undefined {
    return (this.positions.get(entry) ?? this.actions.get(entry)?.[0] ?? this.invocations.get(entry)?.[0])
      ?.incarnation;
  }

  hasThrown(entry: string): boolean {
    return this.deadLetters.get(entry)?.some(({ reason }) => reason === 'threw') ?? false;
  }

  /** Returns the snapshot that plain XState produces at the same position as `snapshot`. */
  expected(snapshot: Observed): Observed | undefined {
    const { run, incarnation, log } = snapshot.context;
    let snapshots = this.#expected.get(incarnation);
    if (snapshots === undefined) {
      const fullLog = this.latest.get(incarnation)!.context.log;
      snapshots = replayUnderXState({ run, incarnation }, fullLog, (entry) => this.#eventOf(entry));
      this.#expected.set(incarnation, snapshots);
    }
    return snapshots[log.length];
  }

  #eventOf(entry: string): RecorderEvent {
    if (entry === noteOf(originOf(entry))) return { type: 'note', id: entry };
    return this.calls.get(entry)?.event ?? { type: 'ignore', id: entry };
  }
}

function snapshotsOf({ snapshot, updates }: Call): Observed[] {
  if (updates.length > 0)
    return updates.flatMap((update) => (update.kind === 'next' ? [update.snapshot] : []));
  return snapshot === undefined ? [] : [snapshot];
}
