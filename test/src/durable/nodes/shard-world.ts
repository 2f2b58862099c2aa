import type { Envelope } from '../../../../actors/core/address.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { LocalBackend } from '../../../../src/durable/backends/local/local-backend.ts';
import { machinesOf, userCodeOf } from '../../../../src/durable/executor/module/machines-module.ts';
import { actorSystemProgram } from '../../../../src/durable/programs/local.ts';
import type { ActorSettings } from '../../../../src/durable/settings.ts';
import { ActorSystem } from '../../../../src/durable/system/actor-system.ts';
import type { ActorSystemEvents } from '../../../../src/durable/system/base-actor-system.ts';
import {
  type Instrument,
  instrumentedProgram,
} from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { moduleBeside } from '../../../files.ts';
import * as machines from './shard-machines.ts';

const LIMIT_MS = 600_000;

export interface ShardWorldOptions extends ActorSettings, ActorSystemEvents {
  readonly shards?: number;
  readonly isDurable?: boolean;
  readonly instruments?: readonly Instrument[];
  /** The URL of a module that replaces the program of a shard. */
  readonly module?: string;
}

/**
 * Runs an actor system in virtual time, and lets tests count and drop the messages to and from its client.
 */
export class ShardWorld implements AsyncDisposable {
  readonly host: SimulatedHost;
  system!: ActorSystem<typeof machines>;
  readonly #open: () => Promise<ActorSystem<typeof machines>>;
  readonly #instrumented: ReturnType<typeof instrumentedProgram> | undefined;
  /** The types of the messages that the client has sent. */
  readonly sent: string[] = [];
  /** Returns whether to drop a message to or from the client. */
  drops: (envelope: Envelope) => boolean = () => false;

  private constructor({ shards = 1, isDurable = true, instruments, module, ...options }: ShardWorldOptions) {
    const { onActorFailed = () => {}, onDeadLetter, onWarning, ...settings } = options;
    const program = actorSystemProgram({
      ...settings,
      machines: moduleBeside('./shard-machines', import.meta.url).href,
      isDurable,
    });
    this.#instrumented = instruments && instrumentedProgram(program, instruments, { isComplete: true });
    const host = new SimulatedHost({
      seed: 1,
      // The host cannot see the messages that tests drop, so it would postpone the polls that recover them.
      skipIdle: false,
      nodes: Array.from({ length: shards }, (_, node) => String(node)),
      journal: isDurable ? 'lmdb' : 'memory',
      program: this.#instrumented?.reference ?? { ...program, ...(module && { module }) },
    });
    const [send, attach] = [host.send.bind(host), host.attach.bind(host)];
    const undropped = (envelopes: readonly Envelope[]) =>
      envelopes.filter((envelope) => !this.drops(envelope));
    host.send = (node, envelopes) => {
      this.sent.push(...envelopes.map(({ message }) => message.type));
      send(node, undropped(envelopes));
    };
    host.attach = (handlers) =>
      attach({ ...handlers, receive: (envelopes, from) => handlers.receive(undropped(envelopes), from) });
    this.host = host;
    const callbacks = { onActorFailed, onDeadLetter, ...(onWarning && { onWarning }) };
    const { codecs } = userCodeOf(machines);
    const client = { machines: machinesOf(machines), clientId: 'test', codecs, ...callbacks };
    this.#open = () => ActorSystem.open(new LocalBackend(host, callbacks), client);
  }

  static async start(options: ShardWorldOptions = {}): Promise<ShardWorld> {
    const world = new ShardWorld(options);
    world.system = await world.until(world.#open());
    await world.pass(100);
    return world;
  }

  until<Value>(promise: Promise<Value>): Promise<Value> {
    return this.host.runWhile(promise, LIMIT_MS);
  }

  pass(ms: number): Promise<void> {
    return this.host.run(this.host.clock.now() + ms);
  }

  async restart(shard = 0): Promise<void> {
    await this.until(this.system.crash(shard));
    await this.until(this.system.restart(shard));
  }

  /** Returns the number of flushes from the start of `work` until shortly after it completes. */
  async flushesOf(work: () => Promise<unknown>): Promise<number> {
    const flushes = async () => (await this.until(this.system.tally())).flushes;
    await this.pass(100);
    const before = await flushes();
    await this.until(work());
    await this.pass(100);
    return (await flushes()) - before;
  }

  /** Returns the number of records in a table of a shard's journal. */
  recordsIn(table: string, shard = 0): number {
    return [...this.host.diskOf(String(shard)).records.from('')].filter(({ key }) => key[0] === table).length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    machines.effects.listener = undefined;
    await this.until(this.system[Symbol.asyncDispose]());
    this.#instrumented?.[Symbol.dispose]();
  }
}
