import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { paxosModel } from './model.ts';
import { sampler } from './sampler.ts';
import { paxos } from './simulation.ts';
import { view } from './view.ts';

/** Multi-Paxos, whose roles are in machines/paxos. */
export const protocol: BuiltInProtocol = { ...paxos, model: paxosModel, display: { view, sampler } };
