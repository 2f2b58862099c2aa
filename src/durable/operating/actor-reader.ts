import type { AnyStateMachine } from 'xstate';
import type { Clock } from '../../../actors/core/world.ts';
import { describeValue, nearestName } from '../../../actors/support/wording.ts';
import { BadOptionError } from '../../errors.ts';
import { type CallLimits, limitsOf } from '../client/call-limits.ts';
import { NoSuchActorError } from '../client/errors.ts';
import { describeActor } from '../client/outcomes.ts';
import type { WaitOptions } from '../client/types.ts';
import type { UserData } from '../data/user-data.ts';
import { type ActorKey, keyOf, type Revision, uniqueName } from '../messages/addresses.ts';
import type { DeadLetterNotice } from '../messages/dead-letters.ts';
import type {
  ActorPage,
  Inquiry,
  InquiryResult,
  ListedActor,
  PackedDescription,
} from '../messages/inquiries.ts';
import { placeActor, placeAmong } from '../messages/placement.ts';
import { SCHEDULE_MACHINE } from '../messages/schedules.ts';
import {
  actorStatusOf,
  type GroupCount,
  hasStatus,
  isSearch,
  type SummaryFilter,
} from '../messages/summary.ts';
import { countsOf } from './counts.ts';
import { deadLetterOf, descriptionOf, historyEntryOf, summaryOf, withoutTimeline } from './decoding.ts';
import { awaitEarlierStarts } from './earlier-starts.ts';
import { checkFilter, DEAD_LETTER_FILTER, declaresStates, summaryFilterOf } from './filters.ts';
import { latestActors, type TimeReader } from './latest-actors.ts';
import { firstPagesOf, hasOtherCode, SearchCheck, withoutRepeats } from './searches.ts';
import type {
  ActorCounts,
  ActorDescription,
  ActorFilter,
  ActorSummary,
  DeadLetter,
  DeadLetterFilter,
  HistoryEntry,
} from './types.ts';

/** The first page is small, so that it arrives soon and costs little if the caller reads no further. */
const FIRST_PAGE_ACTORS_MAX = 100;
const PAGE_ACTORS_MAX = 1000;
const RESTART = Symbol('restart');

/** Where the listing of a shard continues. */
type Position = Pick<Extract<Inquiry, { kind: 'list' }>, 'from' | 'unstartedAfter' | 'skipsStarts'>;

/** One shard of a running system or of a data folder. */
export interface InquiredShard {
  inquire<Asked extends Inquiry>(limits: CallLimits, inquiry: Asked): Promise<InquiryResult<Asked['kind']>>;
}

export interface ActorReaderOptions {
  /** In the order by which actors are placed. */
  readonly shards: readonly InquiredShard[];
  readonly data: UserData;
  /** The machines against which filters are checked. Empty if this process does not have them. */
  readonly machines: Readonly<Record<string, AnyStateMachine>>;
  readonly warn: (warning: Error) => void;
  /** Undefined if the shards are not running. */
  readonly clock?: Clock;
}

/** How a listing visits the shards. */
interface Visit {
  readonly skipsStarts?: boolean;
  /** Whether to ask all shards for their first pages concurrently. These would become outdated behind a slow consumer. */
  readonly isConcurrent?: boolean;
  /** The indexes of the only shards that matter. */
  readonly only?: ReadonlySet<number>;
}

/** Finds the actors to which a change applies. */
export type ActorFinder = Pick<ActorReader, 'select' | 'find'>;

/** Finds and explains actors across all shards. See `ActorOperations` for the behaviour of each method. */
export class ActorReader {
  readonly #options: ActorReaderOptions;
  readonly #warn: ActorReaderOptions['warn'];
  /** The machines that are exported, or that the shards have named so far. */
  readonly #erasable: Set<string>;

  constructor(options: ActorReaderOptions) {
    this.#options = options;
    this.#warn = withoutRepeats(options.warn);
    this.#erasable = new Set(Object.keys(options.machines));
  }

  get data(): UserData {
    return this.#options.data;
  }

  async *list(filter?: ActorFilter, options?: WaitOptions): AsyncGenerator<ActorSummary> {
    const limits = limitsOf(options);
    yield* this.#list(await this.#resolve(filter, limits), filter, limits);
  }

