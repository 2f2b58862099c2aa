import { BadOptionError, SynodError } from '../../../actors/support/errors.ts';
import { emitWarning } from '../../../actors/support/inert.ts';
import { moduleUrlOf } from '../../../actors/support/module-files.ts';
import {
  checkOption,
  checkOptions,
  oneOf,
  optionsOf,
  type Rules,
  whole,
} from '../../../actors/support/options.ts';
import { MODULE } from '../../cluster/programs/start-program.ts';
import { referenceOf } from '../../traces/protocol-reference.ts';
import { showRecord } from '../../traces/show-record.ts';
import { DRAWN_RULES, experiment } from './experiment.ts';
import { loadProtocol } from './load-protocol.ts';
import { inspectCommandFor } from './swarm/commands.ts';
import { examine, failureOf } from './swarm/examine.ts';
import { UndecidedRuns } from './swarm/undecided-runs.ts';
import { isDefinedProtocol } from './user-protocol/define-protocol.ts';
import { isMistake } from './user-protocol/mistakes.ts';
import { Violation } from './violation.ts';

/** Options for {@link checkProtocol}. */
export interface CheckProtocolOptions {
  /** The number of seeds. Defaults to 100. */
  readonly seeds?: number;
  /** The first seed. Defaults to 1. */
  readonly seedFrom?: number;
  /** The number of nodes. Drawn from each seed by default. */
  readonly nodes?: number;
}

const CHECK_RULES: Rules<CheckProtocolOptions> = {
  seeds: whole(1),
  seedFrom: whole(0),
  nodes: DRAWN_RULES.nodes,
};

/**
 * Runs the experiments of `synod simulate` on this thread, for use in any test runner. Each note is a process
 * warning with the code `SYNOD_PROTOCOL_NOTE`.
 *
 * @param module The URL or path of a module that exports `protocol`.
 * @throws Violation for the first seed that fails. Its message has the last events, and a command that opens the run in the
 * inspector, and its `cause` is the original error.
 * @throws BadProtocolError if an invariant or an address has a mistake.
 * @throws BadOptionError if the protocol has a `model`, but its workload never calls `invoke`.
 * @throws SynodError with the code `SYNOD_UNDECIDED` if a history was too hard to check, or if no operation succeeded in any run.
 * @example
 * ```ts
 * it('survives faults', () => checkProtocol(new URL('./protocol.ts', import.meta.url), { seeds: 50 }));
 * ```
 */
export async function checkProtocol(module: URL | string, options: CheckProtocolOptions = {}): Promise<void> {
  checkOption(MODULE, module, 'module');
  checkOptions(optionsOf(CHECK_RULES), options);
  await checkReference(moduleUrlOf(module), options);
}

/** Options for {@link checkApplication}. */
export interface CheckApplicationOptions extends CheckProtocolOptions {
  /** The protocol on which the application runs. Defaults to `raft`. */
  readonly protocol?: 'raft' | 'paxos';
}

/**
 * Runs the experiments of `synod simulate --application` on this thread, for use in any test runner. An operation counts as
 * not deterministic if it uses `Math.random`, `Date`, `Temporal.Now`, `performance.now` or `process.hrtime`, even for a log
 * line. The experiments usually outlast a test runner's default timeout.
 *
 * @param module The URL or path of a module that exports a result of `defineWorkload`.
 * @throws Violation for the first seed in which `apply` is not deterministic, has a bug, or breaks an invariant.
 * @throws BadProtocolError if a sample or an invariant has a mistake.
 * @throws SynodError with the code `SYNOD_UNDECIDED` if the application accepted no operation in any run.
 * @example
 * ```ts
 * it('keeps its invariants', () => checkApplication(new URL('./workload.ts', import.meta.url), { seeds: 20 }));
 * ```
 */
export async function checkApplication(
  module: URL | string,
  options: CheckApplicationOptions = {},
): Promise<void> {
  checkOption(MODULE, module, 'module');
  checkOptions(
    optionsOf<CheckApplicationOptions>({ ...CHECK_RULES, protocol: oneOf(['raft', 'paxos']) }),
    options,
  );
  await checkReference(
    referenceOf({ protocol: options.protocol ?? 'raft', application: moduleUrlOf(module) }),
    options,
  );
}

async function checkReference(
  url: string,
  { seeds = 100, seedFrom = 1, nodes }: CheckProtocolOptions,
): Promise<void> {
  const protocol = await loadProtocol(url);
  const size = nodes === undefined ? {} : { nodes };
  let calls = 0;
  const undecided = new UndecidedRuns();
  const allNotes = new Set<string>();
  for (let seed = seedFrom; seed < seedFrom + seeds; seed++) {
    try {
      const result = await experiment({ protocol, seed, ...size });
      const { counts, notes = [] } = result;
      undecided.add(result);
      for (const note of notes) allNotes.add(note);
      calls += counts.calls ?? 0;
    } catch (cause) {
      if (isMistake(cause)) throw cause;
      const { invariant, message } = failureOf(cause, []);
      const detail = cause instanceof Violation ? message.slice(`${invariant}: `.length) : message;
      const { lastSteps = [] } = (await examine({ protocol, seed, ...size })).failure ?? {};
      const lines = [
        detail,
        ...(lastSteps.length === 0 ? [] : ['last steps:', ...lastSteps.map(showRecord)]),
        `seed ${seed} failed; inspect: ${inspectCommandFor({ protocol: url, ...size }, seed)}`,
      ];
      throw Object.assign(new Violation(invariant, lines.join('\n')), { cause });
    }
  }
  for (const note of allNotes)
    emitWarning(new SynodError('SYNOD_PROTOCOL_NOTE', `${protocol.name}: ${note}`));
  const model = isDefinedProtocol(protocol) ? protocol.definition.model : undefined;
  if (model !== undefined && calls === 0)
    throw new BadOptionError(
      'model',
      model,
      'no model unless the workload records its operations with invoke',
    );
  if (undecided.missing !== undefined)
    throw new SynodError('SYNOD_UNDECIDED', `${protocol.name}: ${undecided.missing}`);
}
