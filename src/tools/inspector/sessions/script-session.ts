import { basename } from 'node:path';
import { moduleUrlOf } from '../../../../actors/support/module-files.ts';
import { BadScenarioError } from '../../scenario/errors.ts';
import type { Environment } from '../../scenario/grammar.ts';
import { narrationOf } from '../../scenario/narration.ts';
import { runSteps } from '../../scenario/run-script.ts';
import { parseScenario, type Scenario } from '../../scenario/scenario.ts';
import { ScriptSimulator } from '../../scenario/script-simulator.ts';
import { loadUserCode, type Overrides, type UserCode } from '../../scenario/user-code.ts';
import { pagePrompt } from '../../shell/page-prompt.ts';
import type { HistoryRecord, NarrationEvent, OrderEvent } from '../messages.ts';
import { loadDisplay } from '../protocol-display.ts';
import type { Simulation } from './simulated-run.ts';
import { SimulatedSession } from './simulated-session.ts';

const DEFAULT_SEED = 1;

/** A command such as `printStore` can print any amount. */
const PRINTED_LINES_MAX = 100;

/**
 * Creates a session that plays a script in the simulator, with its comments as the narration.
 * @throws BadScenarioError if the script is invalid, or starts no node.
 */
export async function scriptSession(
  file: string,
  content: string,
  overrides: Overrides = {},
): Promise<SimulatedSession> {
  const code = await loadUserCode(file, content, overrides);
  const scenario = parseScenario(file, content, overrides.protocol, code);
  const narration = narrationOf(content);
  const { view, sampler } = await loadDisplay(
    scenario.kind === 'module' ? moduleUrlOf(scenario.protocol) : (code.variant?.url ?? scenario.kind),
  );
  const session = new SimulatedSession({
    introduction: { title: view.title, subtitle: basename(file), view, isScript: true },
    sampler,
    make: (trace) => play(scenario, code, narration, trace),
  });
  await session.started;
  return session;
}

async function play(
  { file, script, seed = DEFAULT_SEED }: Scenario,
  { user }: UserCode,
  narration: ReturnType<typeof narrationOf>,
  trace: (record: HistoryRecord) => void,
): Promise<Simulation> {
  const simulator = new ScriptSimulator(seed, trace);
  const ending = new AbortController();
  const printed: string[] = [];
  let paragraphs: readonly string[] = [];
  /** The number of the running command. It is negative, because the viewer's orders count from 1. */
  let order = 0;
  let isTakenOver = false;

  const emit = (event: OrderEvent | NarrationEvent): void => {
    if (!ending.signal.aborted) trace({ atMs: simulator.world?.clock.now() ?? 0, ...event });
  };
  const end = (phase: NarrationEvent['phase'], last: readonly string[]): void => {
    emit({ event: 'narration', phase, paragraphs: last });
    ending.abort();
  };
  const print = (line: string): void => {
    if (printed.length <= PRINTED_LINES_MAX) printed.push(printed.length < PRINTED_LINES_MAX ? line : '…');
  };
  const environment: Environment = {
    simulator,
    journal: 'lmdb',
    signal: ending.signal,
    print,
    warn: ({ message }) => print(message),
  };

  const { steps } = script.open(environment);
  const playing = runSteps(steps, file, environment, {
    begins({ line, source }) {
      paragraphs = narration.get(line) ?? paragraphs;
      if (narration.has(line)) emit({ event: 'narration', phase: 'playing', paragraphs });
      emit({ event: 'order', order: --order, text: source });
    },
    ended() {
      emit({ event: 'outcome', order, text: printed.splice(0).join('\n'), failed: false });
      const nextLine = steps[-order]?.line ?? Number.POSITIVE_INFINITY;
      if (narration.has(nextLine)) emit({ event: 'narration', phase: 'waiting', paragraphs });
    },
  });
  const created = await Promise.race([simulator.created, playing]);
  if (created === undefined)
    throw new BadScenarioError(file, [
      { line: undefined, what: 'there is nothing to inspect, because it starts no node' },
    ]);
  playing.then(
    () => end('finished', narration.get(Number.POSITIVE_INFINITY) ?? paragraphs),
    (error: Error) => {
      emit({ event: 'outcome', order, text: error.message, failed: true });
      end('interrupted', [`The script has failed: ${error.message}`]);
    },
  );
  return {
    ...created,
    prompt: pagePrompt(created.cluster, user.applications),
    script: {
      signal: ending.signal,
      interrupt() {
        if (isTakenOver) return;
        isTakenOver = true;
        const state = ending.signal.aborted
          ? 'so the script no longer describes this run'
          : 'so the script has stopped';
        const advice = 'Press ▶ to let the cluster run, or Back to return to the script.';
        const paragraphs = [`You have taken over, ${state}. ${advice}`];
        trace({ atMs: created.world.clock.now(), event: 'narration', phase: 'interrupted', paragraphs });
        ending.abort();
      },
    },
  };
}
