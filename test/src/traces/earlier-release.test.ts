import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { expect } from 'chai';
import { replay } from '../../../src/tools/simulation/replay.ts';
import { readTrace } from '../../../src/traces/read-trace.ts';
import { moduleBeside, ROOT } from '../../files.ts';

/** Recorded at bbbca7f with `synod simulate --protocol paxos --seed 3 --trace FILE`. */
const FILE = new URL('test/src/traces/paxos-version-2.jsonl.br', ROOT);

describe('a trace recorded by an earlier release', () => {
  it('replays with the same outcome, although digests and snapshots have changed', async () => {
    const trace = readTrace('run.jsonl', brotliDecompressSync(readFileSync(FILE)).toString());
    expect(trace.header.version).to.equal(2);
    expect((await replay(trace)).kind).to.equal('same');
  });

  it('replays with the same outcome, although the simulator draws other settings', async () => {
    // Recorded by 0.5.0 with `synod simulate --protocol raft --seed 3 --nodes 3 --faults crash,late,bomb --trace FILE`.
    const file = new URL('test/src/traces/raft-version-6.jsonl.br', ROOT);
    const trace = readTrace('run.jsonl', brotliDecompressSync(readFileSync(file)).toString());
    expect(trace.header.version).to.equal(6);
    expect((await replay(trace)).kind).to.equal('same');
  });

  it('matches a recorded unexpected error only if the same error recurs', async () => {
    const trace = readTrace('run.jsonl', brotliDecompressSync(readFileSync(FILE)).toString());
    const protocol = moduleBeside('./failing-protocol', import.meta.url).href;
    const kindOf = async (message: string) =>
      (await replay({ ...trace, outcome: { violated: true, invariant: 'error', message } }, { protocol }))
        .kind;
    expect([await kindOf('planted'), await kindOf('another error')]).to.deep.equal(['same', 'differs']);
  });
});
