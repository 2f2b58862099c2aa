// Messages between the thread of a member and the clients in its process. Any of them may be lost.
import { type Address, addressOf } from '../../../../actors/core/address.ts';

/** The role of a member on its node. */
export const MEMBER = 'member';

/** Precedes the id of a member in the node part of its holders' addresses. */
export const HOLDERS = 'holders:';

export function holderAddressOf(member: string, holder: string, shard: number): Address {
  return addressOf(`${HOLDERS}${member}`, holder, String(shard));
}

export type ToShardFrame = { readonly type: 'toShard'; readonly shard: number; readonly frame: Uint8Array };

export type FromShardFrame = {
  readonly type: 'fromShard';
  readonly shard: number;
  readonly run: number;
  readonly frame: Uint8Array;
};

/** Why a member cannot use the database. */
export interface Problem {
  readonly code: string;
  readonly message: string;
}

export interface MemberSummary {
  readonly id: string;
  readonly release: string | undefined;
  readonly isLeaving: boolean;
  /** Whether shards may move to this member. */
  readonly isLatest: boolean;
  /** What another member has reported. */
  readonly problem: Problem | undefined;
}

/** Sent after each attempt to renew the lease. */
export type MemberState = {
  readonly type: 'memberState';
  readonly members: readonly MemberSummary[];
  /** The current run and sequence number of each shard, and its owner if that has a lease. */
  readonly shards: readonly {
    readonly run: number;
    readonly sequence: number;
    readonly owner: string | undefined;
  }[];
  /** Whether the member is about to claim shards. */
  readonly isClaiming: boolean;
  /** Set if a shard of this member has just failed. */
  readonly failure?: (Problem & { readonly shard: number }) | undefined;
  /** As in the member's last view. */
  readonly keyName?: string | undefined;
  /** Set from when the member has lost its lease until it has a new one. */
  readonly lapse: string | undefined;
  readonly problem: Problem | undefined;
};
