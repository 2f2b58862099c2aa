import { CLIENTS } from '../../core/host.ts';
import type { FrameEvent, LinkQuality, TracedFrame, TraceEvent } from '../../core/inspection/trace.ts';
import { BULKY_BYTES_MIN } from '../../core/response-times.ts';
import { ARRIVAL_REPORT_MS } from '../../core/timeouts.ts';
import type { Cancel, Random } from '../../core/world.ts';
import { messageTypesOf } from '../../encoding/codec.ts';
import { checkOptions, withDefaults } from '../../support/options.ts';
import { checksumOf, drawMicroseconds } from './seed.ts';
import { CALM_NETWORK, NETWORK_RULE, type NetworkSettings } from './settings.ts';
import type { Traffic } from './traffic.ts';
import type { VirtualClock } from './virtual-clock.ts';

interface NetworkOptions {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly settings: Partial<NetworkSettings>;
  /** See `SimulatedHostOptions.ordersDuplicates`. */
  readonly ordersDuplicates?: boolean | undefined;
  /** See `SimulatedHostOptions.keepsFrames`. */
  readonly keepsFrames?: boolean | undefined;
  /** Counts the messages that are sent to nodes. */
  readonly traffic?: Traffic | undefined;
  /** Returns whether a receiver is running. */
  readonly isUp: (name: string) => boolean;
  readonly deliver: (from: string, to: string, frame: Uint8Array<ArrayBuffer>) => void;
  /** Called repeatedly while a frame is arriving slowly. */
  readonly arriving?: (from: string, to: string) => void;
  /** Called when a frame is dropped, duplicated or reordered. */
  readonly faulted?: (link: Pick<Flight, 'from' | 'to'>, fault: FrameEvent) => void;
  /** Returns the trace listener, or undefined while tracing is off. */
  readonly tracer: () => ((event: TraceEvent) => void) | undefined;
}

/** A request to delay one frame. */
export interface LateFrame {
  readonly from: string;
  readonly to: string;
  /** Selects the next frame that contains a message of this type, or simply the next frame if undefined. */
  readonly type: string | undefined;
  readonly delayMs: number;
  /** Delivers the frame normally, and a duplicate late. */
  readonly isCopy: boolean;
}

/** Selects the frames between nodes that contain a message of one of these types. */
export interface MessageFilter {
  readonly types: readonly string[];
  /** Selects only the frames to this node. */
  readonly receiver?: string;
}

interface Flight {
  readonly from: string;
  readonly to: string;
  readonly frame: Uint8Array<ArrayBuffer>;
  /** Undefined while tracing is off. */
  readonly traced: TracedFrame | undefined;
  /** How many times a node with the receiver's name had been removed when the frame was sent. */
  readonly removals: number;
  /** The send time in microseconds. */
  readonly sentAt: number;
}

/** A link with little bandwidth. */
interface Throttle {
  readonly bytesPerMs: number;
  /** The time in microseconds at which the link has carried all frames that wait for it. */
  freeAt: number;
  /** The time in microseconds at which the link was last idle, or its progress was last reported. */
  reportedAt: number;
}

/** A traced frame that is in flight. */
interface TracedFlight {
  readonly flight: Flight;
  readonly arrive: () => void;
  readonly cancel: Cancel;
}

/**
 * The time in microseconds after which an in-flight frame counts as late. It exceeds any delay on a calm
 * network.
 */
const LATE_AFTER = 100_000;

/**
 * Frames between nodes that arrive within this many microseconds travel in running time, so that heartbeats in
 * flight do not prevent a pause. A frame with work arrives before its sender counts as idle.
 */
export const PAUSABLE_FLIGHT_MAX = 200_000;

/** The number of sent frames that can be repeated. */
const KEPT_FRAMES_MAX = 512;

const HEALTHY: LinkQuality = { lossProbability: 0, delayMs: 0 };

/**
 * Carries frames between nodes, and between nodes and clients, with random latency, loss, duplication and
 * reordering.
 */
