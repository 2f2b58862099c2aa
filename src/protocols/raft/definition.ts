import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { raftModel } from './model.ts';
import { sampler } from './sampler.ts';
import { raft } from './simulation.ts';
import { view } from './view.ts';

/** Raft, whose roles are in machines/raft. */
export const protocol: BuiltInProtocol = { ...raft, model: raftModel, display: { view, sampler } };
