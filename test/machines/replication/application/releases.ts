import { type LoadProgram, loadProgram } from '../../../../actors/core/program.ts';
import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { NetworkSettings } from '../../../../actors/hosts/simulated/settings.ts';
import { NodeRefusesError, type SynodError } from '../../../../actors/support/errors.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { lineageOf } from '../../../../machines/replication/versions/application-versions.ts';
import { declareCodeDigest } from '../../../../machines/replication/versions/code-check.ts';
import type { Client } from '../../../../src/client/client.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { type Drive, driverOf } from '../../../drive.ts';

/**
 * The code of a node, newest version first: `2` is version 2 alone, and `2 1` has version 1 as `previous`. `?2` is the code of
 * version 2 without a `version`, and `none` is a node without the application. `1=2` is the code of version 2
 * under the version 1, and `1=1` the code of version 1 in an edited file.
 */
export type Release = string;

export type Account = Application<
  readonly ['credit' | 'double' | 'reject', string],
  number,
  null,
  Record<string, number>
>;

/** Version n credits n, and stores each result under the operation's id. Version 1 cannot double. A rejection has n in the field that the id names. */
export function accountOf(release: Release): Account {
  const [own, ...older] = release.split(' ') as [string, ...string[]];
  const [version, code = version] = own.split('=') as [string, string?];
  const amount = Number(code.replace('?', ''));
  return {
    name: 'account',
    module: import.meta.url,
    ...(!own.startsWith('?') && { version }),
    ...(older.length > 0 && { previous: accountOf(older.join(' ')) }),
    apply([kind, id], state) {
      if (kind === 'double' && amount === 1)
        throw Object.assign(new Error('cannot double'), { code: 'SYNOD_UNKNOWN_OPERATION' });
      if (kind === 'reject') throw Object.assign(new Error('rejected'), { code: 'NO', [id]: `NO_${amount}` });
      const before = Number(state.get('balance') ?? 0);
      const balance = kind === 'double' ? 2 * before : before + amount;
      state.put('balance', balance);
      state.put(id, balance);
      return balance;
    },
    query: (_, state) => Object.fromEntries(state.scan('')) as Record<string, number>,
  };
}

export async function application(release: Release): Promise<Account> {
  const account = accountOf(release);
  for (const [index, code] of lineageOf(account).entries())
    declareCodeDigest(code, release.split(' ')[index]!);
  return account;
}

interface Options {
  readonly protocol: ProtocolName;
  readonly founders: readonly string[];
  readonly releases: ReadonlyMap<string, Release>;
  readonly settings: object;
}

export const program: LoadProgram = (world, options) => {
  const { protocol, founders, releases, settings } = options as Options;
  const release = releases.get(world.node)!;
  const applications =
    release === 'none' ? [] : [{ name: 'account', module: import.meta.url, options: release }];
  return loadProgram(PROTOCOLS[protocol].program({ nodes: founders, applications, settings }), world);
};

interface ReleasesOptions {
  readonly nodes?: number;
  readonly seed?: number;
  readonly network?: Partial<NetworkSettings>;
  readonly settings?: object;
}

/** A simulated cluster in which each node can run another release of an account. */
export class Releases implements AsyncDisposable {
  readonly world: SimulatedHost;
  readonly cluster: Cluster;
  readonly drive: Drive;
  /** The errors of the nodes that have stopped by themselves. */
  readonly stops: SynodError[] = [];
  /** The release with which each node starts next. */
  readonly releases = new Map<string, Release>();
  /** The settings with which nodes start next. */
  readonly settings: Record<string, unknown>;
  #client: Promise<Client> | undefined;
  #calls = 0;

  static async start(
    protocol: ProtocolName,
    release: Release,
    options: ReleasesOptions = {},
  ): Promise<Releases> {
    const releases = new Releases(protocol, release, options);
    await releases.drive(releases.cluster.start());
    return releases;
  }

  private constructor(
    protocol: ProtocolName,
    release: Release,
    { nodes = 3, seed = 1, network = {}, settings = {} }: ReleasesOptions,
  ) {
    const founders = Array.from({ length: nodes }, (_, node) => String(node));
    for (const node of founders) this.releases.set(node, release);
    this.settings = { ...settings };
    this.world = new SimulatedHost({
      nodes: founders,
      program: { module: import.meta.url, options: { protocol, founders } },
      sharedOptions: { releases: this.releases, settings: this.settings },
      seed,
      network,
    });
    this.cluster = new Cluster(protocol, this.world, {
      onNodeEnded: (_, error) => void this.stops.push(error as SynodError),
      onWarning: () => {},
    });
    this.drive = driverOf(this.world);
  }

  client(): Promise<Client> {
    this.#client ??= this.drive(this.cluster.client());
    return this.#client;
  }

  /** Resolves with the balance after the credit. */
  async credit(): Promise<number> {
    const client = await this.client();
    return this.drive(client.execute(accountOf('1'), ['credit', `call ${this.#calls++}`]));
  }

  /** Stops nodes as a closing host does. */
  async close(nodes: readonly number[] = this.cluster.nodes): Promise<void> {
    await this.drive(Promise.all(nodes.map((node) => this.world.drain(String(node)))));
    await this.kill(nodes);
  }

  async kill(nodes: readonly number[] = this.cluster.nodes): Promise<void> {
    await this.drive(Promise.all(nodes.map((node) => this.cluster.crash(node))));
  }

  async start(release: Release, nodes: readonly number[] = this.cluster.nodes): Promise<void> {
    for (const node of nodes) this.releases.set(String(node), release);
    const noteRefusal = (error: unknown): void => {
      if (!(error instanceof NodeRefusesError)) throw error;
      this.stops.push(error);
    };
    await this.drive(Promise.all(nodes.map((node) => this.cluster.restart(node).catch(noteRefusal))));
  }

  /** Closes and starts one node after the other. */
  async roll(release: Release, nodes: readonly number[] = this.cluster.nodes): Promise<void> {
    for (const node of nodes) {
      await this.close([node]);
      await this.start(release, [node]);
      await this.wait(500);
    }
  }

  wait(ms: number): Promise<void> {
    return this.drive(pause(this.world.clock, ms));
  }

  /** Resolves with the data of each node, once all nodes have caught up. */
  async data(): Promise<Record<string, number>[]> {
    await this.drive(this.cluster.settled());
    const client = await this.client();
    const account = accountOf('1');
    return this.drive(
      Promise.all(
        this.cluster.nodes.map((node) => client.query(account, null, { node, consistency: 'stale' })),
      ),
    );
  }

  async balances(): Promise<(number | undefined)[]> {
    return (await this.data()).map(({ balance }) => balance);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.drive(this.cluster.close());
  }
}
