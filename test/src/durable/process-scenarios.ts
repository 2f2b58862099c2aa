/*
 * Scenarios that need a process of their own. Run one with `node process-scenarios.js NAME FOLDER`; it prints
 * its result as JSON.
 */
import { open, Session } from 'node:inspector';
import { join } from 'node:path';
import { createActorSystem } from 'synod';
import { PATIENT } from '../../timeouts.ts';
import { until } from '../../until.ts';
import { Harness, linesOf, MACHINES, type Machines, MODES } from './harness.ts';
import { stepWallClock } from './step-wall-clock.ts';

const [name, folder] = process.argv.slice(2) as [keyof typeof scenarios, string];
const HOUR_MS = 3_600_000;

/**
 * Attaches a debugger to every worker thread, and resumes each pause after `pauseMs`. Returns a function that
 * returns the number of pauses.
 */
function attachDebugger(session: Session, pauseMs: number): () => number {
  let pauses = 0;
  let commands = 0;
  const command = (sessionId: string, method: string) =>
    session.post('NodeWorker.sendMessageToWorker', {
      sessionId,
      message: JSON.stringify({ id: ++commands, method }),
    });
  session.connect();
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId } }) => {
    command(sessionId, 'Debugger.enable');
  });
  session.on('NodeWorker.receivedMessageFromWorker', ({ params: { sessionId, message } }) => {
    if (!message.startsWith('{"method":"Debugger.paused"')) return;
    pauses += 1;
    setTimeout(command, pauseMs, sessionId, 'Debugger.resume');
  });
  session.post('NodeWorker.enable', { waitForDebuggerOnStart: false });
  return () => pauses;
}

const scenarios = {
  async breakpoint() {
    open(0, '127.0.0.1');
    const pauses = attachDebugger(new Session(), 3000);
    const file = join(folder, 'runs');
    await using harness = await Harness.open('replicated', join(folder, 'data'), { hungMs: 1000, nodes: 1 });
    const ledger = await harness.system.start('ledger', { id: 'a', ...PATIENT });
    const { context } = await ledger.ask({ type: 'misbehave', how: 'pause', file }, PATIENT);
    const warnings = harness.warnings.map(({ code }) => code);
    return { pauses: pauses(), entries: context.entries, runs: linesOf(file).length, warnings };
  },

  /**
   * Moves the clock forward while an actor in each mode waits for a delay. The durable actors have been
   * evicted by then.
   */
  async clockForward() {
    const waiting = MODES.map(async (mode) => {
      const harness = await Harness.open(mode, join(folder, mode), { idleMs: 10, nodes: 1 });
      const file = join(folder, `${mode}.txt`);
      await harness.system.start('timer', { id: 'due', input: { delayMs: HOUR_MS, file }, ...PATIENT });
      const later = await harness.system.start('timer', { id: 'later', input: { delayMs: 3 * HOUR_MS } });
      await later.getSnapshot(PATIENT);
      if (mode !== 'in-memory') await harness.allEvicted();
      return { mode, harness, file, later };
    });
    const systems = await Promise.all(waiting);
    stepWallClock(2);
    const results = systems.map(async ({ mode, harness, file, later }) => {
      await using _ = harness;
      await until(() => linesOf(file).length > 0);
      return [mode, { due: linesOf(file), later: (await later.getSnapshot(PATIENT)).value }];
    });
    return Object.fromEntries(await Promise.all(results));
  },

  async clockBack() {
    await using harness = await Harness.open('durable', join(folder, 'data'));
    const first = await harness.system.start('timer', {
      id: 'first',
      input: { delayMs: 100, stepHours: -1 },
    });
    await first.getSnapshot(PATIENT);
    // This longer delay starts after the clock change. When it fires, the first delay has elapsed in
    // monotonic time.
    await (await harness.system.start('timer', { id: 'second', input: { delayMs: 300 } })).output(PATIENT);
    const whileBack = (await first.getSnapshot(PATIENT)).value;
    stepWallClock(1);
    return [whileBack, (await first.waitFor(({ status }) => status === 'done', PATIENT)).value];
  },

  /** Registers no callbacks, so everything is reported as a process warning. */
  async warnings() {
    let count = 0;
    process.on('warning', ({ code }: NodeJS.ErrnoException) => {
      if (code?.startsWith('SYNOD_')) count += 1;
    });
    await using system = await createActorSystem<Machines>({
      machines: MACHINES,
      dataDir: join(folder, 'data'),
      threads: 1,
    });
    const ledger = await system.start('ledger', { id: 'a', ...PATIENT });
    await ledger.send({ type: 'misbehave', how: 'throw', file: join(folder, 'throws') });
    await system.start('task', { id: 'a', input: { file: join(folder, 'keys'), rejections: 1 } });
    await (await system.start('vault', { id: 'a' })).send({
      type: 'make',
      kind: 'instance',
      name: 'distance',
    });
    await until(() => count >= 3);
    return count;
  },
};

console.log(JSON.stringify(await scenarios[name]()));
