import { isTypeScript } from '../../../../actors/support/module-files.ts';
import { shellQuoted } from '../../../support/text.ts';
import { partsOf } from '../../../traces/protocol-reference.ts';
import { FAULT_NAMES, FAULTS, type FaultName, type Strengths } from '../faults/index.ts';

/**
 * The settings that determine an experiment in addition to its seed, as far as the command line can express
 * them.
 */
export interface SeedSettings {
  readonly protocol: string;
  readonly faults?: Strengths;
  readonly nodes?: number;
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** Returns the command that reruns a seed. */
export function simulateCommandFor(settings: SeedSettings, seed: number): string {
  return commandFor('simulate', settings, seed);
}

/** Returns the command that opens a seed's run in the inspector. */
export function inspectCommandFor(settings: SeedSettings, seed: number): string {
  return `${commandFor('replay', settings, seed)} --inspect`;
}

/** Returns the command that replays a trace of this protocol. */
export function replayCommandFor(protocol: string, file: string): string {
  return `${synodFor(protocol)} replay ${shellQuoted(file)}`;
}

/** Returns the command that repeats an exploration, and opens its counterexample in the inspector. */
export function exploreCommandFor(
  protocol: string,
  bounds: Readonly<Record<string, number | undefined>>,
): string {
  const flags = Object.entries(bounds).flatMap(([name, max]) =>
    Number.isFinite(max) ? [`--${name} ${max}`] : [],
  );
  if (bounds.surprises === undefined) flags.push('--any-order');
  return [
    synodFor(protocol),
    'explore --protocol',
    shellQuoted(protocol),
    ...flags,
    '--until 1h --inspect',
  ].join(' ');
}

/** Matches a Node.js option that can register a loader, and its value. */
const LOADER = /(?<=^| )(?:--import|--require|-r|--loader|--experimental-loader)[= ](?:"[^"]*"|\S+)/g;

/** Returns the start of a command. A TypeScript protocol also needs the loaders of this process, if it has any. */
function synodFor(protocol: string): string {
  const flags = process.execArgv.map((flag) => (flag.includes(' ') ? JSON.stringify(flag) : flag));
  const loaders = [process.env.NODE_OPTIONS ?? '', ...flags].join(' ').match(LOADER);
  if (loaders === null || !Object.values(partsOf(protocol)).some(isTypeScript)) return 'npx synod';
  return `NODE_OPTIONS=${shellQuoted([...new Set(loaders)].join(' '))} npx synod`;
}

function commandFor(
  command: string,
  { protocol, faults, nodes, settings = {} }: SeedSettings,
  seed: number,
): string {
  const modules = Object.entries(partsOf(protocol)).flatMap(([part, module]) => [
    `--${part}`,
    shellQuoted(module),
  ]);
  const parts = [synodFor(protocol), command, ...modules, '--seed', String(seed)];
  if (faults !== undefined) {
    const on = FAULT_NAMES.filter((name) => (faults[name] ?? 0) > 0);
    parts.push('--faults', on.map((name) => nameAndStrength(name, faults[name]!)).join(','));
  }
  if (nodes !== undefined) parts.push('--nodes', String(nodes));
  const pairs = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  if (pairs.length > 0) parts.push('--settings', shellQuoted(pairs.join(',')));
  return parts.join(' ');
}

function nameAndStrength(name: FaultName, strength: number): string {
  return strength === FAULTS[name].strengthMax ? name : `${name}=${strength}`;
}
