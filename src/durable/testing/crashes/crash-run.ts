import { isDeepStrictEqual } from 'node:util';
import type { TraceRecord } from '../../../../actors/core/inspection/trace.ts';
import { failureWarner } from '../../client/failure-warnings.ts';
import { type Deed, isEffect } from '../activity.ts';
import { type AnyTest, within } from '../repeated-test.ts';
import { replayFunctions } from '../replay-functions.ts';
import type { Task } from '../task.ts';
import { TestWorld } from '../test-world.ts';
import type { AnyTestOptions } from '../types.ts';

/** A moment at which a run can crash. */
export type CrashPoint =
  { readonly kind: 'beforeFlush' | 'afterFlush' } | { readonly kind: 'afterEffect'; readonly effect: Deed };

/** Something that happened in a run, `atMs` after its start in virtual time. */
export type Entry = { readonly atMs: number } & (Deed | { readonly kind: 'crash' });

/** What happened in one run of a test. */
export interface RunRecord {
  /** The crash points that the run passed, up to and including the one at which it crashed. */
  readonly points: readonly CrashPoint[];
  readonly entries: readonly Entry[];
  readonly hasCrashed: boolean;
  /** The async actions that had not finished at the crash, and did not run again. */
  readonly lostActions: readonly Deed[];
  /** Whether the run depended on real timers or I/O, whose order can differ between runs. */
  readonly hasRealWork: boolean;
  readonly failure: { readonly error: unknown } | undefined;
}

/** Runs a test on a new system, and crashes the system at one of its crash points. */
export class CrashRun {
  readonly #world: TestWorld;
  readonly #crashPoint: number | undefined;
  readonly #points: CrashPoint[] = [];
  readonly #entries: Entry[] = [];
  /** Resolves when the system has recovered. Undefined until it has crashed. */
  #recovered: Promise<void> | undefined;
  #hasCrashed = false;
  /** During the recovery, the effects from before the crash that have not run again. */
  #repeatable: (Entry & Deed)[] = [];
  readonly #lostActions = new Set<Deed>();
  #stopTracing = (): void => {};

  /** @param crashPoint The number of the point, from 1. If it is undefined, the run has no crash. */
  constructor(options: AnyTestOptions, crashPoint: number | undefined) {
    const onActorFailed = options.onActorFailed ?? failureWarner();
    this.#world = new TestWorld({
      ...options,
      onActorFailed: (actor, error, willRestart) => {
        if (!willRestart)
          this.#world.onDeed?.({ actor: `${actor.machine}/${actor.id}`, kind: 'failed', error });
        return onActorFailed(actor, error, willRestart);
      },
    });
    this.#crashPoint = crashPoint;
  }

  /** Rejects only if the system cannot be started. A failure of the test is part of the record. */
  async run(test: AnyTest, runMsMax: number): Promise<RunRecord> {
    const world = this.#world;
    const system = await world.open();
    world.onDeed = (deed) => this.#noteDeed(deed);
    this.#stopTracing = world.host.trace((record) => this.#noteRecord(record));
    let failure: RunRecord['failure'];
    try {
      await within(runMsMax, 'a crash has lost', async () => {
        await test(system as never);
        await this.#recovered;
        if (this.#crashPoint === undefined)
          await replayFunctions(
            this.#entries.filter((entry): entry is Entry & Deed => entry.kind === 'function'),
            world.now(),
          );
      });
    } catch (error) {
      failure = { error };
    }
    this.#stopTracing();
    world.onDeed = undefined;
    // A fake that is still running would otherwise change the state of the next run.
    await world.close(true);
    const { hasRealWork } = world;
    return {
      points: this.#points,
      entries: this.#entries,
      hasCrashed: this.#hasCrashed,
      lostActions: [...this.#lostActions],
      hasRealWork,
      failure,
    };
  }

  #noteDeed(deed: Deed): void {
    // The entry is the deed itself, because `isAsync` is set later.
    this.#entries.push(Object.assign(deed, { atMs: this.#world.elapsedMs }));
    if (deed.task !== undefined && this.#hasCrashed) this.#noteRepetition(deed, deed.task);
    // A crash takes effect between macrosteps, and without a flush in between, all macrosteps lose the same data.
    if (!isEffect(deed) || this.#points.at(-1)?.kind === 'afterEffect') return;
    if (this.#reach({ kind: 'afterEffect', effect: deed })) this.#recover();
  }

  /**
   * A real restart takes time, so an effect that runs again must not see the same `Date`. Virtual time itself
   * stays, so that delays still end exactly when the test expects.
   */
  #noteRepetition({ actor, kind, name, inputs }: Deed, task: Task): void {
    const isSame = (other: Deed): boolean =>
      other.actor === actor && other.kind === kind && other.name === name;
    for (const action of this.#lostActions) if (isSame(action)) this.#lostActions.delete(action);
    const index = this.#repeatable.findIndex(
      (other) =>
        isSame(other) && other.atMs === this.#world.elapsedMs && isDeepStrictEqual(other.inputs, inputs),
    );
    if (index < 0) return;
    this.#repeatable.splice(index, 1);
    task.skewMs = 1;
  }

  #noteCrash(): void {
    this.#repeatable = this.#entries.filter((entry): entry is Entry & Deed => isEffect(entry));
    for (const effect of this.#repeatable)
      if (effect.isAsync && !effect.task?.isSettled) this.#lostActions.add(effect);
    this.#entries.push({ kind: 'crash', atMs: this.#world.elapsedMs });
  }

  /** The host emits the record of a flush just before the flush completes. */
  #noteRecord(record: TraceRecord): void {
    if (record.event !== 'flush' || record.disk !== 'journal') return;
    const { host } = this.#world;
    if (this.#reach({ kind: 'beforeFlush' })) {
      void host.kill(record.node);
      this.#recover();
    } else if (this.#reach({ kind: 'afterFlush' })) {
      this.#world.onInterrupted = () => this.#recover();
      host.interruptAt(record.node, 'durable', 1);
    }
  }

  /** Records a crash point, and returns whether the run must crash there. */
  #reach(point: CrashPoint): boolean {
    if (this.#hasCrashed) return false;
    this.#hasCrashed = this.#points.push(point) === this.#crashPoint;
    return this.#hasCrashed;
  }

  /** Crashes the nodes that are still up, and restarts all. */
  #recover(): void {
    const world = this.#world;
    world.onInterrupted = undefined;
    this.#stopTracing();
    this.#recovered = world.crash(() => this.#noteCrash()).finally(() => this.#repeatable.splice(0));
    // The test may fail first, and then nothing awaits the recovery.
    this.#recovered.catch(() => {});
  }
}
