import type { Envelope, Message } from '../../../../actors/core/address.ts';
import { CLIENTS } from '../../../../actors/core/host.ts';
import { packFrames, unpackFrame } from '../../../../actors/encoding/codec.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { sizeMark } from '../../../../machines/shared/limits.ts';
import { Gateway, type GatewayUser } from '../../../client/gateway.ts';
import { NodeDownError } from '../../../errors.ts';
import { SHARD } from '../../messages/client-messages.ts';
import {
  type FromShardFrame,
  MEMBER,
  type MemberState,
  type Problem,
  type ToShardFrame,
} from '../fleet/link-messages.ts';
import { PostgresError } from './errors.ts';

export interface MemberLinkOptions {
  readonly id: string;
  /** The node that runs the member. */
  readonly node: string;
  readonly shards: number;
}

/** Connects the clients of a process to all shards through its member. They see each run of a shard as a restart. */
export class MemberLink implements GatewayUser {
  /** The gateway that clients join. Its nodes are the shards. */
  readonly gateway: Gateway;
  /** Resolves when the member has its first shards, and rejects if it cannot use the database. */
  readonly joined: Promise<void>;
  /** The key with which this process writes, or '' for none. Undefined while the schema is too old to have keys. */
  keyName: string | undefined;
  readonly #outer: Gateway;
  readonly #options: MemberLinkOptions;
  /** The latest known run of each shard. */
  readonly #runs: number[];
  /** For each shard, the last problem of its owner or of this member, and when it ended. */
  readonly #problems = new Map<number, { readonly problem: Problem; untilMs: number }>();
  #state: MemberState | undefined;
  #settleJoined!: (problem: SynodError | undefined) => void;

  /** @param outer The gateway to the member's node. */
  constructor(outer: Gateway, options: MemberLinkOptions) {
    const { id, shards } = options;
    this.#outer = outer;
    this.#options = options;
    this.#runs = Array.from({ length: shards }, () => 0);
    this.joined = new Promise((resolve, reject) => {
      this.#settleJoined = (problem) => (problem === undefined ? resolve() : reject(problem));
    });
    this.joined.catch(() => {});
    const host = {
      nodes: this.#runs.map((_, shard) => String(shard)),
      clients: `${CLIENTS}:${id}`,
      clock: outer.clock,
      random: outer.random,
      send: (shard: string, envelopes: readonly Envelope[]) => this.#send(Number(shard), envelopes),
      hold: () => outer.hold(),
      causeOf: (needed: readonly string[], ms: number) =>
        this.problem ?? this.#lastProblemOf(needed, ms) ?? this.#unowned(needed),
    };
    this.gateway = new Gateway(host, SHARD);
    outer.join(id, this);
  }

  /** The last state of the member, or undefined while its thread is down. */
  get state(): MemberState | undefined {
    return this.#state;
  }

  /** Why this process cannot use the database, if that is known. */
  get problem(): SynodError | undefined {
    if (!this.#outer.isUp(this.#options.node)) return new NodeDownError(this.#options.node);
    const { problem, lapse } = this.#state ?? {};
    if (problem === undefined)
      return lapse === undefined ? undefined : new PostgresError('SYNOD_LEASE_LOST', lapse);
    return errorOf(problem);
  }

  /** Returns the sequence number of a shard as of the last renewal. It changes with each commit that writes. */
  readonly sequenceOf = (shard: string): number | undefined => this.#state?.shards[Number(shard)]?.sequence;

  /** Returns the shards that a member owns. */
  shardsOf(member: string): string[] {
    return this.gateway.nodes.filter((_, shard) => this.#state?.shards[shard]?.owner === member);
  }

  receive(message: Message): void {
    if (message.type === 'memberState') this.#noteState(message as MemberState);
    if (message.type !== 'fromShard') return;
    const { shard, run, frame } = message as FromShardFrame;
    if (run < this.#runs[shard]!) return;
    this.#noteRun(shard, run);
    this.gateway.receive(unpackFrame(frame), String(shard));
  }

  nodeEnded(): void {
    if (this.#outer.isUp(this.#options.node)) return;
    this.#settleJoined(this.problem);
    this.#state = undefined;
    for (const shard of this.gateway.nodes) this.gateway.nodeEnded(shard);
  }

  #noteState(state: MemberState): void {
    this.#state = state;
    if (state.shards.length > 0) this.keyName = state.keyName;
    // A process that has stalled through the migration gets no further view.
    if (state.problem?.code === 'SYNOD_ENCRYPTION_KEY') this.keyName ??= '';
    if (state.problem !== undefined || !state.isClaiming) this.#settleJoined(state.problem && this.problem);
    const problems = new Map(state.members.map(({ id, problem }) => [id, problem]));
    for (const [shard, { run, owner }] of state.shards.entries()) {
      const problem =
        state.problem ?? (state.failure?.shard === shard ? state.failure : problems.get(owner!));
      const last = this.#problems.get(shard);
      if (problem !== undefined) this.#problems.set(shard, { problem, untilMs: Number.POSITIVE_INFINITY });
      else if (last !== undefined) last.untilMs = Math.min(last.untilMs, this.#outer.clock.now());
      // A frame may have revealed a later run than the view has.
      if (run < this.#runs[shard]!) continue;
      if (owner !== undefined) this.#noteRun(shard, run);
      else if (this.gateway.isUp(String(shard))) this.gateway.nodeEnded(String(shard));
    }
  }

  #noteRun(shard: number, run: number): void {
    const node = String(shard);
    if (run === this.#runs[shard] && this.gateway.isUp(node)) return;
    this.#runs[shard] = run;
    this.gateway.nodeStarted(node);
  }

  #send(shard: number, envelopes: readonly Envelope[]): void {
    const { id, node } = this.#options;
    for (const frame of packFrames(envelopes)) {
      const message: ToShardFrame = { type: 'toShard', shard, frame, ...sizeMark(frame.byteLength) };
      this.#outer.send(id, node, message, MEMBER);
    }
  }

  /** Returns the database's last error for one of these shards, if it was current in the last `ms` milliseconds. */
  #lastProblemOf(shards: readonly string[], ms: number): SynodError | undefined {
    const sinceMs = this.#outer.clock.now() - ms;
    const last = shards
      .map((shard) => this.#problems.get(Number(shard)))
      .find((one) => one && one.untilMs >= sinceMs);
    return last && errorOf(last.problem);
  }

  #unowned(shards: readonly string[]): SynodError | undefined {
    const shard = shards.find((name) => !this.gateway.isUp(name));
    if (shard === undefined) return undefined;
    return new PostgresError(
      'SYNOD_NO_OWNER',
      `no process runs shard ${shard}. Start one with createActorSystem on the same schema, or wait for the takeover`,
    );
  }
}

function errorOf({ code, message }: Problem): SynodError {
  return new PostgresError(code as `SYNOD_${string}`, message);
}
