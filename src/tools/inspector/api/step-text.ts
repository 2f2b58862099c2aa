import { labelOf } from '../../../../machines/actor-system/api/steps/definition.ts';
import type { AwaitedActor } from '../../../actor-system/operating/types.ts';
import type { JsonObject } from './json-values.ts';
import type { JsonStep } from './operator.ts';

const PHASES = { waiting: 'waiting for a permit', running: 'running', backingOff: 'backing off' };

/** Returns what the console and the command line say about a step of a durable function, apart from its times. */
export function stepText(step: JsonStep): { name: string; status: string; problem: string } {
  const { kind, status, phase, outcome, attempts = 1, error, lastError, isDetached } = step;
  const { message = JSON.stringify(error) } = ((error as JsonObject | undefined)?.$error ?? {}) as JsonObject;
  const progress = status === 'running' ? `attempt ${attempts}` : `${attempts} attempts`;
  return {
    name: `${kind} ${labelOf(step)}`,
    status: `${phase ? PHASES[phase] : status}${outcome && kind !== 'sleep' && kind !== 'receive' ? ` (${outcome})` : ''}${attempts > 1 ? `, ${progress}` : ''}${isDetached ? ', not in the code' : ''}`,
    problem: status === 'error' ? `error: ${message}` : lastError ? `last error: ${lastError.message}` : '',
  };
}

/** Returns the words that precede the name of an awaited actor. */
export function waitText({ result }: AwaitedActor): string {
  return result === undefined ? 'waiting for' : `waiting for the ${result} of`;
}
