import { isDeepStrictEqual } from 'node:util';
import { freshId } from '../../../actors/platform/real-time.ts';
import { BadOptionError, SynodError } from '../../../actors/support/errors.ts';
import { anything, checkOptions, flag, optionsOf, required, text } from '../../../actors/support/options.ts';
import type { ActorClient } from '../client/actor-client.ts';
import type { CallLimits } from '../client/call-limits.ts';
import type { WaitOptions } from '../client/types.ts';
import { fitsJournal } from '../data/records.ts';
import { cron } from '../logic/cron.ts';
import { type Misreading, misreadingOf } from '../logic/schedules/cron-dialects.ts';
import { CronMisreadError } from '../logic/schedules/errors.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { Reply } from '../messages/client-messages.ts';
import type { Operation } from '../messages/operations.ts';
import type { ScheduleEvent, StoredDefinition } from '../messages/schedules.ts';
import { runIdOf, SCHEDULE_MACHINE } from '../messages/schedules.ts';
import type { ActorReader } from '../operating/actor-reader.ts';
import { OrderedCalls } from './ordered-calls.ts';
import { findSchedule, noSuchSchedule, readSchedule } from './read-schedules.ts';
import type { ScheduleChanges, ScheduleDefinition, ScheduleDescription } from './types.ts';

/** Each description transfers the input. */
const INPUT_BYTES_MAX = 1024 * 1024;
const DEFINITION = required(
  optionsOf<ScheduleDefinition>({
    machine: required(text),
    input: anything,
    cron: required(text),
    timeZone: text,
    overlaps: flag,
  }),
);
const CHANGES = required(
  optionsOf<ScheduleChanges>({ machine: text, input: anything, cron: text, timeZone: text, overlaps: flag }),
);

interface ScheduleClientOptions {
  readonly client: ActorClient;
  readonly reader: ActorReader;
  readonly makeId: (() => string) | undefined;
  /** Throws if this process has the machines module, and that lacks the machine. */
  readonly checkMachine: (machine: string) => void;
}

/** Implements the methods of `ScheduleReference`. */
export class ScheduleClient {
  readonly #options: ScheduleClientOptions;
  readonly #calls: OrderedCalls;

  constructor(options: ScheduleClientOptions) {
    this.#options = options;
    this.#calls = new OrderedCalls(options.client.gateway.clock);
  }

  async set(id: string, given: ScheduleDefinition, options?: WaitOptions): Promise<void> {
    const { client } = this.#options;
    const definition = this.#toStored(id, given);
    const data = client.pack([SCHEDULE_MACHINE, id], 'input', definition);
    const misreading = misreadingOf(definition.cron, definition.timeZone);
    await this.#calls.inOrder(id, options, async (limits) => {
      // A service that sets the same schedule at each start must still start after an upgrade.
      if (misreading !== undefined && !(await this.#isStored(id, definition, limits)))
        throw errorOf(misreading, definition);
      this.#warnOf(id, misreading);
      await this.#submit({ kind: 'start', machine: SCHEDULE_MACHINE, id, data }, limits);
      // If the schedule has been deleted since, that call counts as the later one.
      await this.#ask(id, { type: 'set', definition }, limits);
    });
  }

