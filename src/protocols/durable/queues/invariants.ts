import type { ActorInvariant } from '../invariants/invariant.ts';
import { DECLARED, type Job, type Jobs, LIMITS } from './jobs.ts';

/** Wall clocks have a resolution of one millisecond. */
const RESOLUTION_MS = 1;

const jobsFinish: ActorInvariant<Jobs> = {
  name: 'Queued jobs run',
  *violations({ jobs }) {
    for (const { id, runs } of jobs) if (runs.length === 0) yield `${id} is still waiting for a permit`;
  },
};

type Run = Job['runs'][number];

/** A job that has run twice has lost a permit in a crash, which its first run does not notice. */
function singleRunsOf(jobs: readonly Job[]): Run[] {
  return jobs.flatMap(({ runs }) => (runs.length === 1 ? runs : []));
}

function* excessesOf(who: string, runs: readonly Run[], concurrencyMax: number): Iterable<string> {
  for (const { startMs: atMs } of runs)
    if (runs.filter(({ startMs, endMs }) => startMs <= atMs && atMs < endMs).length > concurrencyMax)
      yield `${who} had more than ${concurrencyMax} running jobs at ${atMs} ms`;
}

const limitsHold: ActorInvariant<Jobs> = {
  name: 'Limits hold for each key and in all',
  *violations({ jobs }) {
    for (const queue of ['limited', 'spread'])
      for (const tenant of [undefined, ...new Set(jobs.map(({ tenant }) => tenant))]) {
        const { concurrencyMax, rate } = tenant === undefined ? LIMITS.limited.total : LIMITS.limited;
        const own = jobs.filter((job) => job.queue === queue && (tenant ?? job.tenant) === job.tenant);
        const who = `${tenant === undefined ? 'all tenants' : `tenant ${tenant}`} of the queue '${queue}'`;
        yield* excessesOf(who, singleRunsOf(own), concurrencyMax);
        const starts = own.flatMap(({ runs }) => runs.map(({ startMs }) => startMs)).sort((a, b) => a - b);
        for (const [index, lastMs] of starts.slice(rate.count).entries())
          if (lastMs - starts[index]! + RESOLUTION_MS < rate.perMs)
            yield `${who} started ${rate.count + 1} jobs from ${starts[index]} ms to ${lastMs} ms`;
      }
  },
};

const processesAreLimited: ActorInvariant<Jobs> = {
  name: 'Limits hold for each process',
  *violations({ jobs }) {
    const runs = singleRunsOf(jobs.filter(({ queue }) => queue === 'spread'));
    for (const process of new Set(runs.map((run) => run.process))) {
      const own = runs.filter((run) => run.process === process);
      yield* excessesOf(`process '${process}'`, own, DECLARED.spread.perProcess.concurrencyMax);
    }
  },
};

const pausesHold: ActorInvariant<Jobs> = {
  name: 'A paused queue starts no job',
  *violations({ jobs, resumedMs }) {
    for (const { id, queue, runs } of jobs)
      if (queue === 'paused' && runs.some(({ startMs }) => startMs < resumedMs))
        yield `${id} has run during the pause`;
  },
};

/** Yields each job that was served, with each that was still waiting then. */
function* pairsOf({ served }: Jobs): Iterable<readonly [first: Job, later: Job]> {
  for (const [index, first] of served.entries())
    for (const later of served.slice(index + 1)) if (later.queue === first.queue) yield [first, later];
}

const prioritiesComeFirst: ActorInvariant<Jobs> = {
  name: 'Jobs start by priority, and each key keeps its order',
  *violations(observed) {
    for (const [first, later] of pairsOf(observed)) {
      const isOlder =
        first.tenant === later.tenant && observed.jobs.indexOf(later) < observed.jobs.indexOf(first);
      if (later.priority < first.priority || (later.priority === first.priority && isOlder))
        yield `${first.id} has overtaken ${later.id}`;
    }
  },
};

const serialKeysKeepOrder: ActorInvariant<Jobs> = {
  name: 'A limit of 1 runs jobs in the order of their calls',
  *violations({ jobs }) {
    const startMsOf = ({ runs }: Job): number => runs[0]?.startMs ?? Number.POSITIVE_INFINITY;
    const lastOfTenant = new Map<string, Job>();
    for (const job of jobs.filter(({ queue }) => queue === 'serial')) {
      const earlier = lastOfTenant.get(job.tenant);
      if (earlier !== undefined && startMsOf(job) < startMsOf(earlier))
        yield `${job.id} has overtaken ${earlier.id}`;
      lastOfTenant.set(job.tenant, job);
    }
  },
};

const keysTakeTurns: ActorInvariant<Jobs> = {
  name: 'Keys take turns',
  *violations({ served }) {
    for (const [index, { queue, tenant, priority }] of served.entries()) {
      const later = served
        .slice(index + 1)
        .filter((job) => job.queue === queue && job.priority === priority)
        .map((job) => job.tenant);
      const next = later.indexOf(tenant);
      const skipped = next < 0 ? undefined : later.find((other) => later.indexOf(other) > next);
      if (skipped !== undefined) yield `tenant ${tenant} had two turns while tenant ${skipped} was waiting`;
    }
  },
};

/** The guarantees of queues and inline limits. */
export const QUEUE_INVARIANTS: readonly ActorInvariant<Jobs>[] = [
  limitsHold,
  processesAreLimited,
  pausesHold,
  prioritiesComeFirst,
  serialKeysKeepOrder,
  keysTakeTurns,
  jobsFinish,
];
