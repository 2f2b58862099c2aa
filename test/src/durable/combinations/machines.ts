/* Interprets a plan as a durable function. The query of this module's URL selects the release. */

import { createMachine, forwardTo } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import {
  fromJob,
  fromSteps,
  reply,
  type StepContext,
  type Steps,
} from '../../../../src/durable/logic/index.ts';
import { ServiceHost } from '../../../../src/durable/services/service-host.ts';
import { actorSettings } from '../../../../src/durable/settings.ts';
import { connectServices } from '../../../../src/durable/testing/test-executors.ts';
import { boundedMachines } from './bounded-machines.ts';
import { type Call, FAULT, Ledger, queueOf } from './ledger.ts';
import { chartsOf } from './resident-machines.ts';
import type { Part, Plan, StepPart } from './scenarios.ts';
import { twinsOf } from './twin-machines.ts';

const query = new URL(import.meta.url).searchParams;
const [RELEASE, NODE] = [Number(query.get('release') ?? 1), query.get('node')!];
/** The ledger knows from the plan which calls are cancellable, so a caught failure must not protect any. */
const CANCELLABLE = { cancellable: true };
const UNSTORABLE = {
  get receipt(): never {
    throw new Error(FAULT);
  },
};

const SERVICES = {
  /** Unlike the code of the other steps, it ends early when it is aborted. */
  work: (ms: number, signal: AbortSignal) =>
    new Promise<void>((resolve, reject) => {
      Ledger.current.tally.add('a call of a service');
      Ledger.current.clock.after(ms, resolve);
      signal.addEventListener('abort', () => reject(signal.reason));
    }),
};

class Interpreter {
  readonly #ledger = Ledger.current;
  readonly #steps: Steps<Plan>;
  #hasFailure = false;

  constructor(steps: Steps<Plan>) {
    this.#steps = steps;
  }

  async run(): Promise<void> {
    try {
      await this.#workAndCleanUp();
    } catch (error) {
      // A retry or a restart repeats the steps that have failed, and those that were running.
      this.#ledger.attempts.hit(({ run }) => run === this.#steps.self.id);
      throw error;
    }
  }

