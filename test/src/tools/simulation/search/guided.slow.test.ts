import { existsSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SIMULATED_PROTOCOLS } from '../../../../../src/protocols/index.ts';
import {
  SIMULATED_PROTOCOL_NAMES,
  type SimulatedProtocolName,
} from '../../../../../src/tools/built-in-protocols.ts';
import { FAULT_PHASE_MS } from '../../../../../src/tools/simulation/experiment.ts';
import { explain } from '../../../../../src/tools/simulation/search/explain.ts';
import { readKeptRuns, writeKeptRuns } from '../../../../../src/tools/simulation/search/kept-runs.ts';
import { examineSchedule } from '../../../../../src/tools/simulation/search/schedule.ts';
import { runSearch, Search } from '../../../../../src/tools/simulation/search/search.ts';
import type { Failing } from '../../../../../src/tools/simulation/search/shrink.ts';
import { isLong } from '../../../../long.ts';
import { useSeed } from '../../../../seeds.ts';
import { keptRunsOf } from '../support/kept-runs-of.ts';

const RUNS_MAX = isLong ? 500 : 5;
const REPORT_INTERVAL_MS = 30_000;
const KEPT_MAX = 1000;

/** Long runs save their corpus here, so that the next long run on this machine continues from it. */
const FOLDER = join(tmpdir(), 'synod-kept-runs');

/**
 * Searches an unmodified protocol, in long runs from the last saved corpus. Returns the failing run, if any.
 * The search stays on this thread, because a new thread takes longer to warm up than to execute a few runs.
 */
async function firstFailingRun(protocol: SimulatedProtocolName): Promise<Failing | undefined> {
  const corpusFile = join(FOLDER, `${protocol}.jsonl`);
  const kept = readKeptRuns(isLong && existsSync(corpusFile) ? corpusFile : keptRunsOf(protocol), protocol);
  let failing: Failing | undefined;
  let runs = 0;
  let reportedMs = performance.now();
  const { hasShortRuns } = SIMULATED_PROTOCOLS[protocol];
  const search = new Search({ seed: useSeed(), faultPhaseMs: FAULT_PHASE_MS, hasShortRuns, kept });
  await runSearch({
    search,
    examine: (schedule) =>
      examineSchedule({ protocol: SIMULATED_PROTOCOLS[protocol], faultPhaseMs: FAULT_PHASE_MS }, schedule),
    runsMax: RUNS_MAX,
    onExamined: ({ schedule, failure }, { reached, size }) => {
      runs += 1;
      if (failure !== undefined) failing = { schedule, failure };
      if (isLong && performance.now() - reportedMs > REPORT_INTERVAL_MS) {
        reportedMs = performance.now();
        console.log(`${protocol}: ${runs} runs, ${reached} states, ${size} runs kept`);
      }
      return failure === undefined;
    },
  });
  if (isLong) {
    mkdirSync(FOLDER, { recursive: true });
    writeKeptRuns(corpusFile, protocol, search.corpus.best(KEPT_MAX));
  }
  return failing;
}

describe('a guided search of the unmodified code', () => {
  for (const protocol of SIMULATED_PROTOCOL_NAMES) {
    it(`finds no violation in ${protocol}`, async () => {
      const failing = await firstFailingRun(protocol);
      if (failing === undefined) return;
      const file = join(tmpdir(), `synod-found-${protocol}.jsonl`);
      const { message, lines } = await explain(failing, { protocol, file });
      throw new Error([message, ...lines, `to reproduce: npx synod replay ${file}`].join('\n'));
    });
  }
});
