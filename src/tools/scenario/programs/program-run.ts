import type { StateValue } from 'xstate';
import type { Address, Message } from '../../../../actors/core/address.ts';
import { nodeOf } from '../../../../actors/core/address.ts';
import { matchesState } from '../../../../actors/xstate/browser.ts';
import { startProgramOn } from '../../../cluster/create-on-hosts.ts';
import { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import { TimeoutError } from '../../../errors.ts';
import { withinTime } from '../../../support/time-limit.ts';
import { loadDefinedProtocol, programOf } from '../../simulation/user-protocol/load-protocol.ts';
import type { Environment, ScenarioRun } from '../grammar.ts';
import { clusterOptionsIn, eventsIn } from '../open-cluster.ts';
import { clockOf, sleepIn } from '../script-clock.ts';
import { ScriptFaults } from '../script-faults.ts';
import { jsonOf, stateText } from './program-values.ts';

const TIMEOUT_MS = 5000;
const POLL_MS = 5;
const UNREACHABLE = 'ERR_CONN';
const NO_ACTOR = 'ERR_ACTOR';

/** The state of a running script for a user's protocol. */
export class ProgramRun implements ScenarioRun {
  readonly faults = new ScriptFaults(() => this.cluster);
  /** Synod cannot know when such a protocol has settled, so only this limit ends a wait. */
  timeoutMs = TIMEOUT_MS;
  readonly #environment: Environment;
  readonly #url: string;
  #starting: Promise<ProgramCluster> | undefined;
  #cluster: ProgramCluster | undefined;

  constructor(environment: Environment, url: string) {
    this.#environment = environment;
    this.#url = url;
  }

  sleep(ms: number): Promise<void> {
    return sleepIn(this.#environment, ms);
  }

  get cluster(): ProgramCluster {
    if (this.#cluster === undefined) throw new Error('the script has not started any nodes');
    return this.#cluster;
  }

  async start(nodes: number): Promise<void> {
    const { definition } = await loadDefinedProtocol(this.#url);
    this.#environment.signal.throwIfAborted();
    const options = { ...programOf(definition), nodes, ...clusterOptionsIn(this.#environment) };
    this.#starting =
      this.#environment.simulator?.startProgram(programOf(definition), nodes, eventsIn(this.#environment)) ??
      startProgramOn(this.#environment, options);
    this.#cluster = await this.#starting;
  }

  async request(to: Address, message: Message): Promise<void> {
    const { print } = this.#environment;
    if (!this.#isUp(to)) return print(UNREACHABLE);
    await ProgramCluster.checkRole(this.cluster, to);
    try {
      print(jsonOf(await this.cluster.request(to, message, { timeoutMs: this.timeoutMs })));
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error;
      print(UNREACHABLE);
    }
  }

  async printState(address: Address): Promise<void> {
    const value = await this.#valueOf(address);
    const absence = this.#isUp(address) ? NO_ACTOR : UNREACHABLE;
    this.#environment.print(value === undefined ? absence : stateText(value));
  }

  async awaitState(address: Address, expected: StateValue): Promise<void> {
    const untilMs = clockOf(this.#environment).now() + this.timeoutMs;
    for (;;) {
      const value = await this.#valueOf(address);
      if (value !== undefined && matchesState(expected, value)) return;
      if (clockOf(this.#environment).now() >= untilMs) {
        const absence = this.#isUp(address) ? 'the actor does not exist' : 'its node is down';
        const found = value === undefined ? absence : `its state is ${stateText(value)}`;
        throw new TimeoutError(
          `waiting for ${address} to be in ${stateText(expected)}`,
          this.timeoutMs,
          `${found}. To wait longer, use "timeout ms"`,
        );
      }
      await this.sleep(POLL_MS);
    }
  }

  async describe(): Promise<string> {
    const { nodes, cut } = await this.cluster.status();
    const running = `up ${nodes.flatMap(({ node, up }) => (up ? node : [])).join(' ')}`;
    return cut.length === 0 ? running : `${running}, cut ${cut.map(([a, b]) => `${a}-${b}`).join(' ')}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // The script may have been aborted during its start. A start that fails leaves nothing running.
    const cluster = await this.#starting?.catch(() => undefined);
    await cluster?.close();
  }

  #isUp(address: Address): boolean {
    return this.cluster.isUp(Number(nodeOf(address)));
  }

  async #valueOf(address: Address): Promise<StateValue | undefined> {
    const limitMs = Math.max(this.timeoutMs, TIMEOUT_MS);
    const actors = await withinTime(limitMs, this.cluster.actors({ address, depth: 0 }));
    if (actors === undefined)
      throw new TimeoutError(
        `reading the state of ${address}`,
        limitMs,
        'check that no role blocks its thread',
      );
    const actor = actors[nodeOf(address)]?.[0];
    if (actor === undefined) await ProgramCluster.checkRole(this.cluster, address);
    return actor?.value as StateValue | undefined;
  }
}
