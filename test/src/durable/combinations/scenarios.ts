/* Generates trees of functions and statecharts, and everything that can happen to them. Add each new feature of actors here. */
import fc from '../../../fast-check.ts';

/** `forwarding` and `deaf` are statecharts that invoke the function. The latter has no transition for a cancellation. */
export type Machine = 'job' | 'forwarding' | 'deaf';

export interface Plan {
  readonly machine: Machine;
  readonly work: readonly Part[];
  /** Runs after a cancellation. */
  readonly cleanup: readonly Part[];
}

export interface StepPart {
  readonly kind: 'step';
  readonly ms: number;
  /** What the code does until the faults are repaired. */
  readonly fault: 'none' | 'throws' | 'unstorable';
  readonly attemptsMax: number;
  readonly isLimited: boolean;
  /** Its key in the declared queue. An inline limit takes precedence. */
  readonly key: number | undefined;
  readonly fallback: Fallback;
  /** Whether a service does the work. */
  readonly usesService: boolean;
  /** The time of a sleep that races the step, if the step has a limit. */
  readonly deadlineMs: number | undefined;
}

/** Whether another step follows a failure, and what the function does afterwards. Release 3 adds a `deployed` one. */
type Fallback = 'none' | 'continues' | 'rethrows' | 'deployed';

export type Part = {
  /** The first release in which the call has `cancellable: false`. */
  readonly protectedFrom?: number | undefined;
} & (
  | StepPart
  | { readonly kind: 'sleep'; readonly ms: number }
  | { readonly kind: 'receive'; readonly throws: boolean }
  | { readonly kind: 'send' | 'request' }
  /** Release 2 inserts this call. */
  | { readonly kind: 'added'; readonly method: 'step' | 'sleep' | 'receive' }
  | {
      readonly kind: 'call';
      readonly plan: Plan;
      readonly fallback: Fallback;
      readonly deadlineMs?: number | undefined;
    }
  | { readonly kind: 'all' | 'allSettled'; readonly branches: readonly (readonly Part[])[] }
);

/** Single actions, and sequences that chance alone would rarely produce. */
const SEQUENCES = [
  ['cancel'],
  ['send a cancellation'],
  ['cancel all'],
  ['retry'],
  ['retry all'],
  ['skip'],
  ['pause'],
  ['resume'],
  ['pause and cancel'],
  ['go'],
  ['delete'],
  ['repair'],
  ['break'],
  ['crash'],
  ['crash an executor'],
  ['move'],
  ['roll out'],
  ['stall'],
  ['move', 'move back'],
  ['move', 'cancel'],
  ['move', 'cut off'],
  ['move', 'move back', 'crash'],
  ['deploy'],
  ['crash', 'settle', 'crash'],
  ['await the output'],
  ['await the output', 'move'],
  ['settle'],
  ['back up'],
  ['restore'],
  ['pause', 'go', 'cancel', 'resume'],
  ['pause', 'settle', 'cancel', 'crash', 'resume'],
  ['settle', 'cancel'],
  ['deploy', 'cancel'],
  ['cancel', 'deploy'],
  ['settle', 'repair', 'retry'],
  ['back up', 'go', 'restore'],
  ['pause the queue'],
  ['resume the queue'],
  ['enqueue'],
  ['enqueue', 'move'],
  ['enqueue', 'roll out'],
  ['enqueue', 'pause the queue', 'crash'],
  ['pause the queue', 'back up', 'resume the queue', 'restore', 'enqueue'],
  ['subscribe'],
  ['subscribe', 'deploy'],
  ['wait for the end', 'go'],
  ['wait for the end', 'subscribe', 'send a cancellation'],
  ['cancel', 'await the output', 'crash'],
  ['cancel', 'wait for the end', 'subscribe', 'crash'],
  ['cancel', 'await the output', 'deploy'],
  ['pause and cancel', 'resume'],
  ['cancel all', 'crash an executor'],
  ['settle', 'skip'],
  ['settle', 'repair', 'retry all', 'break'],
  ['settle', 'repair', 'retry', 'settle', 'crash', 'retry all'],
  ['settle', 'delete', 'retry all'],
  ['enqueue', 'stall'],
  ['cut off', 'send a cancellation'],
  ['crash an executor', 'skip'],
  ['stall', 'pause and cancel'],
  ['cancel all', 'cut off'],
  ['enqueue', 'move', 'move back'],
  ['pause the queue', 'enqueue', 'roll out', 'resume the queue'],
  ['repair', 'skip', 'end a run'],
  ['end a run', 'enqueue'],
  ['enqueue', 'end a run', 'go'],
  ['subscribe', 'roll out'],
  ['repair', 'retry a callee', 'settle', 'retry all', 'break'],
  ['repair', 'retry a callee', 'crash', 'settle', 'retry all'],
  ['repair', 'retry a callee', 'back up', 'restore', 'settle'],
  ['retry all', 'stall'],
  ['send a cancellation', 'delete'],
  ['pause the queue', 'delete', 'resume the queue'],
  ['enqueue', 'misdeclare the queues', 'send a cancellation', 'correct the queues'],
  ['misdeclare the queues', 'enqueue', 'go', 'retry all', 'correct the queues'],
  ['repair', 'retry a callee', 'settle', 'cancel all'],
  ['settle', 'repair', 'retry a callee', 'settle'],
  ['repair', 'retry a callee', 'roll out', 'settle'],
] as const;

