// The tasks of the thread on which `synod actors check` runs the user's code.

import { Console } from 'node:console';
import { flushOutput } from '../../../actors/platform/flush-output.ts';
import { nextTurn } from '../../../actors/platform/real-time.ts';
import { messageOf, type PackedError, packError } from '../../../actors/platform/thread-errors.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import { serviceProxy } from '../../durable/executor/caller/service-proxy.ts';
import { type UserCode, userCodeOf } from '../../durable/executor/module/machines-module.ts';
import { type ProvidedCode, provideCode } from '../../durable/executor/module/provide-code.ts';
import { UnhandledRejectionError } from '../../durable/logic/errors.ts';
import { scope } from '../../durable/logic/scope.ts';
import { BadServiceCallError } from '../../durable/logic/services.ts';
import { functionOf } from '../../durable/logic/steps/definition.ts';
import type { MachineApplication } from '../../durable/programs/from-machine.ts';
import { ACTORS } from '../../durable/programs/replicated.ts';
import {
  ActorChecker,
  type CheckedActor,
  type PreviousCode,
  type Verdict,
} from '../../durable/stored/actor-checker.ts';
import { messageWithCode } from '../output/service-log.ts';
import { writeError } from '../output/streams.ts';

export interface OpenTask {
  readonly url: string;
  readonly config: unknown;
  readonly provides: boolean;
  readonly nowMs: number;
}

export interface Opened {
  readonly applications: readonly string[];
  readonly previous: readonly PreviousCode[];
}

const NEEDS_SERVICES =
  'undecided: its function uses `services` outside a step, and --no-provide supplies none. Check it with provide';

const checkers = new Map<string, ActorChecker>();
const provided: ProvidedCode[] = [];
let hasReadServices = false;
let rejection: Error | undefined;

function warn(warning: Error): void {
  writeError(`synod: ${messageWithCode(warning)}\n`);
}

/** Returns its error, which would lose its code if it were thrown. */
export async function open({ url, config, provides, nowMs }: OpenTask): Promise<Opened | PackedError> {
  // What the machines module logs must not mix with the result.
  globalThis.console = new Console(process.stderr);
  try {
    for (const [application, exported] of applicationsOf(await importModule(url))) {
      exported.queues.warnings.forEach(warn);
      const code = { ...exported, services: serviceProxy([], rejectCall) };
      provided.push(await (provides ? provideCode(code, config) : withoutServices(code)));
      checkers.set(application, new ActorChecker(provided.at(-1)!.code, nowMs, warn));
    }
  } catch (error) {
    return packError(error);
  }
  process.on('unhandledRejection', (reason) => {
    rejection ??= new UnhandledRejectionError(reason);
  });
  return {
    applications: [...checkers.keys()],
    previous: [...checkers.values()].flatMap(({ previous }) => previous),
  };
}

export async function check(actors: readonly CheckedActor[]): Promise<Verdict[]> {
  const verdicts: Verdict[] = [];
  for (const actor of actors) verdicts.push(await verdictOf(actor));
  return verdicts;
}

async function verdictOf(actor: CheckedActor): Promise<Verdict> {
  hasReadServices = false;
  rejection = undefined;
  if (!checkers.has(actor.application))
    checkers.set(actor.application, new ActorChecker(userCodeOf({}), 0, warn));
  const verdict = await checkers.get(actor.application)!.check(actor);
  // Node.js reports a rejection only after all promise jobs.
  await nextTurn();
  if (hasReadServices) return { ...verdict, outcome: { changes: [NEEDS_SERVICES], isUndecided: true } };
  if (rejection === undefined || 'cause' in verdict.outcome) return verdict;
  const unknown = { state: null, version: null, newVersion: null };
  return { ...verdict, outcome: { machine: actor.key[0], ...unknown, cause: messageOf(rejection) } };
}

export async function close(): Promise<void> {
  for (const { close } of provided)
    await close().catch((error) => writeError(`synod: ${messageOf(error)}\n`));
  await flushOutput();
}

async function rejectCall(path: readonly string[]): Promise<never> {
  throw new BadServiceCallError(path, 'belongs to the application, so `synod check` cannot call it');
}

/** Gives each function services that only note their use, so that the code is not blamed for what follows from it. */
function withoutServices(code: UserCode): Promise<ProvidedCode> {
  const use = (): undefined => {
    if (scope.getStore()?.part !== 'body') return undefined;
    hasReadServices = true;
    throw new Error('there are no services');
  };
  const services = new Proxy({}, { get: use, has: () => !!use(), ownKeys: () => use() ?? [] });
  const functions = [...code.machines].filter(([, machine]) => functionOf(machine));
  const standIns = Object.fromEntries(functions.map(([name]) => [name, { services }]));
  return provideCode(code, undefined, code.provide && (() => standIns));
}

/** Returns the code of a module by application: its `fromMachine` applications, and its exported machines. */
function applicationsOf(exported: Record<string, unknown>): Map<string, UserCode> {
  const codes = new Map<string, UserCode>();
  const system = userCodeOf(exported);
  if (system.machines.size > 0) codes.set(ACTORS, system);
  for (const { name, code } of Object.values(exported).filter(isMachineApplication)) codes.set(name, code);
  return codes;
}

function isMachineApplication(value: unknown): value is MachineApplication {
  return (value as Partial<MachineApplication> | null | undefined)?.code?.machines instanceof Map;
}
