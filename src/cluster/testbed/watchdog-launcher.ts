import { setTimeout as sleep } from 'node:timers/promises';
import { freeAddress, releaseAddress } from '../../../actors/hosts/processes/free-address.ts';
import { HostPortError } from '../../../actors/hosts/processes/host-errors.ts';
import type {
  Launcher,
  NodePlace,
  NodeProcess,
  NodeProcessHandlers,
} from '../../../actors/hosts/processes/launcher.ts';
import type { NodeProcessTask } from '../../../actors/hosts/processes/process-messages.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import { ClosedError } from '../../../actors/support/errors.ts';
import { dialedNamesOf } from './addresses.ts';
import { LoginDroppedError } from './errors.ts';
import { digestsOf } from './file-digests.ts';
import { inheritedOptions } from './login.ts';
import type { WatchdogSetup } from './messages.ts';
import { addressOn, PORT_MAX, type Testbed, type TestbedHost } from './testbed.ts';
import { WatchdogLink } from './watchdog-link.ts';

const SLOW_LOGIN_MS = 3000;
/** By default, an SSH server or gateway drops connections while ten others have not logged in yet. */
const CONCURRENT_LOGINS_MAX = 8;
/** A dropped login is repeated after pauses that double up to `pauseMsMax`, until `totalMs` have passed. */
const RETRY = { pauseMsMin: 250, pauseMsMax: 4000, totalMs: 20_000 };

export interface WatchdogLauncherOptions extends Pick<WatchdogSetup, 'dataDir' | 'tlsFolder' | 'secret'> {
  /** Undefined to run all nodes on this machine. */
  readonly testbed: Testbed | undefined;
  /** The URLs of the nodes' program, and of the modules that it loads. */
  readonly modules: readonly string[];
}

interface DialedHost extends TestbedHost {
  /** The name or IP address in the addresses of its nodes. */
  readonly dialed: string;
}

/** An entry in the list of hosts. Entries with the same login share a watchdog. */
interface Machine {
  readonly host: DialedHost | undefined;
  readonly link: WatchdogLink;
}

/** Deals nodes to machines in turn, and runs them through one watchdog on each. */
export class WatchdogLauncher implements Launcher {
  readonly #options: WatchdogLauncherOptions;
  /** The first one gets the next node. */
  readonly #machines: Machine[] = [];
  /** The latest attempt of each login. The key of this machine's watchdog is undefined. */
  readonly #linksByLogin = new Map<string | undefined, WatchdogLink>();
  readonly #linksByNode = new Map<string, WatchdogLink>();
  /** No address is used twice, because running nodes may still dial that of a removed one. */
  readonly #addresses = new Set<string>();
  readonly #disposal = new AbortController();

  constructor(options: WatchdogLauncherOptions) {
    this.#options = options;
  }

  async open(): Promise<void> {
    const { testbed, modules, dataDir, tlsFolder, secret } = this.#options;
    const setup: WatchdogSetup = {
      files: testbed === undefined ? {} : digestsOf(modules),
      execArgv: inheritedOptions(),
      nodeOptions: process.env.NODE_OPTIONS,
      tlsFolder,
      secret,
      dataDir,
      disk: testbed?.disk,
    };
    if (testbed === undefined) {
      const link = new WatchdogLink('this machine');
      this.#linksByLogin.set(undefined, link);
      this.#machines.push({ host: undefined, link });
      await link.setUp(setup);
    } else {
      const dialed = await dialedNamesOf(testbed.hosts, tlsFolder !== undefined);
      const hosts = testbed.hosts.map((host, index) => ({ ...host, dialed: dialed[index]! }));
      const waiting = new Map(hosts.map((host) => [host.login, host])).values();
      const logInToWaiting = async (): Promise<void> => {
        for (const host of waiting) await this.#logIn(host, testbed, setup);
      };
      await Promise.all(Array.from({ length: CONCURRENT_LOGINS_MAX }, logInToWaiting));
      for (const host of hosts) this.#machines.push({ host, link: this.#linksByLogin.get(host.login)! });
    }
  }

  async place(node: string): Promise<NodePlace> {
    const { host, link } = this.#nextMachine();
    const address = host === undefined ? await freeAddress() : this.#nextAddressOn(host);
    this.#addresses.add(address);
    this.#linksByNode.set(node, link);
    return { address, host: host?.name };
  }

  launch(task: NodeProcessTask, handlers: NodeProcessHandlers): NodeProcess {
    return this.#linksByNode.get(task.node)!.launch(task, handlers);
  }

  async remove(node: string): Promise<void> {
    await this.#linksByNode.get(node)?.remove(node);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposal.abort();
    await Promise.all(this.#linksByLogin.values().map((link) => link[Symbol.asyncDispose]()));
    if (this.#options.testbed === undefined) for (const address of this.#addresses) releaseAddress(address);
  }

  async #logIn(host: TestbedHost, { via, note }: Testbed, setup: WatchdogSetup): Promise<void> {
    const cancel = realClock.after(SLOW_LOGIN_MS, () => note?.(`waiting for the watchdog on ${host.name}`));
    try {
      await this.#startWatchdog(host, via, setup);
    } finally {
      cancel();
    }
  }

  /** Repeats only a login that was dropped. Repeated failures to authenticate could lock the user out. */
  async #startWatchdog(
    { name, login }: TestbedHost,
    via: readonly string[],
    setup: WatchdogSetup,
  ): Promise<void> {
    const { signal } = this.#disposal;
    const deadlineMs = realClock.now() + RETRY.totalMs;
    for (let pauseMs = RETRY.pauseMsMin; !signal.aborted; pauseMs = Math.min(2 * pauseMs, RETRY.pauseMsMax)) {
      const link = new WatchdogLink(name, [...via, login]);
      this.#linksByLogin.set(login, link);
      try {
        return await link.setUp(setup);
      } catch (error) {
        if (!(error instanceof LoginDroppedError) || realClock.now() >= deadlineMs) throw error;
      }
      // The jitter separates logins that were dropped together. Disposal ends the pause, and then the loop.
      await sleep(pauseMs * (0.5 + Math.random() / 2), undefined, { signal }).catch(() => {});
    }
    throw new ClosedError('starting nodes');
  }

  /** Skips the machines that are lost, so that a new node can replace one of theirs. */
  #nextMachine(): Machine {
    const index = this.#machines.findIndex(({ link }) => link.isRunning);
    this.#machines.push(...this.#machines.splice(0, index + 1));
    return this.#machines.at(-1)!;
  }

  #nextAddressOn({ name, dialed, firstPort }: DialedHost): string {
    for (let port = firstPort; port <= PORT_MAX; port++)
      if (!this.#addresses.has(addressOn(dialed, port))) return addressOn(dialed, port);
    throw new HostPortError(
      `${name} has no further port above ${firstPort}. Write the host with a lower port`,
    );
  }
}
