import type { Host } from '../../../../actors/core/host.ts';
import { NodeGroup, type NodeGroupOptions } from '../../../cluster/node-group.ts';
import type { CallLimits } from '../../client/call-limits.ts';
import { keyOf } from '../../messages/addresses.ts';
import type { Counted } from '../../messages/client-messages.ts';
import { type ReadInbox, SYSTEM_NAME } from '../../messages/client-messages.ts';
import type { Operation } from '../../messages/operations.ts';
import { placeActor } from '../../messages/placement.ts';
import { Actors } from '../../references/actors.ts';
import type { Backend, ClientOptions } from '../../system/backend.ts';
import { type Processes, thisProcess, totalOf, workOf } from '../../system/processes.ts';
import type { Validator } from '../fleet/exchange/inbox-rows.ts';
import { HOLDERS, MEMBER, type MemberSummary } from '../fleet/link-messages.ts';
import { MemberLink, type MemberLinkOptions } from './member-link.ts';
import type { PostgresActorSystemStatus, ProcessStatus } from './postgres-actor-system.ts';
import type { InboxConnection } from './sql/inbox-connection.ts';
import type { InboxWriter } from './sql/transactions.ts';

export interface PostgresBackendOptions extends MemberLinkOptions, Pick<Backend<unknown>, 'backUp'> {
  /** Called before the member starts. */
  readonly onClient?: (client: Validator) => void;
  readonly runsActors: boolean;
  readonly writeInTransaction: InboxWriter;
  /** Without it, as in a simulation, `enqueue` calls the shards. */
  readonly inbox?: InboxConnection;
}

/** Runs one member on the only node of a host. The journals of all shards are in a database that the members share. */
export class PostgresBackend extends NodeGroup implements Backend<PostgresActorSystemStatus> {
  readonly group: NodeGroup = this;
  readonly backUp: PostgresBackendOptions['backUp'];
  readonly #options: PostgresBackendOptions;
  readonly #link: MemberLink;
  #client: Pick<Actors, 'close'> | undefined;

  constructor(
    options: PostgresBackendOptions,
    host: Host,
    group: NodeGroupOptions,
    afterClose?: () => Promise<void>,
  ) {
    super(host, MEMBER, group, afterClose);
    const link = new MemberLink(this.gateway, options);
    this.#options = options;
    this.#link = link;
    this.backUp = (file, wait) => this.calls.run('the backup', () => options.backUp(file, wait));
    const measures = (shard: string | number): boolean =>
      !options.runsActors || link.state?.shards[Number(shard)]?.owner === options.id;
    NodeGroup.monitoringOf(this).sharing = {
      problem: () => link.problem?.message,
      measures,
      async inboxDepth() {
        const counts = [...((await options.inbox?.count()) ?? [])];
        return counts.reduce((sum, [shard, count]) => sum + (measures(shard) ? count : 0), 0);
      },
    };
  }

  async open<Module>(options: ClientOptions): Promise<Actors<Module>> {
    const { host, calls } = this;
    const { gateway, joined, sequenceOf } = this.#link;
    const { writeInTransaction, inbox } = this.#options;
    await host.open();
    const actors = new Actors<Module>({
      ...options,
      gateway,
      name: SYSTEM_NAME,
      nodes: gateway.nodes,
      calls,
      mayRewind: true,
      sequenceOf,
      ...(inbox && { writeToInbox: (operations, limits) => this.#writeToInbox(operations, limits) }),
      writeInTransaction: async (transaction, operations) => {
        calls.assertOpen('writing in a transaction');
        await writeInTransaction(transaction, operations, this.#link.keyName);
      },
    });
    this.#client = actors;
    this.#options.onClient?.(actors.client);
    const [failure] = (await this.startNodes(host.nodes)).values();
    if (failure !== undefined) throw failure;
    await joined;
    return actors;
  }

  status(
    count: () => Promise<readonly (Counted | undefined)[]>,
  ): Promise<Omit<PostgresActorSystemStatus, 'version'>> {
    return this.calls.run('the status request', async () => {
      const counters = await count();
      const link = this.#link;
      const { id: self, node, shards } = this.#options;
      const processes = (link.state?.members ?? []).map(
        ({ id, ...member }): ProcessStatus => ({
          id,
          isSelf: id === self,
          release: member.release,
          state: stateOf(id === self ? { ...member, problem: link.state!.problem } : member),
          shards: link.shardsOf(id).length,
          inMemory: totalOf('inMemory', counters, link.shardsOf(id).map(Number)),
          deadLetters: totalOf('deadLetters', counters, link.shardsOf(id).map(Number)),
        }),
      );
      const { inMemory, deadLetters } = processes.find(({ isSelf }) => isSelf) ?? {};
      return {
        threads: [{ thread: Number(node), up: this.topology.isUp(node), inMemory, deadLetters }],
        shards,
        unowned: processes.reduce((left, process) => left - process.shards, shards),
        processes,
        problem: link.problem?.message,
      };
    });
  }

  async processes(counters: readonly (Counted | undefined)[]): Promise<Processes> {
    const { shards, processes, problem } = await this.status(async () => counters);
    // The health of the processes matters most while the database cannot be read.
    const details = problem === undefined ? await this.#options.inbox?.processes().catch(() => []) : [];
    const link = this.#link;
    return {
      shards,
      processes: processes.map(({ id, isSelf, release, state }) => ({
        ...details?.find((row) => row.id === id),
        ...{ id, isSelf, release, state },
        ...(isSelf && thisProcess()),
        problem: isSelf ? problem : link.state?.members.find((member) => member.id === id)?.problem?.message,
        ...workOf(counters, link.shardsOf(id).map(Number), id, `${HOLDERS}${id}`),
      })),
    };
  }

  override close(): Promise<void> {
    this.#client?.close();
    this.#link.gateway.close();
    return super.close();
  }

  async #writeToInbox(operations: readonly Operation[], limits: CallLimits): Promise<void> {
    const { gateway, keyName } = this.#link;
    await this.#options.inbox!.write(operations, keyName, limits);
    for (const shard of new Set(operations.map((operation) => placeActor(keyOf(operation), gateway.nodes))))
      gateway.send(SYSTEM_NAME, shard, { type: 'readInbox' } satisfies ReadInbox);
  }
}

function stateOf({
  release,
  isLeaving,
  isLatest,
  problem,
}: Omit<MemberSummary, 'id'>): ProcessStatus['state'] {
  if (isLeaving) return problem === undefined ? 'leaving' : 'failing';
  if (release === undefined) return 'connected';
  return isLatest ? 'running' : 'outdated';
}
