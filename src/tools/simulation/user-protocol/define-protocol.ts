import {
  callback,
  checkOptions,
  flag,
  listOf,
  milliseconds,
  oneOf,
  optionsOf,
  type Rule,
  required,
  text,
  whole,
} from '../../../../actors/support/options.ts';
import { PROGRAM_RULES } from '../../../cluster/programs/start-program.ts';
import { BadOptionError } from '../../../errors.ts';
import { CONSISTENCY_MODEL } from '../../checks/models.ts';
import { RECOVERY_MS_MAX } from '../experiment-defaults.ts';
import type { SimulatedProtocol, SystemOptions } from '../system.ts';
import { faultsOf, SUPPORTED_FAULTS } from './assumptions.ts';
import type { Assumptions, NodeTable, ProtocolDefinition, SlowWorldLimits } from './definition.ts';
import { ProgramSystem } from './program-system.ts';
import { INVARIANTS } from './properties.ts';

/** The result of {@link defineProtocol}. */
export interface DefinedProtocol extends SimulatedProtocol {
  readonly definition: ProtocolDefinition;
}

const PREDICATES: Rule = { expected: 'an object that maps names to functions', accepts: INVARIANTS.accepts };

/** The injector waits for up to 600 ms and 12 events, and the clients cause an event at least every 40 ms. */
const INJECTION_GAP_MS_MAX = 1200;

function nonEmptyListOf(what: string, accepts: Rule['accepts']): Rule {
  const list = listOf(what, accepts);
  return {
    expected: `a non-empty array of ${what}`,
    accepts: (value) => list.accepts(value) && (value as readonly unknown[]).length > 0,
  };
}

function isNodeNumber(name: unknown): boolean {
  return typeof name === 'string' && /^(?:0|[1-9]\d*)$/.test(name);
}

const DEFINITION = required(
  optionsOf<ProtocolDefinition>({
    ...PROGRAM_RULES,
    messages: required(nonEmptyListOf('message types', text.accepts)),
    workload: required(callback),
    invariants: {
      ...INVARIANTS,
      isRequired: false,
      accepts: (value) => callback.accepts(value) || INVARIANTS.accepts(value),
    },
    operations: {
      expected: 'an array of operations, or a function that returns one',
      accepts: (value) => callback.accepts(value) || Array.isArray(value),
    },
    sometimes: PREDICATES,
    eventually: PREDICATES,
    keepsDone: listOf('roles', text.accepts),
    assumes: optionsOf<Assumptions>({
      timelyMessages: flag,
      crashStop: whole(0),
      downMax: whole(0),
      reliable: listOf("names of nodes, such as '0',", isNodeNumber),
    }),
    constraint: callback,
    deadlockFree: flag,
    times: listOf('field names', text.accepts),
    model: CONSISTENCY_MODEL,
    sizes: nonEmptyListOf('positive integers', whole(1).accepts),
    clients: whole(1),
    faults: listOf(`the faults ${SUPPORTED_FAULTS.join(', ')}`, oneOf(SUPPORTED_FAULTS).accepts),
    slowWorld: optionsOf<SlowWorldLimits>({ healthyNodes: whole(1), bytesPerOperationMax: whole(1) }),
    recoveryMsMax: milliseconds(1),
    table: optionsOf<NodeTable>({ title: required(text), role: required(text), cells: required(callback) }),
  }),
);

/**
 * Describes how to test a program in the simulator and the model checker. Export the result as `protocol`, and pass the module to
 * `synod simulate`, `synod search`, `synod explore`, `checkProtocol` or `exploreProtocol`.
 *
 * @throws BadOptionError if an option is invalid.
 * @example
 * ```ts
 * export const protocol = defineProtocol({
 *   name: 'election',
 *   program: new URL('./election.ts', import.meta.url),
 *   messages: ['vote'],
 *   workload: ({ request }) => request('0/server', { type: 'getLeader' }),
 *   invariants: {
 *     'at most one leader': ({ actors }) => actors('server').filter(({ value }) => value === 'leader').length <= 1,
 *   },
 * });
 * ```
 */
export function defineProtocol(definition: ProtocolDefinition): DefinedProtocol {
  checkOptions(DEFINITION, definition);
  const { name, messages, sizes = [3], assumes, recoveryMsMax = RECOVERY_MS_MAX } = definition;
  const nodes = Math.max(...sizes);
  if (assumes?.reliable?.some((node) => Number(node) >= nodes))
    throw new BadOptionError(
      'assumes.reliable',
      assumes.reliable,
      `names of nodes from '0' to '${nodes - 1}'`,
    );
  if (definition.slowWorld !== undefined && assumes?.timelyMessages)
    throw new BadOptionError(
      'slowWorld',
      definition.slowWorld,
      'undefined, because the protocol assumes timelyMessages',
    );
  const { healthyNodes = 0 } = definition.slowWorld ?? {};
  if (healthyNodes > nodes)
    throw new BadOptionError('slowWorld.healthyNodes', healthyNodes, `at most the largest size, ${nodes}`);
  const faults = faultsOf(definition);
  return {
    name,
    faults: definition.slowWorld === undefined ? faults : [...faults, 'slow-world'],
    faultsAtStart: faults,
    hasShortRuns: true,
    crashStop: assumes?.crashStop,
    downMax: assumes?.downMax,
    reliable: assumes?.reliable,
    steps: messages,
    recoveryMsMax,
    injectionGapMsMax: INJECTION_GAP_MS_MAX,
    definition,
    sizes: () => sizes,
    create: (options: SystemOptions) => new ProgramSystem(definition, options),
  };
}

export function isDefinedProtocol(protocol: SimulatedProtocol): protocol is DefinedProtocol {
  return 'definition' in protocol;
}
