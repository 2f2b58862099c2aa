import { PriorityQueue } from '../../../../machines/shared/priority-queue.ts';
import type { Limits } from '../../messages/limiter-messages.ts';
import { comparePositions, lineOf, nextStart, type ProcessRules, type Waiter } from './next-start.ts';
import type { RateWindow } from './rate-window.ts';

type TotalLimits = Limits & ProcessRules;

/** The limits of a key, and of all keys together. */
export interface SemaphoreLimits extends Limits {
  readonly total?: TotalLimits | undefined;
  /** Stops the total, whose numbers still decide whether the keys are serial. */
  readonly isPaused?: boolean;
}

/** Returns whether the attempts of a key run one at a time. Users then rely on their order. */
export function isSerial({ concurrencyMax, total }: SemaphoreLimits): boolean {
  return concurrencyMax === 1 || total?.concurrencyMax === 1;
}

/** The distance between two positions in the rotation. It is less than the microsecond between two arrivals. */
const TURN_MS = 2 ** -11;

/** By the result of `lineOf`. Has no empty queue. */
type Lines<Item> = Map<string | undefined, PriorityQueue<Item>>;

/**
 * The permits of one key of a limit. Waiters get them by priority, and then by their place. The attempts of an inline
 * limit can bring different numbers, because two versions of the code may run at the same time.
 *
 * With a total, the semaphore of a key grants nothing itself. While its limits allow its next attempt, it waits for its turn in
 * the semaphore of the total. It does so once for each line, so that a full process blocks no other, unless the key is serial.
 *
 * A *placeholder* is a waiter that cannot use a permit, because its actor is moving, or because earlier waiters may still arrive.
 * In a serial key, no later waiter overtakes it.
 */
export class Semaphore<Ticket extends Waiter> {
  readonly #limitsOf: (ticket: Ticket) => SemaphoreLimits;
  readonly #total: Semaphore<Ticket> | undefined;
  readonly #waiting: Lines<Ticket> = new Map();
  #placeholders: PriorityQueue<Ticket> | undefined;
  readonly #holding = new Set<Ticket>();
  /** The holders that have a rate, and may start at any time. They count against every window until then. */
  readonly #unstarted = new Set<Ticket>();
  /** Set for a total: the keys whose next attempt waits only for it, and the number of holders in each process. */
  #offers: Lines<Semaphore<Ticket>> | undefined;
  #running: Map<Waiter['process'], number> | undefined;
  #waitersOfKeys = 0;
  /**
   * For a key, its position in the rotation. Until it has been served, that is the place of its waiter, which does not depend
   * on the order in which a restart finds the keys.
   */
  #turn: number | undefined;
  /** For a total, the last position. */
  #lastTurn = 0;
  #window: RateWindow | undefined;

  constructor(limitsOf: (ticket: Ticket) => SemaphoreLimits, total?: Semaphore<Ticket>) {
    this.#limitsOf = limitsOf;
    this.#total = total;
    if (total === undefined) return;
    total.#offers ??= new Map();
    total.#running ??= new Map();
  }

  get isEmpty(): boolean {
    return (
      this.#waiting.size + (this.#placeholders?.size ?? 0) + this.#waitersOfKeys + this.#holding.size === 0
    );
  }

