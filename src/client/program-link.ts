import type { Envelope, Message } from '../../actors/core/address.ts';
import { packFrames } from '../../actors/encoding/codec.ts';
import { SynodError } from '../../actors/support/errors.ts';
import { REPLICAS_DIFFER } from '../../machines/replication/errors.ts';
import type {
  FromProgram,
  ProgramPing,
  RunLost,
  RunsElsewhere,
  ToProgram,
} from '../../machines/replication/primary/messages.ts';
import { HOSTED } from '../../machines/replication/primary/messages.ts';
import { programRoleOf } from '../../machines/replication/primary/replicated-program.ts';
import { sizeMark } from '../../machines/shared/limits.ts';
import { SilentApplicationError } from '../errors.ts';
import { Backoff } from './call.ts';
import { Gateway, type GatewayUser } from './gateway.ts';

export interface ProgramLinkOptions {
  /**
   * The name under which the link joins the cluster's gateway, and under which users join the program's
   * gateway.
   */
  readonly name: string;
  /** The application that the program belongs to. */
  readonly application: string;
  /** The program's role that serves clients. */
  readonly clientRole: string;
  /**
   * Returns whether a message is read-only. Such a message is served only after the node has confirmed its
   * leadership.
   */
  readonly isRead: (message: Message) => boolean;
}

const NO_FRAME = new Uint8Array();

/**
 * Connects clients to a program that runs only on the current leader. Clients see the program as a single
 * node that restarts with each new run.
 */
export class ProgramLink implements GatewayUser {
  /** The gateway that the program's clients join. */
  readonly gateway: Gateway;
  readonly #cluster: Gateway;
  readonly #options: ProgramLinkOptions;
  readonly #backoff: Backoff;
  /** The nodes that have responded since their start, and therefore have the application. */
  readonly #responded = new Set<string>();
  /** The latest known run, and the node that hosts it. */
  #run = 0;
  #node = '';
  #isConnected = false;
  /** Why the leader does not run the program, if it has said so since the last run. */
  #whyDiffers: string | undefined;
  /** Whether a message has been sent since the last response. */
  #isWaiting = false;

  constructor(cluster: Gateway, options: ProgramLinkOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#backoff = new Backoff(cluster.clock.now());
    const { clients, clock, random } = cluster;
    const send = (_node: string, envelopes: readonly Envelope[]) => this.#send(envelopes);
    const hold = () => cluster.hold();
    const host = {
      nodes: [HOSTED],
      clients,
      clock,
      random,
      send,
      hold,
      get replacement() {
        return cluster.replacement;
      },
    };
    this.gateway = new Gateway(host, options.clientRole, cluster.outages);
    cluster.outages.programCauses.add(this.#causeOf);
    cluster.join(options.name, this);
    this.#probeAll();
  }

  /** The name under which the program's clients join. */
  get name(): string {
    return this.#options.name;
  }

  receive(message: Message, node: string): void {
    if (message.type === 'runsElsewhere')
      this.#whyDiffers = (message as RunsElsewhere).whyDiffers ?? this.#whyDiffers;
    if (message.type === 'runsElsewhere' && node === this.#node) this.#disconnect();
    if (message.type === 'runLost' && (message as RunLost).run === this.#run) this.#forgetRun();
    if (message.type === 'programPong') this.#noteResponse(node);
    if (message.type !== 'fromProgram') return;
    const { run, envelopes } = message as FromProgram;
    // Ignore a late message from a previous run.
    if (run < this.#run) return;
    this.#isWaiting = false;
    if (run > this.#run) this.#disconnect();
    if (!this.#isConnected) {
      this.#run = run;
      this.#node = node;
      this.#isConnected = true;
      this.#whyDiffers = undefined;
      this.gateway.nodeStarted(HOSTED);
    }
    this.gateway.receive(envelopes, HOSTED);
  }

  tick(nowMs: number): boolean {
    const isWaiting = this.#isWaiting || !this.#isConnected;
    // The node may be hung or partitioned, and another node may have become the leader.
    if (isWaiting && this.#backoff.retryIfDue(nowMs)) this.#probeAll();
    return isWaiting;
  }

  nodeStarted(node: string): void {
    this.#responded.delete(node);
    this.#probe(node);
  }

  nodeEnded(node: string): void {
    this.#responded.delete(node);
    if (node === this.#node) this.#disconnect();
  }

  close(): void {
    this.gateway.close();
    this.#cluster.outages.programCauses.delete(this.#causeOf);
    this.#cluster.leave(this.#options.name);
  }

  readonly #causeOf = (needed: readonly string[], ms: number): SynodError | undefined => {
    if (this.#isConnected || !needed.includes(HOSTED)) return undefined;
    const { nodes, outages } = this.#cluster;
    // These are likelier causes, which the caller reports.
    if (outages.voters?.isConnected() === false || outages.withStorageErrors(ms).length > 0) return undefined;
    if (this.#whyDiffers !== undefined) return new SynodError(REPLICAS_DIFFER, this.#whyDiffers);
    const silent = nodes.find((node) => this.#cluster.isUp(node) && !this.#responded.has(node));
    return silent === undefined ? undefined : new SilentApplicationError(silent, this.#options.application);
  };

  #noteResponse(node: string): void {
    if (this.#responded.has(node)) return;
    this.#responded.add(node);
    this.#probe(node);
  }

  #forgetRun(): void {
    this.#run = 0;
    if (this.#isConnected) this.#disconnect();
    else this.#probeAll();
  }

  #disconnect(): void {
    if (!this.#isConnected) return;
    this.#isConnected = false;
    this.gateway.nodeEnded(HOSTED);
    this.#probeAll();
  }

  /**
   * Asks every node whether it runs the program. A node that starts the program later notifies the link
   * unprompted.
   */
  #probeAll(): void {
    for (const node of this.#cluster.nodes) this.#probe(node);
  }

  #probe(node: string): void {
    if (this.#responded.has(node))
      this.#post(node, { type: 'toProgram', run: this.#run, frame: NO_FRAME, isRead: false });
    else this.#post(node, { type: 'programPing' });
  }

  #send(envelopes: readonly Envelope[]): void {
    const { isRead } = this.#options;
    for (const reads of [false, true]) {
      const matching = envelopes.filter(({ message }) => isRead(message) === reads);
      for (const frame of matching.length === 0 ? [] : packFrames(matching))
        this.#post(this.#node, {
          type: 'toProgram',
          run: this.#run,
          frame,
          isRead: reads,
          ...sizeMark(frame.byteLength),
        });
    }
  }

  #post(node: string, message: ToProgram | ProgramPing): void {
    const { name, application } = this.#options;
    if (!this.#isWaiting) this.#backoff.reset(this.#cluster.clock.now());
    this.#isWaiting = true;
    this.#cluster.send(name, node, message, programRoleOf(application));
  }
}
