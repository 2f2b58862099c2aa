import { promiseJobs } from '../../../../actors/platform/real-time.ts';
import { timeOf } from '../retry/plain-host.ts';
import type { StepsHost } from './host.ts';

function ignore(): void {}

/** Runs functions under XState's own `createActor`, which stores nothing. */
export const PLAIN_HOST: StepsHost = {
  retry: undefined,
  timeMs: timeOf,
  copy: (value) => value,
  // A `nextTick` callback follows the promise jobs only if one of them has scheduled it.
  afterJobs: (run) => void Promise.resolve().then(promiseJobs).then(run),
  nameOf: () => '',
  deadLetter: ignore,
  refuse: () => false,
  noteChange: ignore,
};