  /** The next waiter of a key, or for a total, the next one that can start. */
  get first(): Ticket | undefined {
    if (this.#offers !== undefined) return this.#next()?.ticket;
    let best: Ticket | undefined;
    for (const { first } of this.#waiting.values())
      if (best === undefined || isBefore(first!, best)) best = first;
    return best;
  }

  get holders(): number {
    return this.#holding.size;
  }

  get unstarted(): number {
    return this.#unstarted.size;
  }

  /** Returns the number of a total's holders in one process. */
  runningIn(process: string | undefined): number {
    return this.#running!.get(process) ?? 0;
  }

  enqueue(ticket: Ticket): void {
    this.withdraw();
    add(this.#waiting, ticket, ticket, ticket.sinceMs);
    const total = this.#total;
    if (total === undefined) return;
    total.#waitersOfKeys += 1;
    if (ticket.sinceMs === undefined) this.#turn ??= total.#nextTurn();
    else total.#lastTurn = Math.max(total.#lastTurn, ticket.sinceMs);
  }

  /** Makes a new or a waiting ticket a placeholder, until it is removed. */
  reserve(ticket: Ticket): void {
    this.#dequeue(ticket);
    this.#placeholders ??= new PriorityQueue();
    this.#placeholders.add(ticket, ticket.priority ?? 0, ticket.sinceMs);
    if (this.#total !== undefined) this.#total.#waitersOfKeys += 1;
  }

  isHeldBy(ticket: Ticket): boolean {
    return this.#holding.has(ticket);
  }

  /**
   * Gives a ticket a permit, whatever its limits.
   * @param hadRate Whether an earlier coordinator has granted the permit under a rate, which this one may not know yet.
   */
  hold(ticket: Ticket, hadRate = false): void {
    this.#dequeue(ticket);
    this.#holding.add(ticket);
    this.#countRunning(ticket, 1);
    if (hadRate || this.#ownLimitsOf(ticket).rate !== undefined) this.#unstarted.add(ticket);
    this.#total?.hold(ticket, hadRate);
  }

  /** Returns whether the caller must add the start to the window. It must also call this for the total. */
  noteStart(ticket: Ticket): boolean {
    return this.#unstarted.delete(ticket);
  }

  remove(ticket: Ticket): void {
    this.#dequeue(ticket);
    if (this.#holding.delete(ticket)) this.#countRunning(ticket, -1);
    this.#unstarted.delete(ticket);
    this.#total?.remove(ticket);
  }

  /** Takes a key out of the rotation until its next {@link grant}, because its waiters, holders or limits change. */
  withdraw(): void {
    if (this.#total === undefined) return;
    for (const line of this.#waiting.keys()) remove<Semaphore<Ticket>>(this.#total.#offers!, line, this);
  }

  /**
   * Hands out the free permits. Returns the time at which to try again, if the next attempt waits for that. Call it for a
   * key after each of its changes and grants, and before the call for its total.
   * @param window Required if any ticket has a rate.
   */
  grant(
    window: RateWindow | undefined,
    nowMs: number,
    granted: (ticket: Ticket) => void,
  ): number | undefined {
    this.#window = window;
    if (this.#total !== undefined) return this.#offer(nowMs);
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      const { key, ticket, borrower } = next;
      if (this.#limitsOf(ticket).isPaused || this.#followsPlaceholder(ticket)) return undefined;
      if (!this.#allows(ticket, nowMs)) return this.#dueMsOf(ticket);
      if (borrower !== undefined) ticket.borrower = borrower;
      key.hold(ticket);
      if (key !== this) {
        key.#turn = this.#nextTurn();
        key.#offer(nowMs);
      }
      granted(ticket);
    }
    return undefined;
  }

  #next(): (Candidate<Ticket> & Pick<Waiter, 'borrower'>) | undefined {
    if (this.#offers === undefined) {
      const ticket = this.first;
      return ticket && { key: this, ticket, turn: 0 };
    }
    if (this.#offers.size === 0) return undefined;
    const candidates = Array.from(this.#offers, ([line, keys]) => {
      const key = keys.first!;
      const ticket = key.#waiting.get(line)!.first!;
      return { key, ticket, turn: key.#turnOf(ticket) };
    });
    return nextStart(candidates, this.#ownLimitsOf(candidates[0]!.ticket), (process) =>
      this.runningIn(process),
    );
  }

  #turnOf(ticket: Ticket): number {
    return this.#turn ?? ticket.sinceMs!;
  }

  #nextTurn(): number {
    this.#lastTurn += TURN_MS;
    return this.#lastTurn;
  }

  #followsPlaceholder(ticket: Ticket): boolean {
    const placeholder = this.#placeholders?.first;
    if (placeholder === undefined || !isSerial(this.#limitsOf(ticket))) return false;
    return !isBefore(ticket, placeholder);
  }

  #ownLimitsOf(ticket: Ticket): TotalLimits {
    const limits = this.#limitsOf(ticket);
    return this.#offers === undefined ? limits : limits.total!;
  }

  #allows(ticket: Ticket, nowMs: number): boolean {
    const { concurrencyMax, rate } = this.#ownLimitsOf(ticket);
    if (this.#holding.size >= concurrencyMax) return false;
    if (rate === undefined) return true;
    const window = this.#window!;
    window.use(rate.perMs);
    window.expire(nowMs);
    return window.count + this.#unstarted.size < rate.count;
  }

  #dueMsOf(ticket: Ticket): number | undefined {
    return this.#holding.size >= this.#ownLimitsOf(ticket).concurrencyMax ? undefined : this.#window!.nextMs;
  }

  /** Makes a key wait for its turn, if its own limits allow its next attempt. */
  #offer(nowMs: number): number | undefined {
    const ticket = this.first;
    this.withdraw();
    if (ticket === undefined) return undefined;
    if (!this.#allows(ticket, nowMs)) return this.#dueMsOf(ticket);
    if (this.#followsPlaceholder(ticket)) return undefined;
    const offered = isSerial(this.#limitsOf(ticket))
      ? [ticket]
      : Array.from(this.#waiting.values(), ({ first }) => first!);
    for (const first of offered)
      add<Semaphore<Ticket>>(this.#total!.#offers!, first, this, this.#turnOf(first));
    return undefined;
  }

  #dequeue(ticket: Ticket): void {
    this.withdraw();
    const wasQueued = remove(this.#waiting, lineOf(ticket), ticket) || this.#placeholders?.delete(ticket);
    if (wasQueued && this.#total !== undefined) this.#total.#waitersOfKeys -= 1;
  }

  #countRunning(ticket: Ticket, change: number): void {
    const process = ticket.borrower ?? ticket.process;
    const count = (this.#running?.get(process) ?? 0) + change;
    if (count === 0) this.#running?.delete(process);
    else this.#running?.set(process, count);
  }
}

interface Candidate<Ticket extends Waiter> {
  readonly key: Semaphore<Ticket>;
  readonly ticket: Ticket;
  readonly turn: number;
}

/** Compares two waiters of one key. */
function isBefore(a: Waiter, b: Waiter): boolean {
  return comparePositions({ ticket: a, turn: 0 }, { ticket: b, turn: 0 }) < 0;
}

function add<Item>(lines: Lines<Item>, waiter: Waiter, item: Item, position: number | undefined): void {
  const line = lineOf(waiter);
  if (!lines.has(line)) lines.set(line, new PriorityQueue());
  lines.get(line)!.add(item, waiter.priority ?? 0, position);
}

function remove<Item>(lines: Lines<Item>, line: string | undefined, item: Item): boolean {
  const queue = lines.get(line);
  if (!queue?.delete(item)) return false;
  if (queue.size === 0) lines.delete(line);
  return true;
}
