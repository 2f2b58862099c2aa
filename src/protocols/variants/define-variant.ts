import type { Effects } from '../../../actors/core/effects.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import {
  callback,
  checkOptions,
  oneOf,
  optionsOf,
  type Rule,
  recordOf,
  required,
  whole,
} from '../../../actors/support/options.ts';
import { NODES_MAX } from '../../cluster/cluster-options.ts';
import { PROGRAM_RULES } from '../../cluster/programs/start-program.ts';
import { CLUSTER_PROTOCOL_NAMES, type ClusterProtocolName } from '../../tools/built-in-protocols.ts';
import type { Invariants } from '../../tools/simulation/user-protocol/definition.ts';
import type { Variant } from '../../tools/simulation/variant.ts';
import { applyInstruments, changedRoles } from '../../tools/simulation/watch/instrumented-program.ts';
import { SIMULATED_PROTOCOLS } from '../index.ts';
import { flexibleRules, flexibleSimulation } from '../paxos/flexible.ts';
import type { Quorums } from '../paxos/quorums.ts';
import { samplerFor } from '../paxos/sampler.ts';
import type { BuiltInProtocol } from '../shared/built-in-protocol.ts';
import { replacingRules } from './replaced-rules.ts';
import { variationOf, variedModel, variedSimulation } from './varied-checks.ts';

/** What a guard or an action receives. An action changes `context` in place. */
// biome-ignore lint/suspicious/noExplicitAny: each role has its own context and events.
export type RuleArguments = { readonly context: any; readonly event: any };

/**
 * Replaces a rule. `original` runs the built-in rule, by default with the same arguments.
 *
 * @example
 * // This server grants a vote, but does not store it.
 * const server: RoleReplacements = {
 *   actions: {
 *     grantVote: (_, original) => [original() ?? []].flat().filter(({ effect }) => effect !== 'persist'),
 *   },
 * };
 */
export type Replacement<Result> = (args: RuleArguments, original: (args?: RuleArguments) => Result) => Result;

/** The rules of one role that a variant replaces, by name. */
export interface RoleReplacements {
  readonly guards?: Readonly<Record<string, Replacement<boolean>>>;
  /** An action returns its effects, such as the messages to send and the records to persist. */
  // biome-ignore lint/suspicious/noConfusingVoidType: an action without effects returns nothing.
  readonly actions?: Readonly<Record<string, Replacement<Effects | void>>>;
}

/** The argument of {@link defineVariant}. */
export interface VariantDefinition {
  /** The name in reports and in the inspector. */
  readonly name: string;
  /** The built-in protocol that is varied. */
  readonly of: ClusterProtocolName;
  /** The number of nodes wherever none is given. Required with `quorums`. */
  readonly nodes?: number;
  /** The replaced rules, by role. */
  readonly roles?: Readonly<Record<string, RoleReplacements>>;
  /**
   * For Paxos only. The roles, the invariants and the inspector then use these sizes instead of majorities. A leader still
   * steps down unless a majority responds. Without a majority and both quorums, a command of a script can wait forever.
   */
  readonly quorums?: Quorums;
  /**
   * `false` turns off the built-in invariant of that name. A function replaces that invariant, or adds one. The simulator calls
   * it with `actors` and `messages` after each turn of any node. The model checker does not call it, and says so in a note.
   */
  readonly invariants?: Readonly<Record<string, false | Invariants[string]>>;
}

const RULES = recordOf(required(callback));
const INVARIANT: Rule = required({
  expected: 'a function, or false',
  accepts: (value) => value === false || callback.accepts(value),
});

const DEFINITION = required(
  optionsOf<VariantDefinition>({
    name: PROGRAM_RULES.name,
    of: required(oneOf(CLUSTER_PROTOCOL_NAMES)),
    nodes: whole(1, NODES_MAX),
    roles: recordOf(required(optionsOf<RoleReplacements>({ guards: RULES, actions: RULES }))),
    quorums: optionsOf<Quorums>({ phase1: required(whole(1)), phase2: required(whole(1)) }),
    invariants: recordOf(INVARIANT),
  }),
);

/**
 * Defines a built-in protocol with some other rules. It keeps the clients, the scripts, the invariants and the views. Export the
 * result as `protocol`, and pass the module wherever a tool accepts the name of a protocol.
 *
 * @throws BadOptionError if an option is invalid, or names a role, a rule or an invariant that the protocol lacks.
 * @example
 * ```ts
 * export const protocol = defineVariant({
 *   name: 'careless-raft',
 *   of: 'raft',
 *   roles: { server: { guards: { isUpToDate: () => true } } },
 * });
 * ```
 */
export function defineVariant(definition: VariantDefinition): Variant {
  checkOptions(DEFINITION, definition);
  checkQuorums(definition);
  const { name, of, nodes, roles = {}, quorums } = definition;
  const base = SIMULATED_PROTOCOLS[of] as BuiltInProtocol;
  const { view, sampler } = base.display;
  const instruments = [
    ...(quorums ? [flexibleRules(quorums)] : []),
    replacingRules(base.variable.roles, roles),
  ];
  const variation = variationOf(definition, base.variable, instruments);
  const variant: Variant & Omit<BuiltInProtocol, 'variable'> = {
    ...variedSimulation(quorums ? flexibleSimulation(quorums) : base, variation),
    of,
    nodes,
    vary: (program, context) => changedRoles(applyInstruments(program, instruments, context)),
    model: variedModel(base.model, variation),
    display: {
      view: { ...view, title: `${name}, a variant of ${view.title}` },
      sampler: quorums ? samplerFor(quorums) : sampler,
    },
  };
  return variant;
}

function checkQuorums({ of, nodes, quorums }: VariantDefinition): void {
  if (quorums === undefined) return;
  if (of !== 'paxos') throw new BadOptionError('of', of, "'paxos', because the variant has `quorums`");
  const needed = Math.max(quorums.phase1, quorums.phase2);
  if (nodes === undefined || nodes < needed)
    throw new BadOptionError(
      'nodes',
      nodes,
      `at least ${needed}, because the variant has a quorum of that size`,
    );
}
