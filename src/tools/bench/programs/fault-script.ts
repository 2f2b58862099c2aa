import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '../../../../actors/support/errors.ts';
import type { NodeGroup } from '../../../cluster/node-group.ts';
import { ACTIONS } from '../../scenario/actions.ts';
import { bindCommand, command } from '../../scenario/command.ts';
import type { CommandLine } from '../../scenario/errors.ts';
import { BadScenarioError, ScenarioFailedError } from '../../scenario/errors.ts';
import { type FaultRun, faultCommands } from '../../scenario/fault-commands.ts';
import { Language } from '../../scenario/language.ts';
import { LineReader } from '../../scenario/line-reader.ts';
import { type BoundLine, bindLines } from '../../scenario/parse.ts';
import { type FaultTarget, ScriptFaults } from '../../scenario/script-faults.ts';
import { StartScope, server } from '../../scenario/server-ids.ts';
import { type SleepRun, sleepCommand } from '../../scenario/sleep-command.ts';

interface BenchRun extends FaultRun, SleepRun {
  fail(node: number): Promise<void>;
}

const { crash, restart, disconnect, connect } = faultCommands('module', server);
const COMMANDS = {
  crash,
  restart,
  disconnect,
  connect,
  sleep: sleepCommand,
  fail: command<StartScope, BenchRun, [number]>({ arguments: [server], act: (run, node) => run.fail(node) }),
};
const LANGUAGE = new Language<StartScope, BenchRun>(
  'module',
  'script',
  COMMANDS,
  ACTIONS.filter(({ name }) => name in COMMANDS),
);

/** A script of faults and pauses, which runs beside the load of a benchmark. */
export class FaultScript {
  readonly #file: string;
  readonly #lines: readonly BoundLine<BenchRun>[];
  readonly #repairs: (() => Promise<void>)[] = [];

  /** @throws BadScenarioError listing every invalid line. */
  constructor(file: string, content: string, nodes: number) {
    const scope = new StartScope('');
    scope.declare(nodes, 0);
    this.#file = file;
    this.#lines = bindLines(file, content, (source) => {
      const reader = new LineReader(source);
      const word = reader.word()!;
      return bindCommand(word, LANGUAGE.find(word).command, reader, scope);
    });
    if (this.#lines.length === 0)
      throw new BadScenarioError(file, [
        { line: undefined, what: `it has no command. Use ${LANGUAGE.names.sort().join(', ')}` },
      ]);
  }

  /**
   * Runs the script until its end, or until the signal aborts.
   * @param ended Called after each command.
   * @throws ScenarioFailedError if a command fails.
   */
  async run(cluster: NodeGroup, signal: AbortSignal, ended: (line: CommandLine) => void): Promise<void> {
    const target: FaultTarget = {
      crash: (node) => {
        this.#repairs.push(() => cluster.restart(node));
        return cluster.crash(node);
      },
      disconnect: (a, b) => {
        this.#repairs.push(() => cluster.connect(a, b));
        return cluster.disconnect(a, b);
      },
      restart: (node) => cluster.restart(node),
      connect: (a, b) => cluster.connect(a, b),
      crashBefore: (node, message) => cluster.crashBefore(node, message),
      crashAfter: (node, message) => cluster.crashAfter(node, message),
    };
    const run: BenchRun = {
      faults: new ScriptFaults(() => target),
      fail: (node) => cluster.fail(node),
      sleep: (ms) => sleep(ms, undefined, { signal }),
    };
    for (const step of this.#lines) {
      try {
        await step.act(run);
      } catch (cause) {
        if (!signal.aborted)
          throw cause instanceof SynodError ? new ScenarioFailedError(this.#file, step, cause) : cause;
      }
      if (signal.aborted) return;
      ended(step);
    }
  }

  /** Restarts the nodes that the last run has left down, and restores the links that it has left cut. */
  async undo(): Promise<void> {
    for (const repair of this.#repairs.splice(0)) await repair();
  }
}
