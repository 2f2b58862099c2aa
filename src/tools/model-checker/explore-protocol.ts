import { SynodError } from '../../../actors/support/errors.ts';
import { emitWarning } from '../../../actors/support/inert.ts';
import { moduleUrlOf } from '../../../actors/support/module-files.ts';
import { checkOption, checkOptions, countMax, flag, optionsOf } from '../../../actors/support/options.ts';
import { MODULE } from '../../cluster/programs/start-program.ts';
import { PROTOCOL_MODEL_NAMES, type ProtocolModelName } from '../built-in-protocols.ts';
import { loadProtocol } from '../simulation/load-protocol.ts';
import { exploreCommandFor } from '../simulation/swarm/commands.ts';
import { loadDefinedProtocol } from '../simulation/user-protocol/load-protocol.ts';
import { isVariant, type Variant } from '../simulation/variant.ts';
import {
  BOUND_RULES,
  type Explored,
  type ExploreOptions,
  exploreSmallWorld,
  type WorldBounds,
} from './explore.ts';
import type { ModelledProtocol } from './protocol-model.ts';

/** Options for {@link exploreProtocol}. The bounds have the same defaults as in `synod explore`. */
export interface ExploreProtocolOptions extends Partial<WorldBounds> {
  /** The maximum number of surprises in a run. Defaults to 2. */
  readonly surprises?: number;
  /** Explores every order of events instead of counting surprises. This is feasible only for small bounds. */
  readonly anyOrder?: boolean;
  /** The maximum number of states to keep in memory. Defaults to 2,000,000. */
  readonly statesMax?: number;
}

const EXPLORE_OPTIONS = optionsOf<ExploreProtocolOptions>({
  ...BOUND_RULES,
  anyOrder: flag,
  statesMax: countMax(1),
});

/**
 * Model-checks a protocol like `synod explore`, for use in any test runner. Resolves once all states within the bounds
 * were visited.
 *
 * @param module The URL or path of a module that exports the result of `defineProtocol` or `defineVariant` as `protocol`.
 * @throws Violation with a shortened counterexample, and a command that opens it in the inspector.
 * @throws BadProtocolError if the protocol has a mistake, or a state that cannot be compared.
 * @throws SynodError with the code `SYNOD_UNDECIDED` if the bounds admit too many states, or if no operation succeeded.
 * @example
 * ```ts
 * it('is linearizable', () => exploreProtocol(new URL('./protocol.ts', import.meta.url), { surprises: 3 }));
 * ```
 */
export async function exploreProtocol(
  module: URL | string,
  options: ExploreProtocolOptions = {},
): Promise<Explored> {
  checkOption(MODULE, module, 'module');
  checkOptions(EXPLORE_OPTIONS, options);
  const url = moduleUrlOf(module);
  const { anyOrder = false, surprises: count = 2, statesMax, ...bounds } = options;
  const surprises = anyOrder ? undefined : count;
  const explored = await exploreSmallWorld({
    ...bounds,
    surprises,
    ...(statesMax !== undefined && { statesMax }),
    protocol: await loadExplored(url),
  });
  if (explored.found !== undefined) {
    const { violation, lines } = explored.found.story;
    const command = exploreCommandFor(url, { ...bounds, surprises });
    violation!.message = [
      violation!.message,
      ...lines.map((line) => `  ${line}`),
      ...explored.caveats.map((caveat) => `note: ${caveat}`),
      ...(lines.length === 0 ? [] : [`inspect: ${command}`]),
    ].join('\n');
    throw violation;
  }
  if (explored.undecided !== undefined) throw new SynodError('SYNOD_UNDECIDED', explored.undecided);
  for (const goal of explored.unreached)
    emitWarning(
      new SynodError(
        'SYNOD_PROTOCOL_NOTE',
        `sometimes "${goal}" is undecided, because not all random numbers were explored`,
      ),
    );
  return explored;
}

/** Options that can pass between threads: `protocol` is the name of a built-in protocol, or the URL of a module. */
export type NamedSettings = { readonly protocol: string } & {
  readonly [Name in Exclude<keyof ExploreOptions, 'protocol' | 'instruments' | 'isOver'>]?:
    | ExploreOptions[Name]
    | undefined;
};

export function isBuiltIn(protocol: unknown): protocol is ProtocolModelName {
  return PROTOCOL_MODEL_NAMES.some((name) => name === protocol);
}

/** Loads the protocol, if it is a module. */
export async function loadSettings({ protocol, ...others }: NamedSettings): Promise<ExploreOptions> {
  return {
    ...(others as Partial<ExploreOptions>),
    protocol: isBuiltIn(protocol) ? protocol : await loadExplored(protocol),
  };
}

async function loadExplored(url: string): Promise<ExploreOptions['protocol']> {
  const protocol = await loadProtocol(url);
  return isVariant(protocol) ? (protocol as Variant & ModelledProtocol).model : loadDefinedProtocol(url);
}
