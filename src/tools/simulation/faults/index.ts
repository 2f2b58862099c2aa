/**
 * The faults of a simulated world. Each fault has a strength between 0 (disabled) and a configurable maximum.
 * The seed determines which faults are enabled and how strong they are.
 */
import type { FaultName, Strengths } from '../../../traces/fault-names.ts';
import {
  amnesia,
  halfFlush,
  repeatedAmnesia,
  restore,
  rot,
  slowDisk,
  torn,
  volatile,
} from './disk-faults.ts';
import type { Fault } from './fault.ts';
import { bandwidth, clientCut, cut, disconnect, partition, slowWorld } from './link-faults.ts';
import { clientLoss, delay, duplication, echo, late, loss, reordering } from './message-faults.ts';
import { bomb, crash, drift, longPause, members, midTurn, pause, slowNode } from './node-faults.ts';

/** All faults, keyed by the names used in options and on the command line. */
export const FAULTS = {
  loss,
  'client-loss': clientLoss,
  delay,
  duplication,
  reordering,
  late,
  cut,
  'client-cut': clientCut,
  partition,
  crash,
  bomb,
  'mid-turn': midTurn,
  'half-flush': halfFlush,
  'slow-node': slowNode,
  'slow-disk': slowDisk,
  pause,
  drift,
  amnesia,
  torn,
  rot,
  volatile,
  members,
  echo,
  bandwidth,
  'long-pause': longPause,
  disconnect,
  'repeated-amnesia': repeatedAmnesia,
  restore,
  'slow-world': slowWorld,
} as const satisfies Readonly<Record<FaultName, Fault>>;

/** The names of all faults. */
export const FAULT_NAMES = Object.keys(FAULTS) as readonly FaultName[];

export type { FaultName, Strengths };