export class SimulatedNetwork {
  readonly #options: NetworkOptions;
  readonly #cut = new Set<string>();
  /** The links that have extra loss or delay, by direction. */
  readonly #degraded = new Map<string, LinkQuality>();
  readonly #throttled = new Map<string, Throttle>();
  readonly #lastArrival = new Map<string, number>();
  readonly #removals = new Map<string, number>();
  readonly #late: LateFrame[] = [];
  readonly #flights = new Set<Flight>();
  /** The traced frames in flight, by trace id. */
  readonly #inFlight = new Map<string, TracedFlight>();
  /** A frame that was in flight at one of these times is dropped if it arrives much later. */
  readonly #lossTimes: number[] = [];
  /** The last frames that were sent to nodes, oldest first. */
  readonly #kept: Flight[] = [];
  #filter: MessageFilter = { types: [] };
  #settings: NetworkSettings;
  #frames = 0;

  constructor(options: NetworkOptions) {
    this.#options = options;
    this.#settings = withDefaults(CALM_NETWORK, options.settings);
  }

  /** The frames in flight, in the order in which they were sent. */
  get frames(): Uint8Array[] {
    return Array.from(this.#flights, ({ frame }) => frame);
  }

  /** Changes the settings for frames sent from now on. */
  change(changes: Partial<NetworkSettings>): void {
    const settings = withDefaults(this.#settings, changes);
    checkOptions(NETWORK_RULE, settings);
    this.#settings = settings;
  }

  /**
   * Disconnects (false) or reconnects (true) one direction. A disconnected link also drops frames that are
   * already in flight.
   */
  link(from: string, to: string, connected: boolean): void {
    if (connected) this.#cut.delete(`${from} ${to}`);
    else this.#cut.add(`${from} ${to}`);
    this.#options.tracer()?.({ event: 'link', from, to, connected });
  }

  /** Sets the extra loss and delay of one direction, for frames sent from now on. */
  degrade(from: string, to: string, changes: Partial<LinkQuality>): void {
    const { lossProbability, delayMs } = { ...HEALTHY, ...this.#degraded.get(`${from} ${to}`), ...changes };
    if (lossProbability === 0 && delayMs === 0) this.#degraded.delete(`${from} ${to}`);
    else this.#degraded.set(`${from} ${to}`, { lossProbability, delayMs });
    this.#options.tracer()?.({ event: 'degrade', from, to, lossProbability, delayMs });
  }

  /**
   * Limits the bandwidth of one direction, or lifts the limit if `bytesPerMs` is 0. Frames that already wait keep their
   * times of arrival, like those of a connection that has been replaced.
   */
  throttle(from: string, to: string, bytesPerMs: number): void {
    const link = `${from} ${to}`;
    if (this.#throttled.delete(link)) this.#lastArrival.delete(link);
    if (bytesPerMs > 0) this.#throttled.set(link, { bytesPerMs, freeAt: 0, reportedAt: 0 });
    this.#options.tracer()?.({ event: 'throttle', from, to, bytesPerMs });
  }

  /** Delays the next matching frame. Later frames may overtake it. */
  delayNext(late: LateFrame): void {
    this.#late.push(late);
    this.#options.tracer()?.({ event: 'late', ...late, type: late.type ?? '' });
  }

  /** Drops the selected frames from now on, instead of those that an earlier call has selected. */
  dropMessages(filter: MessageFilter): void {
    this.#filter = filter;
    this.#options.tracer()?.({ event: 'filter', ...filter });
  }

  /** Sends a frame of the last `ageMsMax` again, whether or not it has arrived. Each type of message is equally likely. */
  repeatFrame(random: Random, ageMsMax: number): void {
    const since = this.#options.clock.nowMicroseconds - 1000 * ageMsMax;
    const byType = new Map<string | undefined, Flight[]>();
    for (const flight of this.#kept.filter(({ sentAt }) => sentAt >= since)) {
      const [type] = messageTypesOf(flight.frame);
      if (!byType.has(type)) byType.set(type, []);
      byType.get(type)!.push(flight);
    }
    const flights = [...byType.values()][Math.floor(random.next() * byType.size)] ?? [];
    const old = flights[Math.floor(random.next() * flights.length)];
    if (old === undefined) return;
    const { from, to } = old;
    const frame = old.frame.slice();
    const traced = this.#options.tracer() && this.#describe(from, to, frame);
    const flight: Flight = { ...old, frame, traced };
    if (traced !== undefined)
      this.#options.tracer()?.({
        event: 'repeat',
        from,
        to,
        types: traced.messages,
        sentMs: old.sentAt / 1000,
      });
    this.#trace(flight, { event: 'send' });
    this.#arriveAt(this.#drawArrival(flight, 0), flight);
  }

  /**
   * Delivers a traced in-flight frame before any other event. Returns false if the frame is not in flight.
   */
  deliverNext(id: string): boolean {
    const found = this.#takeInFlight(id);
    if (found !== undefined) this.#options.clock.soon(found.arrive);
    return found !== undefined;
  }

  /** Drops a traced in-flight frame. Returns false if the frame is not in flight. */
  lose(id: string): boolean {
    const found = this.#takeInFlight(id);
    if (found === undefined) return false;
    this.#flights.delete(found.flight);
    this.#trace(found.flight, { event: 'drop', reason: 'lost' });
    return true;
  }

  /** Drops every in-flight frame that will not arrive within 100 ms. */
  loseLate(): void {
    this.#lossTimes.push(this.#options.clock.nowMicroseconds);
  }

  /** Restores every link in both directions, and cancels pending {@link delayNext} requests. */
  mendLinks(): void {
    this.#late.length = 0;
    for (const link of [...this.#cut]) {
      const [from, to] = endsOf(link);
      this.link(from, to, true);
    }
    for (const link of [...this.#degraded.keys()]) {
      const [from, to] = endsOf(link);
      this.degrade(from, to, HEALTHY);
    }
    for (const link of [...this.#throttled.keys()]) this.throttle(...endsOf(link), 0);
  }

  /** Returns whether the link is disconnected in this direction. */
  isCut({ from, to }: Pick<Flight, 'from' | 'to'>): boolean {
    return this.#cut.has(`${from} ${to}`);
  }

  /** Trace events that describe the disconnected and degraded links, for a new trace listener. */
  get brokenLinks(): TraceEvent[] {
    const ends = (link: string) => {
      const [from, to] = endsOf(link);
      return { from, to };
    };
    return [
      ...[...this.#cut].map((link) => ({ event: 'link', ...ends(link), connected: false }) as const),
      ...[...this.#degraded].map(
        ([link, quality]) => ({ event: 'degrade', ...ends(link), ...quality }) as const,
      ),
    ];
  }

  /**
   * Resets a removed node's links and drops the frames in flight to it, because a later node with the same
   * name is a different node.
   */
  forget(node: string): void {
    this.#removals.set(node, this.#removalsOf(node) + 1);
    for (const links of [this.#cut, this.#degraded, this.#throttled, this.#lastArrival]) {
      for (const link of [...links.keys()]) if (link.split(' ').includes(node)) links.delete(link);
    }
  }

  /** Keeps each link in order across a pause of `microseconds` that starts now. */
  notePause(microseconds: number): void {
    const now = this.#options.clock.nowMicroseconds;
    for (const [link, arrival] of this.#lastArrival)
      if (arrival >= now && arrival - now <= PAUSABLE_FLIGHT_MAX)
        this.#lastArrival.set(link, arrival + microseconds);
  }

  send(from: string, to: string, frame: Uint8Array<ArrayBuffer>): void {
    const traced = this.#options.tracer() && this.#describe(from, to, frame);
    const sentAt = this.#options.clock.nowMicroseconds;
    const flight: Flight = { from, to, frame, traced, removals: this.#removalsOf(to), sentAt };
    this.#trace(flight, { event: 'send' });
    if (this.#options.keepsFrames && to !== CLIENTS) this.#keep(flight);
    if (to !== CLIENTS) this.#options.traffic?.note(from, frame);
    if (this.isCut(flight)) {
      this.#trace(flight, { event: 'drop', reason: 'cut' });
      return;
    }
    this.#occupy(flight);
    if (this.#happens(this.#settings.echoProbability)) this.#echo(flight);
    const late = this.#takeLate(flight);
    if (late !== undefined) {
      this.#trace(flight, { event: late.isCopy ? 'duplicate' : 'reorder' });
      const arrival = this.#drawArrival(flight, 0) + Math.round(1000 * late.delayMs);
      this.#arriveAt(arrival, late.isCopy ? { ...flight, frame: frame.slice() } : flight);
      if (!late.isCopy) return;
    }
    this.#carry(flight);
  }

  /** Delivers a frame, unless the link loses it. The link may also reorder or duplicate it. */
  #carry(flight: Flight): void {
    const { from, to, frame } = flight;
    const { lossProbability, clientLossProbability, reorderProbability, duplicateProbability } =
      this.#settings;
    const isClientLink = from === CLIENTS || to === CLIENTS;
    const degraded = this.#degraded.get(`${from} ${to}`);
    const isLost = this.#happens(isClientLink ? clientLossProbability : lossProbability);
    if (
      isLost ||
      this.#happens(degraded?.lossProbability ?? 0) ||
      (!isClientLink && this.#isFiltered(flight))
    ) {
      this.#trace(flight, { event: 'drop', reason: 'lost' });
      return;
    }
    if (this.#happens(reorderProbability)) {
      this.#trace(flight, { event: 'reorder' });
      this.#arriveAt(this.#drawArrival(flight, this.#settings.reorderMsMax), flight);
    } else {
      const link = `${from} ${to}`;
      const arrival = Math.max(this.#drawArrival(flight, 0), this.#lastArrival.get(link) ?? 0);
      this.#lastArrival.set(link, arrival);
      this.#arriveAt(arrival, flight);
    }
    if (this.#happens(duplicateProbability)) {
      this.#trace(flight, { event: 'duplicate' });
      const earliest = this.#options.ordersDuplicates ? (this.#lastArrival.get(`${from} ${to}`) ?? 0) : 0;
      const arrival = Math.max(earliest, this.#drawArrival(flight, this.#settings.reorderMsMax));
      // Decoded binaries are views into the frame, so each copy needs its own bytes.
      this.#arriveAt(arrival, { ...flight, frame: frame.slice() });
    }
  }

  /** Queues a frame on a link with little bandwidth. */
  #occupy(flight: Flight): void {
    const { from, to, frame, sentAt } = flight;
    const throttle = this.#throttled.get(`${from} ${to}`);
    if (throttle === undefined) return;
    if (throttle.freeAt <= sentAt) throttle.reportedAt = sentAt;
    const startAt = Math.max(throttle.freeAt, sentAt);
    throttle.freeAt = startAt + Math.ceil((1000 * frame.byteLength) / throttle.bytesPerMs);
    if (frame.byteLength >= BULKY_BYTES_MIN) this.#reportArrival(flight, throttle, startAt);
  }

  /** Lets the receiver notice the bytes of a frame that is still incomplete, as it does on a socket. */
  #reportArrival(flight: Flight, throttle: Throttle, startAt: number): void {
    const { clock, isUp, arriving } = this.#options;
    const { from, to } = flight;
    const delayMs = this.#settings.latencyMsMin + (this.#degraded.get(`${from} ${to}`)?.delayMs ?? 0);
    const interval = 1000 * ARRIVAL_REPORT_MS;
    const report = () => {
      const isCarried = this.#throttled.get(`${from} ${to}`) === throttle && !this.isCut(flight);
      if (isCarried && isUp(from) && isUp(to)) arriving?.(from, to);
    };
    for (let at = Math.max(startAt, throttle.reportedAt + interval); at < throttle.freeAt; at += interval) {
      throttle.reportedAt = at;
      clock.at(at + Math.round(1000 * delayMs), report);
    }
  }

  #echo(flight: Flight): void {
    // Favours short delays, which span a single change of leader.
    const delay = Math.round(1000 * this.#settings.echoMsMax * this.#options.random.next() ** 2);
    this.#trace(flight, { event: 'duplicate' });
    this.#arriveAt(this.#drawArrival(flight, 0) + delay, { ...flight, frame: flight.frame.slice() });
  }

  #keep(flight: Flight): void {
    this.#kept.push({ ...flight, frame: flight.frame.slice() });
    if (this.#kept.length > KEPT_FRAMES_MAX) this.#kept.shift();
  }

  #isFiltered({ to, frame }: Flight): boolean {
    const { types, receiver = to } = this.#filter;
    return types.length > 0 && receiver === to && messageTypesOf(frame).some((type) => types.includes(type));
  }

  #arriveAt(microseconds: number, flight: Flight): void {
    const { clock, isUp, deliver } = this.#options;
    const id = flight.traced?.id;
    this.#flights.add(flight);
    const arrive = () => {
      this.#flights.delete(flight);
      if (id !== undefined) this.#inFlight.delete(id);
      if (this.isCut(flight)) {
        this.#trace(flight, { event: 'drop', reason: 'cut' });
      } else if (
        this.#lossTimes.some((at) => flight.sentAt < at && clock.nowMicroseconds > at + LATE_AFTER)
      ) {
        this.#trace(flight, { event: 'drop', reason: 'lost' });
      } else if (!isUp(flight.to) || flight.removals < this.#removalsOf(flight.to)) {
        this.#trace(flight, { event: 'drop', reason: 'down' });
      } else {
        this.#trace(flight, { event: 'deliver' });
        deliver(flight.from, flight.to, flight.frame);
      }
    };
    const isPausable =
      flight.from !== CLIENTS &&
      flight.to !== CLIENTS &&
      microseconds - clock.nowMicroseconds <= PAUSABLE_FLIGHT_MAX;
    const cancel = isPausable ? clock.atRunning(microseconds, arrive) : clock.at(microseconds, arrive);
    if (id !== undefined) this.#inFlight.set(id, { flight, arrive, cancel });
  }

  #takeInFlight(id: string): TracedFlight | undefined {
    const found = this.#inFlight.get(id);
    found?.cancel();
    this.#inFlight.delete(id);
    return found;
  }

  #takeLate({ from, to, frame }: Flight): LateFrame | undefined {
    if (this.#late.length === 0) return undefined;
    const index = this.#late.findIndex(
      (late) =>
        late.from === from &&
        late.to === to &&
        (late.type === undefined || messageTypesOf(frame).includes(late.type)),
    );
    return index < 0 ? undefined : this.#late.splice(index, 1)[0];
  }

  #drawArrival({ from, to }: Flight, heldUpMsMax: number): number {
    const { clock, random } = this.#options;
    const { latencyMsMin, latencyMsMax } = this.#settings;
    const delayMs = this.#degraded.get(`${from} ${to}`)?.delayMs ?? 0;
    const freeAt = this.#throttled.get(`${from} ${to}`)?.freeAt ?? 0;
    return (
      Math.max(clock.nowMicroseconds, freeAt) +
      Math.round(1000 * delayMs) +
      drawMicroseconds(random, latencyMsMin, latencyMsMax + heldUpMsMax)
    );
  }

  #happens(probability: number): boolean {
    return probability > 0 && this.#options.random.next() < probability;
  }

  #removalsOf(node: string): number {
    return this.#removals.get(node) ?? 0;
  }

  #describe(from: string, to: string, frame: Uint8Array): TracedFrame {
    this.#frames += 1;
    const id = String(this.#frames);
    const checksum = checksumOf(frame);
    return { id, from, to, bytes: frame.byteLength, checksum, messages: messageTypesOf(frame) };
  }

  #trace(flight: Flight, event: FrameEvent): void {
    const { traced } = flight;
    if (event.event !== 'send' && event.event !== 'deliver') this.#options.faulted?.(flight, event);
    if (traced !== undefined) this.#options.tracer()?.({ ...event, ...traced });
  }
}

function endsOf(link: string): [from: string, to: string] {
  return link.split(' ') as [string, string];
}
