import { milliseconds, number, optionsOf } from '../../support/options.ts';

/**
 * The behaviour of the simulated network. Probabilities apply to each frame, and range from 0 (never) to 1
 * (always).
 */
export interface NetworkSettings {
  /** The minimum latency of a frame in ms. */
  readonly latencyMsMin: number;
  /** The maximum latency of a frame that is not reordered, in ms. Latencies are uniformly distributed. */
  readonly latencyMsMax: number;
  /** The probability that a frame between nodes is lost. */
  readonly lossProbability: number;
  /** The probability that a frame between clients and a node is lost, in either direction. */
  readonly clientLossProbability: number;
  /**
   * The probability that a frame arrives twice. The duplicate has its own latency and may arrive out of
   * order.
   */
  readonly duplicateProbability: number;
  /**
   * The probability that a frame is delayed so that later frames overtake it. All other frames on a link stay
   * in order.
   */
  readonly reorderProbability: number;
  /** The maximum extra delay of a reordered frame in ms. */
  readonly reorderMsMax: number;
  /** The probability that a frame arrives again much later, even if its first copy is lost. */
  readonly echoProbability: number;
  /** The maximum delay of such a late copy in ms. */
  readonly echoMsMax: number;
}

/** A fault-free network: every frame arrives once, in order and quickly. */
export const CALM_NETWORK: NetworkSettings = {
  latencyMsMin: 0.1,
  latencyMsMax: 0.5,
  lossProbability: 0,
  clientLossProbability: 0,
  duplicateProbability: 0,
  reorderProbability: 0,
  reorderMsMax: 50,
  echoProbability: 0,
  echoMsMax: 2000,
};

/** The behaviour of a simulated disk. */
export interface DiskSettings {
  /** The minimum flush time in ms. */
  readonly flushMsMin: number;
  /** The maximum flush time in ms. */
  readonly flushMsMax: number;
  /**
   * The probability that the oldest unflushed transaction survives a crash although it was never
   * acknowledged. The draw repeats for each following transaction until one is lost. With 0, exactly the
   * flushed transactions survive.
   */
  readonly keptUnflushedProbability: number;
}

/** The speed of a simulated node. */
export interface Pace {
  /**
   * The maximum delay before a turn starts, in ms, drawn uniformly. Frames that arrive in the meantime join
   * that turn.
   */
  readonly turnMsMax: number;
  /** The maximum flush time in ms. The minimum is the same for all nodes. */
  readonly flushMsMax: number;
  /** The time for which each unit of work blocks the node and its workers. See `Clock.noteWork`. Defaults to 0. */
  readonly workMs?: number;
}

/** A fast disk that loses all unflushed transactions in a crash. */
export const CALM_DISK: DiskSettings = { flushMsMin: 0.3, flushMsMax: 1, keptUnflushedProbability: 0 };

const probability = number(0, 1);

/** Validates network settings. */
export const NETWORK_RULE = optionsOf<NetworkSettings>(
  {
    latencyMsMin: milliseconds(0),
    latencyMsMax: milliseconds(0),
    lossProbability: probability,
    clientLossProbability: probability,
    duplicateProbability: probability,
    reorderProbability: probability,
    reorderMsMax: milliseconds(0),
    echoProbability: probability,
    echoMsMax: milliseconds(0),
  },
  { defaults: CALM_NETWORK, orders: [{ less: 'latencyMsMin', than: 'latencyMsMax', mayBeEqual: true }] },
);

/** Validates disk settings. */
export const DISK_RULE = optionsOf<DiskSettings>(
  { flushMsMin: milliseconds(0), flushMsMax: milliseconds(0), keptUnflushedProbability: probability },
  { defaults: CALM_DISK, orders: [{ less: 'flushMsMin', than: 'flushMsMax', mayBeEqual: true }] },
);
