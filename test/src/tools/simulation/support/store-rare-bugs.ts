import { forReplicas, forTwoPhaseCommit } from '../../../../../src/protocols/shared/instruments.ts';
import type { SimulatedProtocolName } from '../../../../../src/tools/built-in-protocols.ts';
import type { Strengths } from '../../../../../src/tools/simulation/faults/index.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';

/** A planted bug that few seeds expose, with the settings and faults that an experiment needs to reach it. */
export interface StoreRareBug {
  readonly protocol: SimulatedProtocolName;
  readonly what: string;
  readonly instrument: Instrument;
  /** Limits and timeouts that let a short experiment reach the bug. */
  readonly settings?: Record<string, unknown>;
  readonly faults?: Strengths;
}

const fullLogWaits = forReplicas((program) => {
  replaceGuard(
    program,
    'replica',
    'isVeryDirty',
    ({ context }) => context.state.dirtyBytes > context.settings.writeBehindBytes,
  );
});

/** A repeated request receives a new challenge, so the joining node has to restart its state transfer. */
const stateTransferRestarts = forTwoPhaseCommit((program) => {
  if (program.roles.coordinator !== undefined) {
    replaceGuard(program, 'coordinator', 'isAskedAgain', () => false);
    replaceGuard(program, 'coordinator', 'isLate', () => false);
  }
  // Nodes that are followers have no newcomer role.
  if (program.roles.newcomer !== undefined) replaceAction(program, 'newcomer', 'backOff', () => undefined);
});

/** Bugs in the stores that appear only in rare situations, for guided searches to find. */
export const STORE_RARE_BUGS: readonly StoreRareBug[] = [
  {
    protocol: 'raft',
    what: 'a full log does not trigger an early store write',
    instrument: fullLogWaits,
    settings: { writeBehindMs: 10_000_000, logBytesMax: 8000, logKeptBytes: 600 },
  },
  {
    protocol: 'paxos',
    what: 'full acceptors do not trigger an early store write',
    instrument: fullLogWaits,
    settings: { writeBehindMs: 10_000_000, acceptedBytesMax: 8000 },
  },
  {
    protocol: '2pc',
    what: 'a repeated join request restarts the state transfer',
    instrument: stateTransferRestarts,
    settings: { retryMs: 10, pageBytesMax: 100 },
    faults: { members: 1, volatile: 0 },
  },
];

/**
 * Returns the rare bug with this name.
 * @throws TypeError if the name is unknown.
 */
export function storeRareBug(what: string): StoreRareBug {
  const found = STORE_RARE_BUGS.find((bug) => bug.what === what);
  if (found === undefined) throw new TypeError(`unknown planted bug "${what}"`);
  return found;
}
