import { ROLES } from '../../../machines/eventual/program.ts';
import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { eventualModel } from './model.ts';
import { sampler } from './sampler.ts';
import { eventual } from './simulation.ts';
import { view } from './view.ts';

/** The eventually consistent store, whose roles are in machines/eventual. */
export const protocol: BuiltInProtocol = {
  ...eventual,
  model: eventualModel,
  display: { view, sampler },
  variable: {
    roles: ROLES,
    invariants: [
      'acknowledged writes are durable',
      'causal order is transitive',
      'dots are unique',
      'kept versions are concurrent',
    ],
  },
};