  async update(id: string, changes: ScheduleChanges, options?: WaitOptions): Promise<void> {
    checkOptions(CHANGES, changes);
    const entries = Object.entries(changes).filter(
      ([name, value]) => value !== undefined || name === 'input',
    );
    const only = entries.map(([name]) => name as keyof StoredDefinition);
    await this.#calls.inOrder(id, options, async (limits) => {
      const { context, description } = await readSchedule(this.#options.reader, id, waitOptionsOf(limits));
      const stored = context.definition;
      const given = { ...stored, input: description.input, ...Object.fromEntries(entries) };
      // The stored input has passed through the schemas of its machine, which may have transformed it.
      const isInputChecked = only.includes('input') || given.machine !== stored.machine;
      const checked = this.#toStored(id, given, isInputChecked ? undefined : stored.input);
      const definition = only.includes('input') ? checked : { ...checked, input: stored.input };
      // A stored field may be misread too, and must not hide a new one.
      const added = misreadingOf(changes.cron ?? '* * * * *', changes.timeZone ?? 'UTC');
      if (added !== undefined) throw errorOf(added, definition);
      this.#warnOf(id, misreadingOf(definition.cron, definition.timeZone));
      const packed = Object.fromEntries(only.map((name) => [name, definition[name]]));
      const reply = await this.#ask(id, { type: 'update', changes: packed }, limits);
      if (reply?.kind === 'noActor') throw noSuchSchedule(id);
    });
  }

  describe(id: string, options?: WaitOptions): Promise<ScheduleDescription> {
    return this.#calls.inOrder(
      id,
      options,
      async (limits) => (await readSchedule(this.#options.reader, id, waitOptionsOf(limits))).description,
    );
  }

  steer(id: string, type: 'pause' | 'resume', options?: WaitOptions): Promise<void> {
    return this.#calls.afterEarlier(id, options, async (limits) => {
      if ((await this.#ask(id, { type }, limits))?.kind === 'noActor') throw noSuchSchedule(id);
    });
  }

  /** The caller starts the run itself, so that the run exists when the call resolves. */
  runNow(id: string, options?: WaitOptions): Promise<ActorKey> {
    const { reader, makeId = freshId } = this.#options;
    return this.#calls.inOrder(id, options, async (limits) => {
      const {
        context,
        description: { blocked },
      } = await readSchedule(reader, id, waitOptionsOf(limits));
      const { machine, input } = context.definition;
      if (blocked !== undefined) throw new SynodError('SYNOD_SCHEDULE_BLOCKED', blocked.message);
      const run = { machine, id: `${id}@manual-${makeId().slice(-12)}` };
      await this.#submit({ kind: 'start', ...run, data: input }, limits);
      await this.#ask(id, { type: 'ran', ...run }, limits);
      return [machine, run.id];
    });
  }

  delete(id: string, options?: WaitOptions): Promise<void> {
    return this.#calls.afterEarlier(id, options, async (limits) => {
      await this.#submit({ kind: 'stop', machine: SCHEDULE_MACHINE, id }, limits);
    });
  }

  async #isStored(id: string, definition: StoredDefinition, limits: CallLimits): Promise<boolean> {
    const { reader } = this.#options;
    const unpacked = (one: StoredDefinition): object => ({
      ...one,
      input: reader.data.unpack(one.input, true),
    });
    const found = await findSchedule(reader, id, waitOptionsOf(limits));
    return found !== undefined && isDeepStrictEqual(unpacked(found.context.definition), unpacked(definition));
  }

  #warnOf(id: string, misreading: Misreading | undefined): void {
    if (misreading === undefined) return;
    const warning = new CronMisreadError(`the schedule '${id}'`, misreading.explanation);
    this.#options.client.warnOnce(warning.message, () => warning);
  }

  /** @param packedInput Replaces the given input. */
  #toStored(id: string, given: ScheduleDefinition, packedInput?: Uint8Array): StoredDefinition {
    const { client, checkMachine } = this.#options;
    checkOptions(DEFINITION, given);
    const { machine, timeZone = 'UTC', overlaps = false } = given;
    checkMachine(machine);
    checkTimes(given.cron, timeZone);
    if (!fitsJournal([machine, runIdOf(id, 0)], true))
      throw new BadOptionError(
        'id',
        id,
        'a shorter id, which fits into a journal key with the name of the machine',
      );
    const input = packedInput ?? new Uint8Array(client.pack([machine, id], 'input', given.input));
    if (input.byteLength > INPUT_BYTES_MAX)
      throw new BadOptionError(
        'input',
        undefined,
        '',
        'input: expected at most 1 MiB for a schedule. Let each run load its data instead',
      );
    return { machine, input, cron: given.cron, timeZone, overlaps };
  }

  async #ask(id: string, event: ScheduleEvent, limits: CallLimits): Promise<Reply> {
    const data = this.#options.client.pack([SCHEDULE_MACHINE, id], 'event', event);
    const [, reply] = await Promise.all([
      // Older data may have this actor as a paused one, and a bulk resume leaves it out.
      this.#submit({ kind: 'resume', machine: SCHEDULE_MACHINE, id }, limits),
      this.#submit({ kind: 'ask', machine: SCHEDULE_MACHINE, id, data, path: [] }, limits),
    ]);
    return reply;
  }

  /** Throws for every rejection but `noActor`. */
  async #submit(operation: Operation, limits: CallLimits): Promise<Reply> {
    const { client } = this.#options;
    const reply = await client.submit(operation, limits);
    return reply?.kind === 'noActor' ? reply : client.accepted(operation, reply);
  }
}

function checkTimes(expression: string, timeZone: string): void {
  try {
    cron(expression, { timeZone });
  } catch (error) {
    const { message } = error as Error;
    if (!message.startsWith('expression:')) throw error;
    throw new BadOptionError('cron', expression, '', message.replace('expression', 'cron'));
  }
}

function errorOf({ option, explanation }: Misreading, definition: StoredDefinition): BadOptionError {
  return new BadOptionError(option, definition[option], '', `${option}: ${explanation}`);
}

function waitOptionsOf({ timeoutMs, signal }: CallLimits): WaitOptions {
  return { timeoutMs, ...(signal && { signal }) };
}
