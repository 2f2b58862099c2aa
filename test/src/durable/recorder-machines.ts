// The simulator's workload machine, adapted for real threads and processes. Each run records to a folder,
// which survives `kill -9`.
import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { idempotencyKey } from 'synod/actor';
import { createRecorder } from '../../../src/protocols/durable/recorder/recorder-machine.ts';

export const EFFECTS_FILE = 'effects.jsonl';

export const recorder = createRecorder({
  record: (run, effect) =>
    appendFileSync(join(run, EFFECTS_FILE), `${JSON.stringify({ ...effect, atMs: Date.now() })}\n`),
  wait: (_run, ms) => setTimeout(ms),
  isFirstAttempt(run, entry) {
    const file = join(run, encodeURIComponent(entry));
    if (existsSync(file)) return false;
    writeFileSync(file, '');
    return true;
  },
  idempotencyKey,
});
