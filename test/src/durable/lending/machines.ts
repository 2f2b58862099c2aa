import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { fromJob, type Job } from 'synod/actor';

export interface Input {
  /** Each start appends the job's id and its process to this file. */
  readonly log: string;
  readonly ms?: number;
  /** The job runs until this file exists. */
  readonly gate?: string;
}

export const queues = { video: { perProcess: { concurrencyMax: 1 } }, mail: {} };

async function work({ input: { log, ms, gate }, self }: Job<Input>): Promise<number> {
  appendFileSync(log, `${self.id} ${process.pid}\n`);
  await setTimeout(ms);
  while (gate !== undefined && !existsSync(gate)) await setTimeout(20);
  return process.pid;
}

export const video = fromJob(work, { queue: 'video' });
export const mail = fromJob(work, { queue: 'mail' });
export const rogue = fromJob(
  async ({ input: { does, log, gate } }: Job<Input & { does: 'blocks' | 'rejects' | 'exits' }>) => {
    appendFileSync(log, `${does}\n`);
    if (does === 'exits') process.exit(1);
    if (does === 'rejects') await new Promise(() => void Promise.reject(new Error('stray')));
    while (!existsSync(gate!)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  },
  { queue: 'video' },
);
export const lookUp = fromJob(
  ({ services }: Job<unknown, { gpu: { name(): string } }>) => services.gpu.name(),
  { queue: 'video' },
);
