import type { Envelope } from '../../../actors/core/address.ts';
import { type Address, addressOf } from '../../../actors/core/address.ts';
import { CLIENTS } from '../../../actors/core/host.ts';
import type { Random } from '../../../actors/core/world.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import { CorruptRecordError, RoleFailedError } from '../../../actors/support/errors.ts';
import { isError } from '../../../actors/support/realms.ts';
import { Gateway } from '../../client/gateway.ts';
import type { SystemOptions } from '../../tools/simulation/system.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { hasDamagedDisk } from '../../tools/simulation/watch/disk-watch.ts';
import { ViolationRecorder } from '../../tools/simulation/watch/violation-recorder.ts';

/**
 * Base class of the simulated clusters of all protocols. Records node failures as violations, and supports
 * distant clients. A distant client behaves like a client in another process: it discovers nodes by itself
 * and is not notified of crashes.
 */
export abstract class WatchedWorld implements AsyncDisposable {
  abstract readonly host: SimulatedHost;
  readonly violations = new ViolationRecorder();
  readonly #distant = new Map<Address, Gateway>();

  /** The current nodes. */
  get nodes(): readonly string[] {
    return this.host.nodes;
  }

  abstract [Symbol.asyncDispose](): Promise<void>;

  /** Breaks the connections of some distant clients to a node for `ms`. What they have sent may still arrive. */
  disconnect(node: string, ms: number, random: Random): void {
    for (const gateway of this.#distant.values()) {
      if (random.next() < 0.3 || !gateway.isUp(node)) continue;
      gateway.nodeEnded(node);
      this.host.clock.after(ms, () => gateway.nodeStarted(node));
    }
  }

  /** The name of the next distant client. */
  protected get nextDistantName(): string {
    return `distant-${this.#distant.size}`;
  }

  /** Creates a gateway through which a distant client talks to the given role on each node. */
  protected distantGateway(client: string, role: string): Gateway {
    const gateway = new Gateway(this.host, role);
    for (const node of this.nodes) gateway.nodeStarted(node);
    this.#distant.set(addressOf(CLIENTS, client), gateway);
    return gateway;
  }

  protected gatewayOf(client: Address): Gateway | undefined {
    return this.#distant.get(client);
  }

  protected notifyDistantClients(startedNode: string): void {
    for (const gateway of this.#distant.values()) gateway.nodeStarted(startedNode);
  }

  protected closeDistantClients(): void {
    for (const gateway of this.#distant.values()) gateway.close();
  }

  /** Routes envelopes for distant clients to their gateways, bypassing the handlers attached to the host. */
  protected routeToDistantClients(onReceived: (envelopes: readonly Envelope[]) => void = () => {}): void {
    const { host } = this;
    const attach = host.attach.bind(host);
    host.attach = (handlers) =>
      attach({
        ...handlers,
        receive: (envelopes, from) => {
          onReceived(envelopes);
          handlers.receive(
            envelopes.filter(({ to }) => !this.#distant.has(to)),
            from,
          );
          for (const envelope of envelopes) {
            // All clients share their links, so a transfer delays each of them.
            const isForAll = envelope.message.type === 'synod.receiving';
            for (const gateway of isForAll ? this.#distant.values() : [this.#distant.get(envelope.to)])
              if (gateway?.isUp(from)) gateway.receive([envelope], from);
          }
        },
      });
  }

  protected recordFailure(node: string, error: unknown): void {
    // The error of a start goes to its caller instead.
    const message = isError(error) ? error.message : String(error ?? 'it has failed to start');
    this.violations.record(new Violation('nodes do not fail', `${node}: ${message}`));
  }

  /** Returns whether a node stopped because it read a corrupt record, which is the expected behavior. */
  protected hasReadDamage(node: string, error: unknown): boolean {
    const cause = error instanceof RoleFailedError ? error.cause : error;
    return hasDamagedDisk(this.host, node) && cause instanceof CorruptRecordError;
  }
}

/** Base class of the systems of all protocols. */
export abstract class WatchedSystem<World extends WatchedWorld> {
  protected readonly options: SystemOptions;
  protected readonly world: World;

  constructor(options: SystemOptions, world: World) {
    this.options = options;
    this.world = world;
  }

  get host(): World['host'] {
    return this.world.host;
  }

  get violations(): ViolationRecorder {
    return this.world.violations;
  }

  get nodes(): readonly string[] {
    return this.world.nodes;
  }

  disconnect(node: string, ms: number, random: Random): void {
    this.world.disconnect(node, ms, random);
  }

  abstract mayLoseFiles(node: string): boolean;
  abstract checkIdle(): Promise<void>;

  async close(): Promise<void> {
    await this.world[Symbol.asyncDispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** A system that starts and crashes its nodes through the cluster API. */
export abstract class ClusterSystem<
  World extends WatchedWorld & {
    readonly cluster: {
      start(): Promise<void>;
      crash(node: number): Promise<void>;
      restart(node: number): Promise<void>;
    };
  },
> extends WatchedSystem<World> {
  start(): Promise<void> {
    return this.world.cluster.start();
  }

  crash(node: string): Promise<void> {
    return this.world.cluster.crash(Number(node));
  }

  restart(node: string): Promise<void> {
    return this.world.cluster.restart(Number(node));
  }
}

/** Returns the sizes that are greater than 0, keyed by node and name. */
export function nonZero(
  sizes: Iterable<readonly [node: string, sizes: Readonly<Record<string, number>>]>,
): Record<string, number> {
  const found: Record<string, number> = {};
  for (const [node, ofNode] of sizes)
    for (const [name, size] of Object.entries(ofNode)) if (size > 0) found[`${node} ${name}`] = size;
  return found;
}
