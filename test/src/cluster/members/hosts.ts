import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, joinCluster, type KeyValueStore, kv, openKeyValueStore } from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';

/** A member that runs in this process. It may never finish joining. */
export interface Member {
  readonly joined: Promise<Cluster>;
  /** The codes and messages of its warnings and errors. */
  readonly reports: string[];
  /** Resolves with the first report that matches. */
  reported(pattern: RegExp): Promise<string>;
  store(): Promise<KeyValueStore>;
  stop(): Promise<void>;
}

/** A set of hosts on the loopback interface, each with its own data folder. */
export class Hosts implements AsyncDisposable {
  readonly members: Readonly<Record<number, string>>;
  readonly #protocol: 'raft' | 'paxos';
  readonly #folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  readonly #started: Member[] = [];

  constructor(protocol: 'raft' | 'paxos', addresses: readonly string[]) {
    this.#protocol = protocol;
    this.members = { ...addresses };
  }

  static async open(protocol: 'raft' | 'paxos', count = 3): Promise<Hosts> {
    return new Hosts(protocol, await Promise.all(Array.from({ length: count }, freeAddress)));
  }

  path(...names: readonly (string | number)[]): string {
    return join(this.#folder, ...names.map(String));
  }

  /** Replaces a node's folder with a copy, or wipes it if `copy` is undefined. */
  replaceFolder(node: number, copy?: string): void {
    rmSync(this.path(node), { recursive: true });
    if (copy !== undefined) cpSync(copy, this.path(node), { recursive: true });
  }

  start(node: number, options: object = {}): Member {
    const reports: string[] = [];
    const note = (error: (Error & { code?: string }) | undefined): void =>
      void reports.push(`${error?.code}: ${error?.message}`);
    const stopping = new AbortController();
    const memberOptions = {
      protocol: this.#protocol,
      node,
      members: this.members,
      dataDir: this.path(node),
      signal: stopping.signal,
    };
    const joined = joinCluster({
      ...memberOptions,
      application: kv,
      onWarning: note,
      onNodeEnded: (_, error) => note(error),
      ...options,
    });
    joined.catch(note);
    const member: Member = {
      joined,
      reports,
      async reported(pattern) {
        while (!reports.some((report) => pattern.test(report))) await sleep(10);
        return reports.find((report) => pattern.test(report))!;
      },
      store: async () => openKeyValueStore(await (await joined).client({ timeoutMs: WAIT_MS_MAX })),
      async stop() {
        stopping.abort();
        await (await joined.catch(() => undefined))?.[Symbol.asyncDispose]();
      },
    };
    this.#started.push(member);
    return member;
  }

  /** Starts the first three nodes, and resolves when all have joined and have the key `colour`. */
  async found(): Promise<[Member, Member, Member]> {
    const members = [0, 1, 2].map((node) => this.start(node)) as [Member, Member, Member];
    await Promise.all(members.map(({ joined }) => joined));
    await (await members[0].store()).put('colour', 'red');
    for (const [node, member] of members.entries()) await expectRepaired(member, node, 'red');
    return members;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map((member) => member.stop()));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** Waits until the node can vote and its local copy of `colour` has this value. */
export async function expectRepaired(member: Member, node: number, colour: string): Promise<void> {
  const [cluster, store] = await Promise.all([member.joined, member.store()]);
  const isRepaired = async (): Promise<boolean> =>
    (await cluster.report(node))?.leader.hasVote === true &&
    (await store.get('colour', { consistency: 'stale', node })) === colour;
  while (!(await isRepaired())) await sleep(20);
}
