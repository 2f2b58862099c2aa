import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { protocol as raft } from './definition.ts';
import { raftMembersModel } from './model.ts';

/** Raft, with a model in which the members change. */
export const protocol: BuiltInProtocol = { ...raft, model: raftMembersModel };
