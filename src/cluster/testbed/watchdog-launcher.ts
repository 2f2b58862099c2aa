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
import { digestsOf } from './file-digests.ts';
import { inheritedOptions } from './login.ts';
import type { WatchdogSetup } from './messages.ts';
import { addressOn, PORT_MAX, type Testbed, type TestbedHost } from './testbed.ts';
import { WatchdogLink } from './watchdog-link.ts';

const SLOW_LOGIN_MS = 3000;

export interface WatchdogLauncherOptions extends Pick<WatchdogSetup, 'dataDir' | 'tlsFolder'> {
  /** Undefined to run all nodes on this machine. */
  readonly testbed: Testbed | undefined;
  /** The URL of the nodes' program. */
  readonly module: string;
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
  readonly #linksByNode = new Map<string, WatchdogLink>();
  /** No address is used twice, because running nodes may still dial that of a removed one. */
  readonly #addresses = new Set<string>();
  #isDisposed = false;

  constructor(options: WatchdogLauncherOptions) {
    this.#options = options;
  }

  async open(): Promise<void> {
    const { testbed, module, dataDir, tlsFolder } = this.#options;
    const setup: WatchdogSetup = {
      files: testbed === undefined ? {} : digestsOf([module]),
      execArgv: inheritedOptions(),
      nodeOptions: process.env.NODE_OPTIONS,
      tlsFolder,
      dataDir,
      disk: testbed?.disk,
    };
    if (testbed === undefined) {
      const link = new WatchdogLink('this machine');
      this.#machines.push({ host: undefined, link });
      await link.setUp(setup);
    } else {
      const dialed = await dialedNamesOf(testbed.hosts, tlsFolder !== undefined);
      if (this.#isDisposed) throw new ClosedError('starting nodes');
      const hosts = testbed.hosts.map((host, index) => ({ ...host, dialed: dialed[index]! }));
      await Promise.all(hosts.map((host) => this.#logIn(host, testbed, setup)));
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
    this.#isDisposed = true;
    await Promise.all(this.#machines.map(({ link }) => link[Symbol.asyncDispose]()));
    if (this.#options.testbed === undefined) for (const address of this.#addresses) releaseAddress(address);
  }

  async #logIn(host: DialedHost, { via, note }: Testbed, setup: WatchdogSetup): Promise<void> {
    const { name, login } = host;
    const shared = this.#machines.find((other) => other.host?.login === login)?.link;
    const link = shared ?? new WatchdogLink(name, [...via, login]);
    this.#machines.push({ host, link });
    if (shared !== undefined) return;
    const cancel = realClock.after(SLOW_LOGIN_MS, () => note?.(`waiting for the watchdog on ${name}`));
    try {
      await link.setUp(setup);
    } finally {
      cancel();
    }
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
