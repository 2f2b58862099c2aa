import { importModule } from '../../../../../actors/support/import-module.ts';
import type { LeaseStream } from '../../../../../machines/replication/primary/leases/lease-stream.ts';
import type { LeasedWorkers } from '../../../../../machines/replication/primary/leases/leased-workers.ts';
import type { Balancer } from '../../../../../src/durable/shard/executors/balancer.ts';
import type { Executors } from '../../../../../src/durable/shard/executors/executors.ts';
import type { Transaction } from '../../../../../src/durable/shard/storage/transaction.ts';
import { ASSIGNED, EXCLUSIVE } from '../../../../../src/protocols/durable/partitions/invariants.ts';
import type { FaultName } from '../../../../../src/tools/simulation/faults/index.ts';
import { moduleBeside } from '../../../../files.ts';
import { type ActorBug, patch } from './actor-bugs.ts';

export interface PartitionBug extends ActorBug {
  /** The only fault that it takes to reveal the bug. */
  readonly fault: FaultName;
}

/** The private side of a `LeasedWorker`. */
interface OpenLease {
  readonly stream: LeaseStream;
  readonly listener: { receive(frame: Uint8Array): void };
}

export const PARTITION_BUGS: readonly PartitionBug[] = [
  {
    what: 'a shard accepts the reports of an executor whose lease has ended',
    fault: 'delay',
    invariants: ['Events are processed exactly once'],
    async plant() {
      const workers = await prototypeOf<LeasedWorkers>(
        'machines/replication/primary/leases/leased-workers',
        'LeasedWorkers',
      );
      const executors = await prototypeOf<Executors>('src/durable/shard/executors/executors', 'Executors');
      const { receive } = workers;
      const ended = new Map<number, OpenLease>();
      let owner: LeasedWorkers | undefined;
      return together(
        patch(executors, {
          disconnect(this: Executors, link) {
            ended.set(link.epoch, link.worker as unknown as OpenLease);
            this.links.delete(link);
          },
        }),
        patch(workers, {
          receive(this: LeasedWorkers, message) {
            if (owner !== this) ended.clear();
            owner = this;
            if (message.type === 'leaseData') {
              const lease = ended.get(message.epoch);
              for (const item of lease?.stream.receive(message) ?? [])
                if (item[0] === 'frame') lease!.listener.receive(item[1]);
            }
            receive.call(this, message);
          },
        }),
      );
    },
  },
  {
    what: 'a leader ends a lease before it has expired on its node',
    fault: 'cut',
    invariants: [EXCLUSIVE],
    async plant() {
      const workers = await prototypeOf<LeasedWorkers>(
        'machines/replication/primary/leases/leased-workers',
        'LeasedWorkers',
      );
      const { tick } = workers;
      return patch(workers, {
        tick(this: LeasedWorkers) {
          tick.call(this);
          tick.call(this);
        },
      });
    },
  },
  {
    what: 'a partition runs before its assignment is committed',
    fault: 'crash',
    invariants: [ASSIGNED],
    async plant() {
      const balancer = await prototypeOf<Balancer>('src/durable/shard/executors/balancer', 'Balancer');
      const transaction = await prototypeOf<Transaction>(
        'src/durable/shard/storage/transaction',
        'Transaction',
      );
      const { advance } = balancer;
      return patch(balancer, {
        advance(this: Balancer) {
          using _hasty = patch(transaction, {
            afterDurable(this: Transaction, run) {
              this.require();
              run();
            },
          });
          advance.call(this);
        },
      });
    },
  },
];

/** Loads a class the way a simulated host does, because a TypeScript loader may give this file a separate copy. */
async function prototypeOf<Instance>(path: string, name: string): Promise<Instance> {
  const module = await importModule(moduleBeside(`../../../../../${path}`, import.meta.url).href);
  return (module[name] as { readonly prototype: Instance }).prototype;
}

function together(...patches: readonly Disposable[]): Disposable {
  return {
    [Symbol.dispose]() {
      for (const planted of patches) planted[Symbol.dispose]();
    },
  };
}
