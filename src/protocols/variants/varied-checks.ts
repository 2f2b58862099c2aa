/* Adapts the simulation and the model of a built-in protocol to a variant. */
import type { ProtocolModel } from '../../tools/model-checker/protocol-model.ts';
import type { SimulatedProtocol, System, SystemOptions } from '../../tools/simulation/system.ts';
import { nameWith } from '../../tools/simulation/user-applications.ts';
import { ClusterStates } from '../../tools/simulation/user-protocol/cluster-states.ts';
import type { Invariants } from '../../tools/simulation/user-protocol/definition.ts';
import { BadProtocolError } from '../../tools/simulation/user-protocol/mistakes.ts';
import { invariantChecker } from '../../tools/simulation/user-protocol/properties.ts';
import { unlessOff, Violation, violationIn } from '../../tools/simulation/violation.ts';
import type { Instrument } from '../../tools/simulation/watch/instrumented-program.ts';
import type { Variable } from '../shared/built-in-protocol.ts';
import { assertAmong } from './replaced-rules.ts';

interface Variation {
  readonly name: string;
  readonly nodes: number | undefined;
  readonly variable: Variable;
  readonly instruments: readonly Instrument[];
  /** The built-in invariants that are turned off or replaced. */
  readonly off: ReadonlySet<string>;
  readonly own: Invariants;
}

interface Checked {
  readonly name: string;
  readonly nodes?: number;
  readonly invariants?: Readonly<Record<string, false | Invariants[string]>>;
}

/** @throws BadOptionError if an invariant that is turned off does not exist. */
export function variationOf(
  { name, nodes, invariants = {} }: Checked,
  variable: Variable,
  instruments: readonly Instrument[],
): Variation {
  const own: Record<string, Invariants[string]> = {};
  for (const [invariant, check] of Object.entries(invariants)) {
    if (check !== false) own[invariant] = check;
    else
      assertAmong(variable.invariants, invariant, 'invariants', 'a variant of this protocol cannot turn off');
  }
  const off = new Set(variable.invariants.filter((invariant) => Object.hasOwn(invariants, invariant)));
  return { name, nodes, variable, instruments, off, own };
}

export function variedSimulation(base: SimulatedProtocol, variation: Variation): SimulatedProtocol {
  const { name, nodes } = variation;
  const { withApplications } = base;
  return {
    ...base,
    name,
    ...(nodes !== undefined && { sizes: () => [nodes] }),
    create: (options) => createVaried(base, options, variation),
    ...(withApplications && {
      withApplications: (user) =>
        variedSimulation(withApplications(user), { ...variation, name: nameWith(name, user) }),
    }),
  };
}

function createVaried(base: SimulatedProtocol, options: SystemOptions, variation: Variation): System {
  const { instruments, off, own } = variation;
  const onTurn = (node: string): void => {
    check();
    options.world.onTurn?.(node);
  };
  const system = base.create({
    ...options,
    instruments: [...instruments, ...options.instruments],
    world: { ...options.world, ...(Object.keys(own).length > 0 && { onTurn }) },
  });
  const check = ownChecks(system, variation);
  system.violations.off = off;
  return system;
}

function ownChecks({ host, violations }: System, { own, variable }: Variation): () => void {
  const checkState = invariantChecker({ invariants: own });
  const check = (): void => {
    // The members may change.
    const states = new ClusterStates({}, host.nodes);
    states.declare(Object.keys(variable.roles));
    const state = states.of({
      isUp: (node) => host.running.includes(node),
      actorsOf: (node) => host.stateOf(node)?.actors ?? [],
      messages: () => host.pendingMessages,
      responses: () => {
        throw new BadProtocolError('the invariants of a variant cannot read `responses`');
      },
    });
    const violation = violationIn(() => checkState(state));
    // A replacement has the name of an invariant that is turned off.
    if (violation instanceof Violation) violations.recordAlways(violation);
  };
  return () => violations.runCheck(check);
}

export function variedModel(
  base: ProtocolModel,
  { name, nodes, variable, instruments, off, own }: Variation,
): ProtocolModel {
  const { judging } = base;
  const dropped = [...off].flatMap((invariant) => variable.claims?.[invariant] ?? []);
  const unchecked = Object.keys(own).map((invariant) => `"${invariant}"`);
  return {
    ...base,
    name,
    nodes,
    claims: (claim) => [
      ...instruments,
      ...base.claims((subject, value) => {
        if (!dropped.some((start) => subject.startsWith(start))) claim(subject, value);
      }),
    ],
    watchers: () => base.watchers().map((watcher) => ignoring(off, watcher)),
    ...(judging && { judging: { ...judging, judge: (names) => ignoring(off, judging.judge(names)) } }),
    ...(unchecked.length > 0 && {
      caveats: [
        `the model checker does not check ${unchecked.join(', ')}. The simulations of \`synod simulate\` and \`synod search\` do`,
      ],
    }),
  };
}

/** Returns a checker whose methods throw no violation of the invariants that are turned off. */
function ignoring<Checker extends object>(off: ReadonlySet<string>, checker: Checker): Checker {
  if (off.size === 0) return checker;
  return new Proxy(checker, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return (...values: unknown[]) => {
        try {
          return member.apply(target, values);
        } catch (thrown) {
          const relevant = unlessOff(thrown, off);
          if (relevant !== undefined) throw relevant.error;
        }
      };
    },
  });
}
