import { expect } from 'chai';
import { fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';

// biome-ignore lint/suspicious/noExplicitAny: the tests read results of many shapes
export type Any = any;
export type Body = (steps: Steps<Any, Any, Any>) => unknown;

export const never = (): Promise<never> => new Promise(() => {});

/** Returns code that never finishes, and first calls `onStart`. */
export function hangs(onStart: (context: Any) => unknown): (context: Any) => Promise<never> {
  return (context) => {
    onStart(context);
    return never();
  };
}

export function fails(message: string): () => never {
  return () => {
    throw new Error(message);
  };
}

/** Records the steps that run. */
export function recorder() {
  const ran: string[] = [];
  const does =
    <Result>(name: string, result?: Result) =>
    (): Result => {
      ran.push(name);
      return result as Result;
    };
  return { ran, does };
}

/** Starts a function as the actor `run/1` of a new test system. */
export async function started(body: Body, { machines, input, ...options }: Any = {}) {
  const failures: Any[] = [];
  const warnings: Any[] = [];
  // The tests create different functions from the same text.
  const texts = new Map<Body, string>();
  const logicOf = (code: Body, version?: string) => {
    if (!texts.has(code)) texts.set(code, `code ${texts.size}`);
    const run = Object.assign((steps: Steps) => code(steps), { toString: () => texts.get(code)! });
    return fromSteps(run, { version });
  };
  const letters: Any[] = [];
  const system: Any = await createTestSystem({
    machines: { run: logicOf(body), ...machines },
    onActorFailed: (_, error) => void failures.push(error),
    onDeadLetter: (_, event, reason) => void letters.push({ event, reason }),
    onWarning: (warning) => void warnings.push(warning),
    ...options,
  });
  const actor = await system.start('run', { id: '1', input });
  await system.advance(0);
  return {
    system,
    actor,
    failures,
    letters,
    warnings,
    whyStranded: async (): Promise<string> => {
      expect((await actor.describe()).isStranded, 'isStranded').to.equal(true);
      const error = await rejectionOf(actor.send({ type: 'go' }));
      expect(error.code).to.equal('SYNOD_ACTOR_UNREADABLE');
      return error.message;
    },
    value: async (): Promise<string> => (await actor.getSnapshot()).value,
    output: async (): Promise<Any> => (await actor.waitFor(({ status }: Any) => status === 'done')).output,
    deploy: async (next: Body, version?: string, exported: object = {}): Promise<void> => {
      await system.deploy({ machines: { run: logicOf(next, version), ...machines, ...exported } });
      await system.advance(0);
    },
  };
}
