import type { AnyStateMachine } from 'xstate';
import { checkOption, required } from '../../../actors/support/options.ts';
import type { MachineName, WaitOptions } from '../client/types.ts';
import { ACTOR_ID } from '../logic/addressing.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { ScheduleClient } from '../schedules/schedule-client.ts';
import type { ScheduleChanges, ScheduleDefinition, ScheduleDescription } from '../schedules/types.ts';
import type { ActorReference } from './actor-reference.ts';

/** Leaves room for the due time in the id of a run. */
const ID_BYTES_MAX = 256;
const ID = required({
  expected: `a string of 1 to ${ID_BYTES_MAX} bytes in UTF-8`,
  accepts: (value) => ACTOR_ID.accepts(value) && Buffer.byteLength(value as string) <= ID_BYTES_MAX,
});

type ReferenceTo = (key: ActorKey) => ActorReference<AnyStateMachine>;

/**
 * Starts a run of a machine at each occurrence of a cron expression. Get one from `system.schedule(id)`. All calls but `set` and
 * `delete` reject with `NoSuchActorError` if the schedule does not exist.
 *
 * The id can have up to 256 bytes. A schedule is an actor of the built-in machine `synod.schedule`, whose name appears in
 * the metrics of events. Backups include schedules, but `list`, `count` and bulk actions cover only their runs.
 */
export class ScheduleReference<Module = Record<string, AnyStateMachine>> {
  readonly id: string;
  readonly #client: ScheduleClient;
  readonly #referenceTo: ReferenceTo;

  /** Not for direct use. */
  constructor(id: string, client: ScheduleClient, referenceTo: ReferenceTo) {
    checkOption(ID, id, 'id');
    this.id = id;
    this.#client = client;
    this.#referenceTo = referenceTo;
  }

  /**
   * Creates or changes the schedule. Every process may call it at each start: the same definition changes nothing, and a pause
   * stays. An overdue occurrence still starts with the earlier definition.
   *
   * `testRaces` does not reorder concurrent calls of `set`.
   *
   * The call needs a running worker. Of two different definitions, the later one wins. The input can have up to 1 MiB, and
   * the machine's `schemas` check it in this call, but not at each occurrence. A definition that equals the stored one is
   * always accepted.
   *
   * @throws BadOptionError or InvalidDataError if the expression, the machine or the input is invalid, or if the
   * expression or the time zone would be misread, such as `0 12 * * ? *` or `BST`.
   *
   * @example
   * await system.schedule('weekly').set({ machine: 'order', input: { item: 'milk' }, cron: '0 8 * * MON' });
   */
  set<Name extends MachineName<Module>>(
    definition: ScheduleDefinition<Module, Name>,
    options?: WaitOptions,
  ): Promise<void> {
    return this.#client.set(this.id, definition as ScheduleDefinition, options);
  }

  /**
   * Changes the given fields of the definition, and keeps the others. A later {@link set} replaces all of them.
   *
   * `input: undefined` removes the input. Any other field that is `undefined` keeps its value. Concurrent updates of
   * different fields all take effect.
   *
   * If the stored schedule has an expression or a time zone that `set` rejects, `update` can still change the
   * other fields.
   *
   * @throws BadOptionError or InvalidDataError as {@link set} does.
   *
   * @example
   * await system.schedule('weekly').update({ cron: '0 9 * * MON' });
   */
  update(changes: ScheduleChanges, options?: WaitOptions): Promise<void> {
    return this.#client.update(this.id, changes, options);
  }

  /**
   * Resolves with the definition, the next occurrence and the last run.
   *
   * @example
   * const { nextAt, lastRun } = await system.schedule('weekly').describe();
   */
  describe(options?: WaitOptions): Promise<ScheduleDescription> {
    return this.#client.describe(this.id, options);
  }

  /**
   * Starts no further run until {@link resume}. Active runs continue.
   *
   * A run that was due before the pause may still begin.
   *
   * @example
   * await system.schedule('weekly').pause();
   */
  pause(options?: WaitOptions): Promise<void> {
    return this.#client.steer(this.id, 'pause', options);
  }

  /**
   * Ends a pause, without making up for its occurrences.
   *
   * @example
   * await system.schedule('weekly').resume();
   */
  resume(options?: WaitOptions): Promise<void> {
    return this.#client.steer(this.id, 'resume', options);
  }

  /**
   * Starts a run, even during a pause or beside an active one, and resolves with a reference to it.
   *
   * The run continues the OpenTelemetry trace of the caller. A run that an occurrence starts continues no
   * caller's trace.
   *
   * The run's id is the schedule's id, followed by `@manual-` and random characters. The call rejects with
   * `SYNOD_SCHEDULE_BLOCKED` if the schedule cannot start runs.
   *
   * @example
   * const run = await system.schedule('weekly').runNow();
   */
  async runNow(options?: WaitOptions): Promise<ActorReference<AnyStateMachine>> {
    return this.#referenceTo(await this.#client.runNow(this.id, options));
  }

  /**
   * Deletes the schedule if it exists, and leaves its runs alone.
   *
   * @example
   * await system.schedule('weekly').delete();
   */
  delete(options?: WaitOptions): Promise<void> {
    return this.#client.delete(this.id, options);
  }
}
