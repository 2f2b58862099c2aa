import {
  anyText,
  anything,
  callback,
  checkOption,
  checkOptions,
  oneOf,
  optionsOf,
  type Rule,
  type Rules,
  required,
  text,
  whole,
} from '../../actors/support/options.ts';
import { EVENTUAL_RULE } from '../../machines/eventual/settings.ts';
import { isServerId, SERVER_ID_LIMIT } from '../../machines/eventual/versions/origin.ts';
import { PAXOS_RULE } from '../../machines/paxos/settings.ts';
import { PAXOS_COMMIT_RULE } from '../../machines/paxos-commit/settings.ts';
import { HANDED_OUT_MAX } from '../../machines/paxos-commit/slotted-groups.ts';
import { RAFT_RULE } from '../../machines/raft/settings.ts';
import { APPLICATION_NAME } from '../../machines/replication/application/known-applications.ts';
import { TWO_PHASE_COMMIT_RULE } from '../../machines/two-phase-commit/settings.ts';
import { BadOptionError } from '../errors.ts';
import { GROUP_RULES } from './node-group.ts';
import { COORDINATOR_KINDS } from './transactions/transaction-cluster.ts';
import { TRANSACTION_NODES_MIN } from './transactions/transaction-options.ts';

const NAME: Rule = required({
  expected: 'a name of 1 to 64 letters, digits, dots, hyphens and underscores',
  accepts: (value) => typeof value === 'string' && APPLICATION_NAME.test(value),
});

/** The known properties of an application. It may have others as well. */
const MEMBERS: Readonly<Record<string, Rule>> = {
  name: NAME,
  module: required({ ...text, expected: '`import.meta.url` of the module that exports the application' }),
  apply: required(callback),
  query: required(callback),
  check: callback,
  version: anyText,
};

/** Validates the `application` option: one application, or an array of applications with distinct names. */
export const APPLICATION_RULE: Rule = {
  expected: 'an application (`kv`, or one of your own: { name, module, apply, query }), or an array of them',
  accepts: (value) =>
    Array.isArray(value) ? value.length > 0 && value.every(isApplication) : isApplication(value),
  checkInside(value, option) {
    const applications = [value].flat() as Readonly<Record<string, unknown>>[];
    const names = new Set<unknown>();
    for (const [index, application] of applications.entries()) {
      const path = Array.isArray(value) ? `${option}[${index}]` : option;
      for (const [member, rule] of Object.entries(MEMBERS))
        checkOption(rule, application[member], `${path}.${member}`);
      checkPrevious(application, path);
      if (names.has(application.name))
        throw new BadOptionError(`${path}.name`, application.name, 'a name that no other application has');
      names.add(application.name);
    }
  },
};

/** Validates the older versions that an application carries. */
function checkPrevious(newest: Readonly<Record<string, unknown>>, newestPath: string): void {
  if (newest.previous === undefined) return;
  if (newest.version === undefined)
    throw new BadOptionError(
      `${newestPath}.version`,
      undefined,
      'a string, because the application has `previous`. To roll back to code without a version, give that code a version',
    );
  const versions = new Set<unknown>([newest.version]);
  let path = newestPath;
  for (let value = newest.previous; value !== undefined;) {
    path += '.previous';
    if (!isApplication(value)) throw new BadOptionError(path, value, 'the older version of the application');
    const older = value as Readonly<Record<string, unknown>>;
    for (const member of ['apply', 'query', 'version'])
      checkOption(MEMBERS[member]!, older[member], `${path}.${member}`);
    if (older.name !== newest.name)
      throw new BadOptionError(`${path}.name`, older.name, `the same name, "${newest.name}"`);
    if (versions.has(older.version))
      throw new BadOptionError(
        `${path}.version`,
        older.version,
        'a version that differs from the newer ones',
      );
    versions.add(older.version);
    value = older.previous as typeof value;
  }
}

/**
 * Returns whether a value appears to be intended as an application, rather than a state machine, for example.
 */
function isApplication(value: unknown): boolean {
  return typeof value === 'object' && value !== null && ('apply' in value || 'query' in value);
}

