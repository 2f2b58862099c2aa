import type { AnyStateMachine } from 'xstate';
import { realClock } from '../../../../actors/platform/real-time.ts';
import type { AnyProvide } from '../../logic/provide.ts';
import { ServiceUse } from '../../logic/steps/work/service-use.ts';
import { describeFailure, redact, redactorOf } from '../../logic/thrown.ts';
import { type CheckedProvided, checkProvided } from './check-provided.ts';
import { describeType } from './config.ts';
import { CloseFailedError, ProvideFailedError } from './errors.ts';
import type { UserCode } from './machines-module.ts';
import { replaceInChildren } from './provided-children.ts';
import { providedGuards } from './provided-guards.ts';

/** The time for closing if the caller has no limit of its own. */
const CLOSE_MS = 2000;

/** Machines with their provided implementations. */
export interface ProvidedCode {
  /** The code to run. It has no `provide` function, since that has been applied. */
  readonly code: UserCode;
  /**
   * Calls the functions that were registered with `onClose`, each once and in reverse order.
   * @throws CloseFailedError if any of them throws or exceeds `withinMs`, after all have been called.
   */
  close(withinMs?: number): Promise<void>;
}

/**
 * Calls a `provide` function, by default the module's own, and applies its result to copies of the machines.
 * The returned code can be passed in again with another function, whose implementations then take precedence.
 *
 * @param uncaught Resolves with the first uncaught error of the thread, which fails a call that is still pending.
 * @throws ProvideFailedError if the function throws or its result is invalid. What it opened has been closed.
 */
export async function provideCode(
  code: UserCode,
  config: unknown,
  provide: AnyProvide | undefined = code.provide,
  uncaught?: Promise<{ readonly error: unknown }>,
): Promise<ProvidedCode> {
  const closers: (() => unknown)[] = [];
  const close = (withinMs = CLOSE_MS): Promise<void> => closeAll(closers, config, withinMs);
  if (provide === undefined) return { code, close };
  try {
    const { serviceUse = new ServiceUse(code.services), redactor = redactorOf(config) } = code;
    const called = call(provide, config, serviceUse, closers);
    // The function may be waiting for a connection whose failure caused that error.
    const interrupted = uncaught?.then(({ error }) => {
      const problem = redact(describeFailure(error), config);
      throw new ProvideFailedError(`caused an uncaught error: ${problem}. Await or catch it`);
    });
    const provided = await (interrupted === undefined ? called : Promise.race([called, interrupted]));
    checkProvided(provided, code.machines, config);
    return { code: withProvided({ ...code, serviceUse, redactor }, provided), close };
  } catch (error) {
    // The failure of `provide` is the one to fix first.
    await close().catch(() => {});
    throw error;
  }
}

async function call(
  provide: AnyProvide,
  config: unknown,
  serviceUse: ServiceUse,
  closers: (() => unknown)[],
): Promise<unknown> {
  const onClose = (closer: () => unknown): void => {
    if (typeof closer !== 'function')
      throw new TypeError(`onClose expects a function, but received ${describeType(closer)}`);
    closers.push(closer);
  };
  try {
    return await provide(config as never, {
      onClose,
      get services() {
        return serviceUse.readForProvide();
      },
    });
  } catch (error) {
    const remedy =
      config === undefined && provide.length > 0
        ? 'No config was passed to it: set the config option if it needs one'
        : 'Check its config, and the services that it connects to';
    throw new ProvideFailedError(
      `threw: ${redact(describeFailure(serviceUse.explain(error, {})), config)}. ${remedy}`,
    );
  }
}

function withProvided(code: UserCode, provided: CheckedProvided): UserCode {
  const given = new Map(Object.entries(provided));
  const machines = new Map<string, AnyStateMachine>();
  const replacements = new Map<AnyStateMachine, AnyStateMachine>();
  for (const [name, machine] of code.machines) {
    // A machine without provided implementations is copied too, because the copy selects the replacements.
    const copy = machine.provide((given.get(name) ?? {}) as never);
    machines.set(name, copy);
    const guards = [...(providedGuards.get(machine) ?? []), ...Object.keys(given.get(name)?.guards ?? {})];
    if (guards.length > 0) providedGuards.set(copy, guards);
    const exported = code.exported[name] as AnyStateMachine;
    if (given.get(name) !== undefined || !replacements.has(exported)) replacements.set(exported, copy);
  }
  replaceInChildren(machines.values(), replacements);
  // Provided logic is searched last, so that the stored locations of exported logic stay the same.
  const earlier = (code.exported[PROVIDED] ?? []) as readonly CheckedProvided[];
  const exported = { ...code.exported, [PROVIDED]: [...earlier, provided] };
  return { ...code, machines, exported, provide: undefined };
}

/** The start of the stored location of unnamed logic that `provide` created. It is not a valid identifier. */
const PROVIDED = '(provided)';

/**
 * Removes and calls the functions that were passed to `onClose`, in reverse order. Each is awaited for at most
 * half of the remaining time, so one that hangs cannot keep the others from running.
 *
 * @throws CloseFailedError if any of them throws, or has not finished after `withinMs`.
 */
async function closeAll(closers: (() => unknown)[], config: unknown, withinMs: number): Promise<void> {
  const untilMs = realClock.now() + withinMs;
  const failures: string[] = [];
  const unfinished = new Map<number, Promise<unknown>>();
  while (closers.length > 0) {
    const number = closers.length;
    const closing = new Promise((resolve) => resolve(closers.pop()!()))
      .catch((error) => failures.push(redact(describeFailure(error), config)))
      .then(() => unfinished.delete(number));
    unfinished.set(number, closing);
    await waitAtMost(closing, (untilMs - realClock.now()) / 2);
  }
  if (unfinished.size > 0) await waitAtMost(Promise.all(unfinished.values()), untilMs - realClock.now());
  for (const number of unfinished.keys())
    failures.push(`the function of onClose call ${number} did not finish in time (see closeGraceMs)`);
  if (failures.length > 0) throw new CloseFailedError(failures);
}

function waitAtMost(promise: Promise<unknown>, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const cancel = realClock.after(Math.max(0, ms), resolve);
    void promise.then(() => {
      cancel();
      resolve();
    });
  });
}
