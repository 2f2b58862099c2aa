import { jobsAndTicks } from '../../../../actors/platform/real-time.ts';
import { timeOf } from '../retry/plain-host.ts';
import type { StepsHost } from './host.ts';

function ignore(): void {}

/** Runs functions under XState's own `createActor`, which stores nothing. */
export const PLAIN_HOST: StepsHost = {
  key: undefined,
  services: undefined,
  retry: undefined,
  hasNamedKeys: false,
  floor: 0,
  repeatedFloor: undefined,
  generation: 0,
  rolledBackGeneration: undefined,
  countReceive: () => undefined,
  noteSkipped() {},
  space: { spareBytes: Number.POSITIVE_INFINITY },
  // The default of `mailboxMax`.
  eventsMax: 10_000,
  isAcknowledged: false,
  isAwaited: false,
  isCancelQueued: false,
  hasCancelled: false,
  unsavedMacrosteps: undefined,
  timeMs: timeOf,
  copy: (value) => value,
  copyThrown: (thrown) => thrown,
  failForResult: ignore,
  sizeOf: () => 0,
  storeBeforeAttempts: ignore,
  afterJobs: (run) => void jobsAndTicks().then(run),
  nameOf: () => '',
  deadLetter: ignore,
  failMacrostep: ignore,
  keyAddressOf: () => undefined,
  keepKey: ignore,
  freeKey: ignore,
  beginAdapting: () => true,
  refuse: () => false,
  noteChange: ignore,
  noteHeld: ignore,
  warnOnce: ignore,
  noteDriver: ignore,
};