  /**
   * Yields the actors for a bulk action: each that matches when the starts so far have arrived, if it still matches when
   * its turn comes. The action therefore ends even if new actors come faster than it works.
   */
  async *select(filter: ActorFilter, options?: WaitOptions): AsyncGenerator<ActorSummary> {
    const { shards, clock } = this.#options;
    const limits = limitsOf(options);
    const wanted = await this.#resolve(filter, limits);
    const skipsStarts = clock !== undefined && hasStatus('active', wanted);
    if (skipsStarts) await awaitEarlierStarts({ shards, clock }, wanted, limits);
    const selected = new Set<string>();
    const only = new Set<number>();
    for await (const actor of this.#list(wanted, filter, limits, { skipsStarts, isConcurrent: true })) {
      selected.add(uniqueName(keyOf(actor)));
      only.add(placeAmong(keyOf(actor), shards.length));
    }
    if (selected.size === 0) return;
    const { limit, ...unlimited } = filter;
    for await (const actor of this.#list(wanted, unlimited, limits, { skipsStarts: true, only })) {
      if (selected.delete(uniqueName(keyOf(actor)))) yield actor;
      if (selected.size === 0) return;
    }
  }

  async *#list(
    wanted: SummaryFilter,
    filter: ActorFilter | undefined,
    limits: CallLimits,
    visit: Visit = {},
  ): AsyncGenerator<ActorSummary> {
    // A search by attribute may restart, and must neither repeat an actor nor exceed its limit.
    const yielded = wanted.terms && new Set<string>();
    for await (const page of this.#pages(wanted, filter ?? {}, limits, visit))
      for (const actor of page === RESTART ? [] : page) {
        if (yielded !== undefined && yielded.size === filter?.limit) return;
        if (yielded === undefined || addNew(yielded, actor.id)) yield summaryOf(actor);
      }
  }

  /** Like {@link list}, but latest first, and only for conditions on the machine, the state, the status and the time. */
  async *latest(filter: ActorFilter, expected: number, options?: WaitOptions): AsyncGenerator<ActorSummary> {
    const limits = limitsOf(options);
    const wanted = await this.#resolve(filter, limits);
    const readers = this.#options.shards.map(
      (shard): TimeReader =>
        (from, enteredBefore, countMax) =>
          shard.inquire(limits, { kind: 'list', filter: { ...wanted, enteredBefore }, from, countMax }),
    );
    for await (const actor of latestActors(
      readers,
      wanted.enteredBefore ?? Number.MAX_SAFE_INTEGER,
      expected,
    ))
      if (hasStatus(actor.status, wanted)) yield summaryOf(actor);
  }

  async count(filter?: ActorFilter, options?: WaitOptions): Promise<ActorCounts> {
    return countsOf(await this.groups(filter, options));
  }

  /** Returns the number of matching actors for each combination of shard, machine, status and state value. */
  async groups(filter?: ActorFilter, options?: WaitOptions): Promise<GroupCount[]> {
    const limits = limitsOf(options);
    const wanted = await this.#resolve(filter, limits);
    if ((wanted.enteredBefore ?? wanted.idPrefix ?? filter?.limit) === undefined && !isSearch(wanted))
      return this.#storedGroups(wanted, limits);
    const groups = new Map<string, GroupCount>();
    for await (const page of this.#pages(wanted, filter ?? {}, limits))
      if (page === RESTART) groups.clear();
      else
        for (const { machine, status, state } of page) {
          const name = `${status} ${uniqueName([machine, state])}`;
          groups.set(name, { machine, status, state, count: (groups.get(name)?.count ?? 0) + 1 });
        }
    return [...groups.values()];
  }

  async describe(key: ActorKey, options?: WaitOptions): Promise<ActorDescription> {
    return withoutTimeline(this.#decode(key, await this.find(key, options)));
  }

  /** Like {@link describe}, but each step also has the properties of `TimelineStep`. */
  async describeWithTimeline(
    key: ActorKey,
    options?: WaitOptions,
  ): Promise<ActorDescription & Pick<PackedDescription, 'awaitedTypes'>> {
    const packed = await this.find(key, options);
    return {
      ...this.#decode(key, packed),
      ...(packed?.awaitedTypes && { awaitedTypes: packed.awaitedTypes }),
    };
  }

  /** Resolves with undefined if the actor does not exist. If its snapshot exceeds `bytesMax`, the result lacks what that has. */
  async tryDescribe(
    key: ActorKey,
    options?: WaitOptions,
    bytesMax?: number,
  ): Promise<ActorDescription | undefined> {
    const inquiry = { kind: 'describe', actor: key, bytesMax } as const;
    const packed = await placeActor(key, this.#options.shards).inquire(limitsOf(options), inquiry);
    return packed === null ? undefined : this.#decode(key, packed);
  }

  #decode(key: ActorKey, packed: PackedDescription | null): ActorDescription {
    if (packed === null) throw new NoSuchActorError(describeActor(key));
    return descriptionOf(this.#options.data, key, packed);
  }

  find(key: ActorKey, options?: WaitOptions, isBrief?: true): Promise<PackedDescription | null> {
    return placeActor(key, this.#options.shards).inquire(limitsOf(options), {
      kind: 'describe',
      actor: key,
      isBrief,
    });
  }

  /** Lets an actor continue during a drain, and resolves with what it is doing. */
  async continueAwaited(key: ActorKey): Promise<PackedDescription['progress']> {
    const inquiry = { kind: 'describe', actor: key, isBrief: true, isAwaited: true } as const;
    return (await placeActor(key, this.#options.shards).inquire(limitsOf(undefined), inquiry))?.progress;
  }

  /** Resolves with what is wrong with an actor, without transferring its snapshot. It has an `error` only if it has failed. */
  async problemsOf(
    key: ActorKey,
    options?: WaitOptions,
  ): Promise<Partial<Pick<ActorDescription, 'status' | 'error' | 'isStranded'>>> {
    const { summary, error, isStranded = false } = (await this.find(key, options, true)) ?? {};
    return {
      isStranded,
      ...(summary && { status: actorStatusOf(summary.status) }),
      ...(summary?.status === 'error' && { error: this.#options.data.unpack(error, true) }),
    };
  }

  async *history(key: ActorKey, options?: WaitOptions): AsyncGenerator<HistoryEntry> {
    const { shards, data } = this.#options;
    const limits = limitsOf(options);
    let from: Revision | undefined;
    do {
      const page = await placeActor(key, shards).inquire(limits, { kind: 'history', actor: key, from });
      if (page === null && from === undefined) throw new NoSuchActorError(describeActor(key));
      for (const step of page?.steps ?? []) yield historyEntryOf(data, step);
      from = page?.next;
    } while (from !== undefined);
  }

  async *deadLetters(filter?: DeadLetterFilter, options?: WaitOptions): AsyncGenerator<DeadLetter> {
    checkFilter(DEAD_LETTER_FILTER, filter);
    const { machine, id, reason } = filter ?? {};
    const limits = limitsOf(options);
    const logs = this.#options.shards.map((shard) => deadLettersOf(shard, limits));
    const heads = await Promise.all(logs.map(async (log) => (await log.next()).value));
    let hasMachine = false;
    for (;;) {
      const times = heads.map((head) => (head === undefined ? Number.POSITIVE_INFINITY : (head.atMs ?? 0)));
      const earliest = times.indexOf(Math.min(...times));
      const notice = heads[earliest];
      if (notice === undefined) break;
      const { operation, reason: given } = notice;
      hasMachine ||= operation.machine === machine;
      if ((machine ?? operation.machine) === operation.machine && (id ?? operation.id) === operation.id)
        if ((reason ?? given) === given) yield deadLetterOf(this.#options.data, notice);
      heads[earliest] = (await logs[earliest]!.next()).value;
    }
    if (machine !== undefined && !hasMachine) await this.#resolve({ machine }, limits);
  }

  /**
   * Checks the machine of an erasure, which succeeds even if its actor does not exist.
   * @throws BadOptionError if the machine is not exported, has never run, and has no dead letter.
   */
  async checkErasable(machine: string, limits: CallLimits): Promise<void> {
    const known = this.#erasable;
    if (known.has(machine)) return;
    const asked = this.#options.shards.map((shard) => shard.inquire(limits, { kind: 'machines' }));
    for (const { names } of await Promise.all(asked)) for (const name of names) known.add(name);
    if (known.has(machine)) return;
    const nearest = nearestName(machine, [...known]);
    const message =
      `machine: nothing was erased, because the system has no machine ${describeValue(machine)}, and no data under that name. ` +
      (nearest === undefined
        ? 'Use the name under which the machine is or was exported'
        : `Did you mean '${nearest}'?`);
    throw new BadOptionError('machine', machine, '', message);
  }

  /**
   * Yields the pages of all shards. If a deploy changes the `attributes` function meanwhile, it yields `RESTART` and
   * starts again, because the results of two functions do not add up to a complete one.
   */
  async *#pages(
    filter: SummaryFilter,
    given: ActorFilter,
    limits: CallLimits,
    visit: Visit = {},
  ): AsyncGenerator<readonly ListedActor[] | typeof RESTART> {
    const shards = this.#shardsFor(filter, visit);
    let remaining = given.limit ?? Number.POSITIVE_INFINITY;
    if (remaining === 0) return;
    const check = isSearch(filter) ? new SearchCheck(given, this.#warn) : undefined;
    const start: Position = { from: undefined, unstartedAfter: 0, skipsStarts: visit.skipsStarts === true };
    const ask = (shard: InquiredShard, position = start): Promise<ActorPage> => {
      const countMax = Math.min(remaining, position === start ? FIRST_PAGE_ACTORS_MAX : PAGE_ACTORS_MAX);
      return shard.inquire(limits, { kind: 'list', filter, countMax, ...position });
    };
    const askAll = (): Promise<ActorPage[]> => Promise.all(shards.map((shard) => ask(shard)));
    let firstPages: readonly ActorPage[] = [];
    if (filter.terms !== undefined)
      firstPages = await firstPagesOf(askAll, this.#options.clock, limits.timeoutMs);
    else if (visit.isConcurrent) firstPages = await askAll();
    for (const [index, shard] of shards.entries()) {
      // An actor reappears if it starts during the listing, or in time order, if its state changes.
      const seen = new Set<string>();
      for (let position: Position | undefined = start; position !== undefined;) {
        if (remaining === 0) return;
        const result: ActorPage = (position === start && firstPages[index]) || (await ask(shard, position));
        if (filter.terms !== undefined && hasOtherCode(firstPages[0]!, result)) {
          yield RESTART;
          return yield* this.#pages(filter, given, limits, visit);
        }
        check?.add(result);
        const { actors, next, unstarted } = result;
        const mayRepeat =
          seen.size > 0 || unstarted !== undefined || (position.from ?? next)?.kind === 'time';
        const page = actors.filter((actor) => !mayRepeat || addNew(seen, uniqueName(keyOf(actor))));
        yield page.slice(0, remaining);
        remaining = Math.max(0, remaining - page.length);
        position = positionAfter(result);
      }
    }
    check?.finish();
  }

  /** A search visits all shards, because its warnings depend on all their pages. */
  #shardsFor(filter: SummaryFilter, { only }: Visit): readonly InquiredShard[] {
    const { shards } = this.#options;
    return only === undefined || isSearch(filter) ? shards : shards.filter((_, index) => only.has(index));
  }

  async #storedGroups(filter: SummaryFilter, limits: CallLimits): Promise<GroupCount[]> {
    const asked = this.#options.shards.map((shard) => shard.inquire(limits, { kind: 'groups', filter }));
    return (await Promise.all(asked)).flat();
  }

  /**
   * Validates a filter. A misspelled name would otherwise suggest that no actor is affected. A name that the code
   * lacks is accepted if stored actors have it, because those are the actors that a deploy has stranded.
   */
  async #resolve(filter: ActorFilter | undefined, limits: CallLimits): Promise<SummaryFilter> {
    const wanted = summaryFilterOf(filter);
    const { machines } = this.#options;
    const { machine, matches } = filter ?? {};
    const known = Object.keys(machines);
    if (known.length === 0 || machine === SCHEDULE_MACHINE) return wanted;
    const isStored = async (part: SummaryFilter) => (await this.#storedGroups(part, limits)).length > 0;
    const names = known.filter((name) => name === (machine ?? name));
    if (names.length === 0 && !(await isStored({ machine })))
      throw new BadOptionError(
        'machine',
        machine,
        `the name of an exported machine: '${known.join("', '")}'`,
      );
    if (matches === undefined || names.length === 0) return wanted;
    if (names.some((name) => declaresStates(machines[name]!.root, matches))) return wanted;
    if (await isStored({ machine, matches: wanted.matches })) return wanted;
    const states = new Set(names.flatMap((name) => Object.keys(machines[name]!.root.states)));
    throw new BadOptionError(
      'matches',
      matches,
      `one of the states '${[...states].join("', '")}', or a state within them`,
    );
  }
}

function positionAfter({ next, unstarted }: ActorPage): Position | undefined {
  if (unstarted !== undefined) return { from: undefined, unstartedAfter: unstarted.next, skipsStarts: true };
  return next && { from: next };
}

async function* deadLettersOf(
  shard: InquiredShard,
  limits: CallLimits,
): AsyncGenerator<DeadLetterNotice, undefined> {
  let from: number | undefined;
  do {
    const page = await shard.inquire(limits, { kind: 'deadLetters', from });
    yield* page.deadLetters;
    from = page.next;
  } while (from !== undefined);
  return undefined;
}

/** Adds an item to a set, and returns whether it is new. */
function addNew(set: Set<string>, item: string): boolean {
  return set.size < set.add(item).size;
}