export const NODES_MAX = 99;

const SERVERS: Rule = {
  expected:
    `an integer from 1 to ${NODES_MAX}, or an array of that many ids (integers below ${SERVER_ID_LIMIT}, ` +
    'without duplicates)',
  accepts: (value) =>
    Array.isArray(value)
      ? whole(1, NODES_MAX).accepts(value.length) &&
        value.every(isServerId) &&
        new Set(value).size === value.length
      : whole(1, NODES_MAX).accepts(value),
};

/**
 * Options that some protocols ignore. They are accepted so that a program can pass the same options to every
 * protocol.
 */
const UNUSED_RULES = { application: anything, coordinator: anything };

const PAXOS_COMMIT_NODES = whole(TRANSACTION_NODES_MIN, HANDED_OUT_MAX + 1);

/** The option rules of each protocol, independent of the world that the cluster runs in. */
const PROTOCOL_RULES: Readonly<Record<string, (coordinator: unknown) => Rules<object>>> = {
  paxos: () => ({
    ...GROUP_RULES,
    nodes: required(whole(1, NODES_MAX)),
    application: required(APPLICATION_RULE),
    settings: PAXOS_RULE,
  }),
  raft: () => ({
    ...GROUP_RULES,
    nodes: required(whole(1, NODES_MAX)),
    application: required(APPLICATION_RULE),
    settings: RAFT_RULE,
  }),
  '2pc': (coordinator: unknown) => ({
    ...GROUP_RULES,
    nodes: required(
      coordinator === 'replicated' ? PAXOS_COMMIT_NODES : whole(TRANSACTION_NODES_MIN, NODES_MAX),
    ),
    coordinator: oneOf(COORDINATOR_KINDS),
    settings: coordinator === 'replicated' ? PAXOS_COMMIT_RULE : TWO_PHASE_COMMIT_RULE,
  }),
  eventual: () => ({ ...GROUP_RULES, nodes: required(SERVERS), settings: EVENTUAL_RULE }),
};

const PROTOCOL = required(oneOf(Object.keys(PROTOCOL_RULES)));

/**
 * The options that any protocol accepts. Used to validate options whose `protocol` is misspelled or missing.
 */
const ANY_PROTOCOL_RULES = {
  ...GROUP_RULES,
  nodes: anything,
  ...UNUSED_RULES,
  settings: anything,
};

/**
 * Validates the options of a cluster.
 * @param world The rules for options that are specific to the cluster's world.
 * @throws BadOptionError if an option is invalid.
 */
export function checkClusterOptions(options: unknown, world: Rules<object>): void {
  const anyProtocol = optionsOf({ ...ANY_PROTOCOL_RULES, ...world, protocol: PROTOCOL });
  checkOptions(required(anyProtocol), options);
  const { protocol, coordinator } = options as {
    readonly protocol: string;
    readonly coordinator?: unknown;
  };
  checkOptions(
    optionsOf({ ...UNUSED_RULES, protocol: PROTOCOL, ...PROTOCOL_RULES[protocol]?.(coordinator), ...world }),
    options,
  );
}

/**
 * Validates the options of a single node that joins a cluster.
 * @throws BadOptionError if an option is invalid.
 */
export function checkMemberOptions(options: unknown, world: Rules<object>): void {
  const { nodes: _, ...anyProtocol } = ANY_PROTOCOL_RULES;
  checkOptions(required(optionsOf({ ...anyProtocol, ...world, protocol: PROTOCOL })), options);
  const { protocol, coordinator } = options as { readonly protocol: string; readonly coordinator?: unknown };
  const { nodes: __, ...rules } = PROTOCOL_RULES[protocol]!(coordinator) as Readonly<Record<string, Rule>>;
  checkOptions(optionsOf({ ...UNUSED_RULES, ...rules, ...world, protocol: PROTOCOL }), options);
  if (protocol !== '2pc' || coordinator !== 'replicated') return;
  const { members } = options as { readonly members: object };
  checkOption(PAXOS_COMMIT_NODES, Object.keys(members).length, 'the number of members');
}
