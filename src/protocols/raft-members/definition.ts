import { protocol as raft } from '../raft/definition.ts';
import { raftMembersModel } from '../raft/model.ts';
import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';

/** Raft, with a model in which the members change. */
export const protocol: BuiltInProtocol = { ...raft, model: raftMembersModel };