export type Action = (typeof SEQUENCES)[number][number];

export const ACTIONS: readonly Action[] = [...new Set(SEQUENCES.flat())];

const rarely = fc.integer({ min: 0, max: 3 }).map((number) => number === 3);
const ms = fc.constantFrom(0, 5, 40, 200);
const protectedFrom = fc.constantFrom(...Array<undefined>(7).fill(undefined), 1, 2);
const kind = fc.constantFrom;

const machine = kind('job', 'job', 'job', 'job', 'forwarding', 'deaf');
const fallback = kind(
  'deployed',
  'deployed',
  'deployed',
  'deployed',
  'none',
  'continues',
  'continues',
  'rethrows',
);
const step = fc.record({
  kind: kind('step'),
  ms,
  fault: kind('none', 'none', 'none', 'throws', 'throws', 'unstorable'),
  attemptsMax: kind(1, 2),
  isLimited: rarely,
  key: kind(undefined, undefined, undefined, 0, 1),
  fallback: kind('none', 'none', 'none', 'continues'),
  usesService: rarely,
  deadlineMs: kind(undefined, undefined, 20, 20, 250),
  protectedFrom,
});

function partsOf(depth: number, maxLength: number): fc.Arbitrary<Part[]> {
  const leaves = [
    { weight: 5, arbitrary: step },
    { weight: 2, arbitrary: fc.record({ kind: kind('receive'), throws: rarely }) },
    fc.record({ kind: kind('sleep'), ms, protectedFrom }),
    fc.record({ kind: kind('send', 'request'), protectedFrom }),
    fc.record({ kind: kind('added'), method: kind('step', 'sleep', 'receive') }),
  ];
  const trees = (): fc.WeightedArbitrary<Part>[] => [
    {
      weight: 4,
      arbitrary: fc.record({
        kind: kind('call'),
        plan: planOf(depth - 1),
        fallback,
        deadlineMs: kind(undefined, undefined, undefined, undefined, 20, 250),
        protectedFrom,
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        kind: kind('all', 'allSettled'),
        branches: fc.array(partsOf(depth - 1, 2), { minLength: 2, maxLength: 3 }),
      }),
    },
  ];
  return fc.array(fc.oneof(...leaves, ...(depth > 0 ? trees() : [])), { minLength: 1, maxLength });
}

