import { BadOptionError } from '../../../actors/support/errors.ts';
import { moduleUrlOf } from '../../../actors/support/module-files.ts';
import { checkOption, checkOptions, flag, optionsOf } from '../../../actors/support/options.ts';
import { MODULE } from '../../cluster/programs/start-program.ts';
import { type DefinedProtocol, isDefinedProtocol } from './own-protocol/define-protocol.ts';
import { loadProtocol } from './protocols/index.ts';
import { BOUND_RULES, type Explored, exploreSmallWorld, type WorldBounds } from './small-worlds/explore.ts';
import { exploreCommandFor } from './swarm/commands.ts';

/** Options for {@link exploreProtocol}. The bounds have the same defaults as in `synod explore`. */
export interface ExploreProtocolOptions extends Partial<WorldBounds> {
  /** The maximum number of surprises in a run. Defaults to 2. */
  readonly surprises?: number;
  /** Explores every order of events instead of counting surprises. This is feasible only for small bounds. */
  readonly anyOrder?: boolean;
}

const EXPLORE_OPTIONS = optionsOf<ExploreProtocolOptions>({ ...BOUND_RULES, anyOrder: flag });

/**
 * Model-checks a protocol like `synod explore`, for use in any test runner. Resolves only if all states within the
 * bounds were visited.
 *
 * @param module The URL or path of a module that exports the result of `defineProtocol` as `protocol`.
 * @throws Violation with a shortened counterexample, and a command that opens it in the inspector.
 * @throws BadProtocolError if the protocol has a mistake, or a state that cannot be compared.
 * @throws BadOptionError if the bounds admit too many states.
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
  const { anyOrder = false, surprises: count = 2, ...bounds } = options;
  const surprises = anyOrder ? undefined : count;
  const explored = await exploreSmallWorld({
    ...bounds,
    surprises,
    protocol: await loadDefinedProtocol(url),
  });
  if (explored.found !== undefined) {
    const { violation, lines } = explored.found.story;
    const command = exploreCommandFor(url, { ...bounds, surprises });
    violation!.message = [
      violation!.message,
      ...lines.map((line) => `  ${line}`),
      `inspect: ${command}`,
    ].join('\n');
    throw violation;
  }
  if (!explored.isWhole)
    throw new BadOptionError(
      'options',
      options,
      `smaller bounds, because these admit over ${explored.states} states`,
    );
  return explored;
}

/** @throws BadOptionError if the module does not export the result of `defineProtocol`. */
export async function loadDefinedProtocol(url: string): Promise<DefinedProtocol> {
  const protocol = await loadProtocol(url);
  if (isDefinedProtocol(protocol)) return protocol;
  throw new BadOptionError(
    'protocol',
    url,
    'a module that exports the result of defineProtocol as `protocol`',
  );
}
