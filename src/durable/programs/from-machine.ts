import type { AnyStateMachine } from 'xstate';
import {
  anything,
  callback,
  checkOption,
  checkOptions,
  having,
  optionsOf,
  type Rule,
  recordOf,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import { checkXStateOf } from '../../../actors/xstate/library.ts';
import { APPLICATION_NAME } from '../../../machines/replication/application/known-applications.ts';
import { CODECS_RULE, type Codecs } from '../data/codec/data-codec.ts';
import type { AttributesOf, AttributeValues } from '../executor/module/attributes.ts';
import { packConfig } from '../executor/module/config.ts';
import { DeclaredQueues, type Queues } from '../executor/module/declared-queues.ts';
import { type Migrate, STRICT_DEPLOYS_RULE, type UserCode } from '../executor/module/machines-module.ts';
import { SCHEMAS_RULE, type SchemasOf, schemasOf } from '../executor/module/schemas.ts';
import type { AnyProvide, ProvideOne } from '../logic/provide.ts';
import { QUEUE_LIMITS } from '../logic/retry/limits.ts';
import {
  ACTOR_RULES,
  type ActorSettings,
  type CallerSettings,
  callerSettings,
  checkPerProcess,
  checkRetention,
  PARTITIONS_RULE,
} from '../settings.ts';
import { type ActorsApplication, replicatedActors } from './replicated.ts';

/** Options for {@link fromMachine}. */
export interface FromMachineOptions<
  Machine extends AnyStateMachine = AnyStateMachine,
  Config = unknown,
  Values = AttributeValues,
> extends ActorSettings {
  /**
   * The `import.meta.url` of the module that exports the application. Each node loads the application from
   * this URL.
   */
  readonly module: string;
  /**
   * The application name, which must be unique in the cluster. Defaults to the machine's id. It is stored on
   * disk, so never change it.
   */
  readonly name?: string;
  /** Converts snapshots that were saved by other versions of the machine. */
  readonly migrate?: Migrate;
  /** @deprecated Has no effect, because Synod checks every deploy. */
  readonly strictDeploys?: true;
  /** Computes the attributes by which `list` and `count` find an actor. */
  readonly attributes?: AttributesOf<Machine, Values>;
  /** Validates the input and the events that `openActors` sends. */
  readonly schemas?: SchemasOf<NoInfer<Machine>>;
  /** Codecs that preserve instances of the application's own classes. */
  readonly codecs?: Codecs;
  /** Opens the machine's dependencies and returns its implementations. Runs once on each executor thread. */
  readonly provide?: ProvideOne<Machine, Config>;
  /**
   * The limits of the queues that the machine uses, like the export `queues` of a machines module.
   *
   * Each application has its own queues, with separate limits.
   */
  readonly queues?: Queues;
  /** Plain data for `provide`. Each node evaluates the module, and so computes its own value. */
  readonly config?: Config;
  /** The number of threads on each node that run the actors. Defaults to 1. */
  readonly threads?: number;
  /** Divides the actors into this many partitions, which all nodes share. By default, the leader runs all actors. */
  readonly partitions?: number;
}

/** A cluster application that runs a machine as replicated actors. Created by {@link fromMachine}. */
export interface MachineApplication<
  Machine extends AnyStateMachine = AnyStateMachine,
  Values = AttributeValues,
> extends ActorsApplication,
    Required<CallerSettings> {
  readonly machine: Machine;
  /** The `attributes` option, from which `openActors` infers the types of its filters. */
  readonly attributes?: ((snapshot: never) => Values | null | undefined) | undefined;
  /** The machine with its migration and codecs. Used internally by executors and clients. */
  readonly code: UserCode;
}

const MACHINE = required(having('an XState v5 machine', 'getStateNodeById', 'provide'));
const NAME: Rule = {
  expected:
    'a name of 1 to 64 letters, digits, dots, hyphens and underscores (the default is the id of the machine)',
  accepts: (value) => typeof value === 'string' && APPLICATION_NAME.test(value),
};
const OPTIONS = required(
  optionsOf<FromMachineOptions>({
    ...ACTOR_RULES,
    module: required(text),
    name: NAME,
    migrate: callback,
    strictDeploys: STRICT_DEPLOYS_RULE,
    attributes: callback,
    schemas: SCHEMAS_RULE,
    codecs: CODECS_RULE,
    queues: recordOf(QUEUE_LIMITS),
    provide: callback,
    config: anything,
    threads: whole(1),
    partitions: PARTITIONS_RULE,
  }),
);

/**
 * Wraps an XState machine as an application for a Raft or Multi-Paxos cluster. Use `openActors` to start its
 * actors and send events to them.
 *
 * The leader runs the actors, and every node stores their snapshots, so the machine does not need to be
 * deterministic. After a failover, the new leader resumes the actors with their children and delays. Actions
 * and invoked promises may then run again.
 *
 * @throws BadOptionError if `machine` is not an XState v5 machine or an option is invalid.
 *
 * @example
 * import { order } from './machines.ts';
 *
 * // The nodes import this module, so it must export the application.
 * export const orders = fromMachine(order, { name: 'orders', module: import.meta.url });
 */
export function fromMachine<
  Machine extends AnyStateMachine,
  Config = undefined,
  Values extends AttributeValues = AttributeValues,
>(
  machine: Machine,
  options: FromMachineOptions<Machine, Config, Values>,
): MachineApplication<Machine, Values> {
  checkOption(MACHINE, machine, 'machine');
  checkXStateOf(machine);
  checkOptions(OPTIONS, options);
  const { module, name = machine.id, migrate, attributes, codecs, provide } = options;
  checkOption(required(NAME), name, 'name');
  checkRetention(options, [name]);
  const queues = new DeclaredQueues(options.queues);
  checkPerProcess(options, queues.list);
  const machines = new Map([[name, machine]]);
  const provideByName: AnyProvide | undefined =
    provide && (async (config, context) => ({ [name]: (await provide(config, context)) ?? null }));
  const config = packConfig(options.config, provideByName);
  const code = {
    machines,
    migrations: new Map(migrate && [[name, migrate]]),
    codecs,
    attributes: attributes && { [name]: attributes },
    schemas: schemasOf(options.schemas ? { [name]: options.schemas } : {}, [name]),
    queues,
    provide: provideByName,
    exported: { [name]: machine },
  };
  return {
    ...replicatedActors({ name, module, source: { name, module }, config, settings: options }),
    machine,
    attributes,
    code,
    ...callerSettings(options),
  };
}
