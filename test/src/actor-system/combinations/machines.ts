/* Interprets a plan as a durable function. The query of this module's URL selects the release. */
import { createMachine, forwardTo } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import { fromSteps, reply, type StepContext, type Steps } from '../../../../machines/actor-system/index.ts';
import { type Call, FAULT, Ledger, QUEUE } from './ledger.ts';
import type { Part, Plan, StepPart } from './scenarios.ts';

const query = new URL(import.meta.url).searchParams;
const [RELEASE, NODE] = [Number(query.get('release') ?? 1), query.get('node')!];
const UNSTORABLE = {
  get receipt(): never {
    throw new Error(FAULT);
  },
};

class Interpreter {
  readonly #ledger = Ledger.current;
  readonly #steps: Steps<Plan>;
  #hasFailure = false;

  constructor(steps: Steps<Plan>) {
    this.#steps = steps;
  }

  async run(): Promise<void> {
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
      const { outcome } = Object(error);
      if (part.kind === 'step') this.#ledger.noteOutcome(name, outcome);
      if (part.kind !== 'step' || !part.hasFallback || outcome !== undefined) throw error;
      this.#ledger.reacted.add(self.id);
      return this.#steps.step(`${name}.fallback`, () => void this.#ledger.facts.settled.add(name));
    }
  }

  async #call(part: Part, call: Call): Promise<unknown> {
    const [steps, ledger, { name }] = [this.#steps, this.#ledger, call];
    const options = RELEASE >= (part.protectedFrom ?? Number.POSITIVE_INFINITY) ? { cancellable: false } : {};
    switch (part.kind) {
      case 'step': {
        const limit = part.isLimited
          ? { limitName: 'shared', concurrencyMax: 1 }
          : part.key !== undefined && { queue: 'work', key: part.key };
        const retries = { attemptsMax: part.attemptsMax, backOffMs: part.isLimited ? () => 60 : 60 };
        const code = (context: StepContext) => this.#attempt(part, call, context);
        // A skip resolves the step with undefined, and may still be rolled back.
        return (
          (await steps.step(name, code, { ...options, ...limit, ...retries })) &&
          ledger.facts.settled.add(name)
        );
      }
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
      case 'call':
        ledger.runs.set(name, { machine: part.plan.machine, call });
        return steps.call(name, part.plan.machine, { ...options, id: name, input: part.plan });
      default: {
        const branches = part.branches.map((parts, index) => this.#performAll(parts, `${name}.${index}`));
        if (part.kind === 'allSettled') await Promise.allSettled(branches);
        return Promise.all(branches);
      }
    }
  }

  #insert(method: 'step' | 'sleep' | 'receive', call: Call): Promise<unknown> {
    const [{ step, sleep, receive }, { name }, added] = [this.#steps, call, true];
    if (method === 'sleep') return sleep(name, 100, { added });
    // No such event ever arrives.
    if (method === 'receive')
      return receive(name, { type: 'consent', added, timeoutMs: RELEASE > 2 ? 100 : undefined });
    // A cancelled run needs its result in order to reach its stored steps.
    const needed = { ...call, isCancellable: false };
    return step(name, (context) => this.#ledger.noteAttempt(needed, context, NODE), { added });
  }

  async #attempt(
    { ms, fault, key, isLimited }: StepPart,
    call: Call,
    context: StepContext,
  ): Promise<unknown> {
    const { clock, facts, isBroken } = this.#ledger;
    this.#ledger.noteAttempt(call, context, NODE);
    await (key === undefined || isLimited
      ? pause(clock, ms)
      : this.#ledger.holdPermit({ key, node: NODE }, ms, context.signal));
    if (isBroken && fault === 'throws') throw new Error(FAULT);
    facts.returned.add(call.name);
    return isBroken && fault === 'unstorable' ? UNSTORABLE : true;
  }
}

export const strictDeploys = true;

export const queues = { work: QUEUE };

/** Fills the queue. Its id ends with its key. */
export const filler = fromSteps(({ self, step }: Steps) => {
  const key = Number(self.id.at(-1));
  return step('work', ({ signal }) => Ledger.current.holdPermit({ key, node: NODE }, 150, signal), {
    queue: 'work',
    key,
  });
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
