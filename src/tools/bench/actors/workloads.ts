import type { CounterMachine, Runtime } from './runtime.ts';
import { WORKFLOW_STEPS } from './workload-machines.ts';

/** Performs the next operation of a workload, and rejects if its result is wrong. */
export type Operation = () => Promise<unknown>;

/** Each function starts the actors that its workload needs. */
export const WORKLOADS = {
  ask: (runtime: Runtime): Promise<Operation> => askCounters(runtime, 'counter', 1000),
  workflow: async (runtime: Runtime): Promise<Operation> => runWorkflows(runtime),
  'ask-100kb': (runtime: Runtime): Promise<Operation> => askCounters(runtime, 'cart', 100),
  'request-100kb': (runtime: Runtime): Promise<Operation> => askCounters(runtime, 'replyingCart', 100),
  'ask-blocking': (runtime: Runtime): Promise<Operation> => askCounters(runtime, 'blocker', 1000),
} as const;

async function askCounters(runtime: Runtime, machine: CounterMachine, count: number): Promise<Operation> {
  const counters = await Promise.all(
    Array.from({ length: count }, async (_, index) => {
      const id = String(index);
      return { id, sent: 0, increment: await runtime.startCounter(machine, id) };
    }),
  );
  let next = 0;
  return async () => {
    const counter = counters[next++ % count]!;
    const ordinal = ++counter.sent;
    const counted = await counter.increment();
    // The snapshot may include events that were sent while this one was in flight.
    if (!(counted >= ordinal && counted <= counter.sent))
      throw new Error(`${machine} ${counter.id} responded to event ${ordinal} with the count ${counted}`);
  };
}

function runWorkflows(runtime: Runtime): Operation {
  let next = 0;
  return async () => {
    const input = next++;
    const output = await runtime.runWorkflow(String(input), input);
    if (output !== input + WORKFLOW_STEPS)
      throw new Error(`workflow ${input} has the output ${output} instead of ${input + WORKFLOW_STEPS}`);
  };
}
