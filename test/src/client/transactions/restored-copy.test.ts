import { expect } from 'chai';
import type { TransactionClient } from '../../../../src/client/transactions/transaction-client.ts';
import type { CoordinatorKind } from '../../../../src/cluster/transactions/transaction-cluster.ts';
import { TransactionRoles } from '../../../../src/protocols/transactions/transaction-protocol.ts';
import { WatchedTransactions } from '../../../../src/protocols/transactions/watched-transactions.ts';
import { Runner } from '../../../../src/tools/simulation/runner.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';

class Stage implements AsyncDisposable {
  readonly world: WatchedTransactions;
  readonly #runner: Runner;

  constructor(coordinator: CoordinatorKind) {
    this.world = new WatchedTransactions({
      seed: 1,
      protocol: {
        coordinator,
        settings: { expected: 'any settings', accepts: () => true },
        invariants: () => ({ disks: [], groups: [], reportedCommitted() {} }),
        roles: () => new TransactionRoles([]),
      },
      nodes: ['0', '1', '2'],
      settings: {},
      instruments: [],
      isCopied: true,
    });
    this.#runner = new Runner(this.world.host, this.world.violations);
  }

  finish<Result>(promise: Promise<Result>): Promise<Result> {
    return this.#runner.runWhile(promise, 60_000);
  }

  /** Stops all nodes, calls `whileDown`, and starts them again. */
  async restart(whileDown: () => void = () => {}): Promise<void> {
    const { cluster } = this.world;
    await this.#runner.run(100);
    for (const node of cluster.nodes) await this.finish(cluster.crash(node));
    await this.#runner.run(100);
    whileDown();
    await this.finish(Promise.all(cluster.nodes.map((node) => cluster.restart(node))));
  }

  /** Writes a key, again and again until the client has found the leader. */
  async put(client: TransactionClient, key: string, value: string): Promise<void> {
    while ((await this.finish(client.put(key, value)).catch(() => 'failed')) !== 'committed');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.world[Symbol.asyncDispose]();
  }
}

describe('a client of a transaction cluster that is restored from a copy', () => {
  it('cannot commit a read whose version has come to mean another value', async () => {
    await using stage = new Stage('single');
    const { world } = stage;
    await stage.finish(world.cluster.start());
    const copy = world.copy();
    await stage.restart();
    const client = await world.cluster.client();
    await stage.put(client, 'balance', '100');
    const transfer = client.begin();
    expect(await stage.finish(transfer.get('balance'))).to.equal('100');

    await stage.restart(() => world.restore(copy));
    await stage.put(client, 'balance', '5');
    transfer.put('balance', '90');
    const error = await stage.finish(rejectionOf(transfer.commit()));
    expect(error).to.include({ code: 'SYNOD_ABORTED', reason: 'conflict' });
  });

  it('learns the outcome of a transaction in the session of a leader that the copy has never had', async () => {
    await using stage = new Stage('replicated');
    const { world } = stage;
    await stage.finish(world.cluster.start());
    const client = world.distantClient();
    await stage.put(client, 'key', 'in the copy');
    const copy = world.copy();
    for (let count = 0; count < 3; count++) {
      await stage.restart();
      await stage.put(client, 'key', 'lost');
    }

    await stage.restart(() => world.restore(copy));
    expect(await codeOf(stage.finish(client.put('key', 'new', { timeoutMs: 10_000 })))).to.equal(
      'SYNOD_ABORTED',
    );
  });
});