  async #workAndCleanUp(): Promise<void> {
    const { input, self, setState, signal } = this.#steps;
    this.#ledger.noteArrival(self.id);
    try {
      for (const [index, part] of input.work.entries()) {
        if (part.kind !== 'added') setState(index);
        await this.#perform(part, `${self.id}.${index}`);
      }
      this.#ledger.returnedRuns.add(self.id);
    } finally {
      if (signal.aborted) {
        this.#ledger.facts.abandoned.add(self.id);
        await this.#performAll(input.cleanup, `${self.id}.cleanup`);
      }
    }
  }

  async #performAll(parts: readonly Part[], name: string): Promise<void> {
    for (const [index, part] of parts.entries()) await this.#perform(part, `${name}.${index}`);
  }

  async #perform(part: Part, name: string): Promise<unknown> {
    const { self, input } = this.#steps;
    const isCleanup = name.startsWith(`${self.id}.cleanup`);
    const isCancellable = !isCleanup && part.protectedFrom === undefined && input.machine !== 'deaf';
    const call = { run: self.id, name, isCancellable };
    this.#ledger.noteCall(call);
    if (this.#hasFailure) this.#ledger.reacted.add(self.id);
    try {
      return await this.#call(part, call);
    } catch (error) {
      this.#hasFailure = true;
      const { outcome, code } = Object(error);
      if (!('fallback' in part) || part.fallback === 'none' || outcome !== undefined) throw error;
      if (part.fallback === 'deployed') return this.#catchSinceDeploy(part, name, error);
      this.#ledger.reacted.add(self.id);
      await this.#steps.step(
        `${name}.fallback`,
        () => {
          const { facts, tally } = this.#ledger;
          tally.add(`a fallback for a ${part.kind}`);
          facts.settled.add(name);
          if (code === 'SYNOD_ACTOR_FAILED') facts.compensated.add(name);
        },
        CANCELLABLE,
      );
      if (part.fallback === 'rethrows') throw error;
      return undefined;
    }
  }

  async #catchSinceDeploy(part: Part, name: string, error: unknown): Promise<never> {
    const { self, input, step } = this.#steps;
    const ledger = this.#ledger;
    // Within a branch or before a cleanup, the new step would be an undeclared change of the past.
    const isLast =
      input.work.includes(part) && !ledger.lineageOf(self.id).some((run) => ledger.disturbed.has(run));
    if (RELEASE < 3 || !isLast || Object(error).code !== 'SYNOD_ACTOR_FAILED') throw error;
    ledger.tally.add('a catch that a deploy has added');
    await step(
      `${name}.fallback`,
      () => {
        ledger.reacted.add(self.id);
        ledger.lateFallbacks.add(name);
      },
      CANCELLABLE,
    );
    throw error;
  }

  async #call(part: Part, call: Call): Promise<unknown> {
    const [steps, ledger, { name }] = [this.#steps, this.#ledger, call];
    const options =
      RELEASE >= (part.protectedFrom ?? Number.POSITIVE_INFINITY) ? { cancellable: false } : CANCELLABLE;
    switch (part.kind) {
      case 'step':
        return part.deadlineMs !== undefined && limitOf(part)
          ? this.#race(part.deadlineMs, call, options, (racing) => this.#step(part, call, racing))
          : this.#step(part, call, options);
      case 'sleep':
        return steps.sleep(name, part.ms, options);
      case 'receive': {
        const { isHarmful } = await steps.receive(name, { type: 'go' });
        // Within a branch, the correction would be an undeclared change of the past.
        if (part.throws && isHarmful && RELEASE < 3 && steps.input.work.includes(part))
          throw new Error(FAULT);
        return undefined;
      }
      case 'send':
      case 'request':
        return steps[part.kind](name, steps.actorOf('sink', 'sink'), { type: 'note', name }, options);
      case 'added':
        return RELEASE > 1 && this.#insert(part.method, call);
      case 'call': {
        ledger.runs.set(name, { machine: part.plan.machine, call });
        const start = (given: object) =>
          steps.call(name, part.plan.machine, { ...given, id: name, input: part.plan });
        if (part.deadlineMs === undefined) return start(options);
        // The abort cancels the callee.
        ledger.disturbed.add(name);
        return this.#race(part.deadlineMs, call, options, start);
      }
      default: {
        const branches = part.branches.map((parts, index) => this.#performAll(parts, `${name}.${index}`));
        if (part.kind === 'allSettled') await Promise.allSettled(branches);
        return Promise.all(branches);
      }
    }
  }

  async #step(part: StepPart, call: Call, options: object): Promise<void> {
    const retries = {
      attemptsMax: part.attemptsMax,
      backOffMs: part.isLimited ? () => 60 : 60,
      // No scenario reaches this bound, but the attempts wait until their starts are stored.
      interruptionsMax: part.ms === 40 ? 1000 : undefined,
    };
    const code = (context: StepContext) => this.#attempt(part, call, context);
    try {
      // A skip resolves the step with undefined, and may still be rolled back.
      if (await this.#steps.step(call.name, code, { ...options, ...limitOf(part), ...retries }))
        this.#ledger.facts.settled.add(call.name);
    } catch (error) {
      this.#ledger.check(
        Object(error).code !== 'SYNOD_BAD_OPTION',
        'a mistake in queues reaches no job',
        call.name,
      );
      this.#ledger.noteOutcome(call.name, Object(error).outcome);
      throw error;
    }
  }

  async #race(
    deadlineMs: number,
    call: Call,
    given: object,
    start: (options: object) => Promise<unknown>,
  ): Promise<void> {
    const { name } = call;
    const loser = new AbortController();
    const options = { ...given, signal: loser.signal };
    const isLate = await Promise.race([
      start(options).then(() => false),
      this.#steps.sleep(`${name}.deadline`, deadlineMs, options).then(() => true),
    ]).finally(() => loser.abort());
    if (isLate && this.#ledger.runs.has(name)) this.#ledger.skipped.add(call.run);
    if (this.#hasFailure) this.#ledger.reacted.add(call.run);
    await this.#steps.step(
      `${name}.raced`,
      () => {
        const { tally, facts } = this.#ledger;
        if (!isLate) tally.add('a result before its deadline');
        else if (this.#ledger.runs.has(name)) tally.add('a deadline before a callee');
        else if (!facts.keys.has(name)) tally.add('a deadline before a permit');
      },
      CANCELLABLE,
    );
    this.#ledger.facts.settled.add(name);
  }

  #insert(method: 'step' | 'sleep' | 'receive', call: Call): Promise<unknown> {
    const [{ step, sleep, receive }, { name }, added] = [this.#steps, call, true];
    if (method === 'sleep') return sleep(name, 100, { added });
    // No such event ever arrives.
    if (method === 'receive')
      return receive(name, { type: 'consent', added, timeoutMs: RELEASE > 2 ? 100 : undefined });
    // A cancelled run needs its result in order to reach its stored steps.
    const needed = { ...call, isCancellable: false };
    return step(name, (context) => this.#ledger.attempt(needed, context, NODE, async () => {}), {
      added,
      ...CANCELLABLE,
    });
  }

  async #attempt(part: StepPart, call: Call, context: StepContext): Promise<unknown> {
    const { ms, fault, usesService, attemptsMax } = part;
    const { clock, facts, isBroken, tally } = this.#ledger;
    const { outside } = this.#steps.services as { outside: typeof SERVICES };
    const work = async () => (usesService ? outside.work(ms, context.signal) : pause(clock, ms));
    await runAttempt(call, context, part.isLimited ? 'inline' : part.key, work);
    if (isBroken && fault === 'throws') {
      if (attemptsMax > 1 && context.attempt === attemptsMax) tally.add('the last attempt');
      throw new Error(FAULT);
    }
    facts.returned.add(call.name);
    if (!isBroken || fault !== 'unstorable') return true;
    this.#ledger.unstorableRuns.add(call.run);
    return UNSTORABLE;
  }
}

