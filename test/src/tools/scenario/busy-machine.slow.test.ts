import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect } from 'chai';
import { openChatCluster } from '../../../../src/tools/scenario/chat/chat-cluster.ts';
import { chatGrammar } from '../../../../src/tools/scenario/chat/chat-grammar.ts';
import { parseScript } from '../../../../src/tools/scenario/parse.ts';
import { runScript } from '../../../../src/tools/scenario/run-script.ts';
import { inLongRuns, isLong } from '../../../long.ts';

const MESSAGES = 600;
const BUSY_THREADS = 8;
const TIMES = isLong ? 5 : 1;

describe('a two-client script under CPU load', () => {
  for (const protocol of ['raft', ...inLongRuns('paxos')] as const) {
    it(`prints the messages of both clients in script order with ${protocol}`, async () => {
      const busy = Array.from({ length: BUSY_THREADS }, () => new Worker('for (;;) {}', { eval: true }));
      try {
        for (let time = 0; time < TIMES; time++) expect(await run(protocol)).to.deep.equal(EXPECTED);
      } finally {
        await Promise.all(busy.map((worker) => worker.terminate()));
      }
    });
  }
});

/** The two clients alternate every 50 messages. */
const SENDERS = Array.from({ length: MESSAGES }, (_, number) => Math.floor(number / 50) % 2);
const EXPECTED = SENDERS.map((sender, number) => `${number} ${sender}: ${number}`);

async function run(protocol: 'paxos' | 'raft'): Promise<string[]> {
  const dataDir = mkdtempSync(join(tmpdir(), 'synod-test-'));
  const printed: string[] = [];
  const lines = ['start 3 2', ...SENDERS.map((sender, number) => `sendMessage ${sender} ${number}`)];
  const script = parseScript(
    chatGrammar(openChatCluster(protocol)),
    'script',
    [...lines, 'printChatLog 0'].join('\n'),
  );
  try {
    await runScript(script, 'script', { dataDir, print: (line) => void printed.push(line) });
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
  return printed;
}
