import {
  anything,
  callback,
  checkOption,
  milliseconds,
  object,
  optionsOf,
  type Rule,
  type Rules,
  required,
  whole,
} from '../../../actors/support/options.ts';
import { REPLICATE_RULE } from '../backends/replicated/start-replicated.ts';
import { machinesOf } from '../executor/module/machines-module.ts';
import { SERVICE_RULES } from '../services/options.ts';
import { ACTOR_RULES } from '../settings.ts';
import type { AnyTestOptions, TestCode } from './types.ts';

const MACHINES: Rule = required({
  expected: 'the machines by name, as in `{ order }`, or a module imported with `import * as machines`',
  accepts: (value) => object.accepts(value) && Object.keys(machinesOf(value as never)).length > 0,
});

const REPLICATE: Rule = {
  expected: 'an object with `protocol` and `nodes`',
  accepts: (value) =>
    object.accepts(value) && !('node' in (value as object) || 'members' in (value as object)),
  checkInside: (value, name) => checkOption(REPLICATE_RULE, value, name),
};

const CODE_RULES: Rules<TestCode<unknown>> = { machines: MACHINES, provide: object, config: anything };

export const CODE_OPTIONS: Rule = required(optionsOf(CODE_RULES));

export const TEST_RULES: Rules<AnyTestOptions> = {
  ...CODE_RULES,
  seed: whole(Number.MIN_SAFE_INTEGER),
  threads: whole(1),
  startMs: milliseconds(0),
  realWaitMs: milliseconds(0),
  ...ACTOR_RULES,
  ...SERVICE_RULES,
  onActorFailed: callback,
  onDeadLetter: callback,
  onWarning: callback,
  replicate: REPLICATE,
};