function limitOf({ isLimited, key }: StepPart): object | undefined {
  if (isLimited) return { limitName: 'shared', concurrencyMax: 1 };
  return key === undefined ? undefined : { queue: 'work', key };
}

function runAttempt(
  call: Call,
  context: StepContext,
  key: number | 'inline' | undefined,
  work: () => Promise<void>,
): Promise<void> {
  const ledger = Ledger.current;
  return ledger.attempt(call, context, NODE, () =>
    key === undefined
      ? work()
      : ledger.holdPermit({ name: call.name, key, node: NODE }, context.signal, work),
  );
}

/** A simulated executor has no channel to a calling thread, so it reaches the services as that of a test system does. */
export function provide() {
  const settings = { ...actorSettings({}), isDurable: true };
  const host = ServiceHost.of({ ...settings, services: { outside: SERVICES } })!;
  return { job: { services: connectServices(host, { codecs: undefined }, settings).caller!.services } };
}

const QUEUES = {
  work: queueOf(query.get('isTotalLower') === 'true'),
  twins: {},
  loans: { concurrencyMax: 1 },
  line: { total: { concurrencyMax: 1 } },
};

/** With the mistake, one queue is invalid and the other is missing. */
export const queues = query.get('isMisdeclared') === 'true' ? { work: { concurrencyMax: '1' } } : QUEUES;

export const { plainLeft, plainRight, keyedLeft, keyedRight } = twinsOf(RELEASE);
export { alarm, booking, campaign, echo, entry, letter, mail, occurrence, offer } from './job-machines.ts';

export { throttled } from './resident-machines.ts';

export const { remembering, inconsistent } = chartsOf(RELEASE);
export const { transfer, errand, payout } = boundedMachines(NODE);

/** Release 2 has a `key` that throws for the input of release 1. */
export const loan = fromJob<number, { tenant?: string }>(
  async (job) => {
    const ledger = Ledger.current;
    const { id } = job.self;
    const start = ledger.loanStarts.push({ id, node: NODE }) - 1;
    await ledger.attempt({ run: id, name: id, isCancellable: true }, job, NODE, () =>
      pause(ledger.clock, 20),
    );
    return start;
  },
  { queue: 'loans', key: ({ input }) => (RELEASE === 1 ? 'key' : input.tenant!.trim()) },
);

/** Fills the queue. Its id ends with its key. */
export const filler = fromSteps(({ self, step }: Steps) => {
  const key = Number(self.id.at(-1));
  const call = { run: self.id, name: self.id, isCancellable: false };
  const work = () => pause(Ledger.current.clock, 150);
  Ledger.current.noteCall(call);
  return step('work', (context) => runAttempt(call, context, key, work), { queue: 'work', key }).catch(() =>
    Ledger.current.check(false, 'a mistake in queues reaches no job', self.id),
  );
});

export const job = fromSteps(
  Object.assign((steps: Steps<Plan>) => new Interpreter(steps).run(), {
    toString: () => `release ${RELEASE}`,
  }),
);

const invoking = (forwarded: readonly string[]) =>
  createMachine({
    context: ({ input }) => ({ plan: input as Plan }),
    initial: 'working',
    states: {
      working: {
        invoke: {
          id: 'job',
          src: job,
          input: ({ context }) => context.plan,
          onDone: 'ended',
          onError: { guard: ({ event }) => Object(event.error).code === 'SYNOD_CANCELLED', target: 'ended' },
        },
        on: Object.fromEntries(forwarded.map((type) => [type, { actions: forwardTo('job') }])) as never,
      },
      ended: { type: 'final' },
    },
  });

export const forwarding = invoking(['go', 'synod.cancel']);
export const deaf = invoking(['go']);

export const sink = createMachine({
  on: {
    note: { actions: [({ event }) => Ledger.current.noteArrival(event.name), ({ event }) => reply(event)] },
  },
});
