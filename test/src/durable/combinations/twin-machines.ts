/* Pairs of a job and its equivalent function. Release 2 turns each into the other. */
import { once } from 'node:events';
import {
  type FromJobOptions,
  fromJob,
  fromSteps,
  type StepContext,
  type Steps,
} from '../../../../src/durable/logic/index.ts';
import { Ledger } from './ledger.ts';

export interface TwinInput {
  readonly tenant: string;
  /** A run that `throws` or `hangs` does so until the faults are repaired. */
  readonly conduct: 'returns' | 'stumbles' | 'throws' | 'hangs';
}

const PLAIN: FromJobOptions<TwinInput> = { queue: 'twins', attemptsMax: 2, backOffMs: () => 50 };
const KEYED: FromJobOptions<TwinInput> = { ...PLAIN, key: ({ input }) => input.tenant, priority: 3 };

async function handle(
  id: string,
  { input, attempt, idempotencyKey, signal }: StepContext<TwinInput>,
): Promise<string> {
  const { twinEffects, isBroken } = Ledger.current;
  twinEffects.push({ id, attempt, idempotencyKey });
  if (input.conduct === 'hangs' && isBroken) await once(signal, 'abort');
  signal.throwIfAborted();
  if (input.conduct === 'throws' && isBroken) throw new Error('broken');
  if (input.conduct === 'stumbles' && attempt === 1) throw new Error('busy');
  return `${input.tenant} ${attempt}`;
}

export function twinsOf(release: number) {
  const define = (isJob: boolean, options: FromJobOptions<TwinInput>) =>
    isJob
      ? fromJob<string, TwinInput>((job) => handle(job.self.id, job), options)
      : fromSteps(({ self, step }: Steps<TwinInput>) =>
          step('run', (context) => handle(self.id, context), options),
        );
  return {
    plainLeft: define(release === 1, PLAIN),
    plainRight: define(release !== 1, PLAIN),
    keyedLeft: define(release === 1, KEYED),
    keyedRight: define(release !== 1, KEYED),
  };
}