function planOf(depth: number): fc.Arbitrary<Plan> {
  return fc.record({
    machine,
    work: partsOf(depth, 3),
    cleanup: fc.oneof(fc.constant([]), partsOf(Math.min(depth, 1), 1)),
  });
}

/** The runs that the operator starts if an action would otherwise have no target. */
const spare = fc.record({ machine, fallback, step }).map(({ machine, fallback, step }) => {
  const planFor = (part: Part): Plan => ({ machine, work: [part], cleanup: [] });
  const callee = planFor({ ...step, fault: 'throws', fallback: 'none' });
  const long: Part = { ...step, fault: 'none', ms: 200 };
  return {
    failing: planFor({ kind: 'call', plan: callee, fallback }),
    waiting: planFor({ kind: 'all', branches: [[long], [{ kind: 'receive', throws: false }]] }),
  };
});

/** What may happen to waiting jobs without changing their order. */
const disruption = kind<readonly Action[]>(
  ['crash'],
  ['crash an executor'],
  ['move'],
  ['move', 'move back'],
  ['roll out'],
  ['deploy'],
  ['back up', 'restore'],
  ['misdeclare the queues', 'correct the queues'],
);

const jobScript = fc.record({
  kind: kind('backlog', 'one key', 'many keys', 'deadline'),
  whileWaiting: disruption,
  whileServed: disruption,
  isHasty: fc.boolean(),
});

export type JobScript = typeof jobScript extends fc.Arbitrary<infer Value> ? Value : never;

const boundScript = fc.record({
  kind: kind('awaited', 'killer', 'disrupted', 'disrupted', 'disrupted'),
  /** Hits the attempts while their starts are being stored, or afterwards. */
  afterMs: kind(0, 4, 12, 1300, 1300, 1300),
  actions: fc.oneof(
    disruption,
    kind<readonly Action[]>(['deploy'], ['stall'], ['cut off'], ['back up', 'restore']),
  ),
  isPaused: rarely,
});

export type BoundScript = typeof boundScript extends fc.Arbitrary<infer Value> ? Value : never;

const loanScript = fc.record({
  /** Covers the first loans, from their permits to their results. */
  afterMs: fc.nat(120),
  /** Node 1 borrows. Either may be the owner or the coordinator. */
  node: kind('0', '1'),
  actions: fc.oneof(
    disruption,
    kind<readonly Action[]>(['crash'], ['stall'], ['cut off'], ['move'], ['end a run']),
  ),
});

export type LoanScript = typeof loanScript extends fc.Arbitrary<infer Value> ? Value : never;

const scheduleScript = fc.record({
  /** From an occurrence to the actions. */
  afterMs: fc.integer({ min: -10, max: 40 }),
  actions: fc.oneof(disruption, kind<readonly Action[]>(['crash'], ['stall'], ['cut off'], ['deploy'])),
});

export type ScheduleScript = typeof scheduleScript extends fc.Arbitrary<infer Value> ? Value : never;

export const scenarios = fc.record({
  plans: fc.array(planOf(2), { minLength: 1, maxLength: 3 }),
  /** A blind operator chooses a target without looking at its state, and so does not wait for a recovery either. */
  script: fc.array(
    fc.record({
      afterMs: ms,
      actions: kind(...SEQUENCES),
      target: fc.nat(11),
      isBlind: fc.nat(5).map((number) => number === 5),
      spare,
    }),
    {
      maxLength: 14,
      size: 'max',
    },
  ),
  idleMs: kind(10_000, 10),
  restartsMax: kind(0, 0, 1),
  doneMs: kind(undefined, undefined, 0, 100),
  /** Whether the total of the queue is lower than its limit for each process. */
  isTotalLower: rarely,
  jobs: jobScript,
  bounds: boundScript,
  loans: loanScript,
  schedules: scheduleScript,
});

export type Scenario = typeof scenarios extends fc.Arbitrary<infer Value> ? Value : never;
