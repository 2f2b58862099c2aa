// The machine module that simulated nodes load.
import { type Clock, pause } from '../../../actors/core/world.ts';
import { isError } from '../../../actors/support/realms.ts';
import { type Codec, idempotencyKey } from '../../durable/logic/index.ts';
import type { LinkEnvironment } from './chains/link-machine.ts';
import { createTicket, type Ticket, type TicketEnvironment } from './operator/ticket-machine.ts';
import { createProbe, type Probe, type ProbeEnvironment } from './partitions/probe-machine.ts';
import type { ClerkEnvironment } from './pauses/clerk-types.ts';
import { createOffer, type Offer } from './postgres/offer-machine.ts';
import { createRecorder, type Recorder, type SideEffect } from './recorder/recorder-machine.ts';
import type { WalletEnvironment } from './restores/wallet-machine.ts';
import { createPayer, type Payer, type PaymentService } from './retries/payer-machine.ts';

export { helper, job, teller } from './addressing/addressing-machines.ts';

export const MACHINES_URL: string = import.meta.url;

/**
 * Removes the stack of every error that an actor stores, and leaves the packing to Synod. A stack contains the
 * installation path and the caller, so the frames of a seed would differ between machines.
 */
const stackRemover: Codec = {
  test(value) {
    if (isError(value)) delete value.stack;
    return false;
  },
  encode: (value) => value,
  decode: (value) => value,
};

export const codecs: Readonly<Record<string, Codec>> = { stackRemover };

export interface FleetEnvironment {
  /** Kills the process of the calling actor, unless the fault has been repaired. */
  kill(afterMs?: number, signal?: AbortSignal): void;
  beat(): void;
}

/** The environments of the machines in one experiment. */
interface Environments {
  readonly clock: Clock;
  /** Returns the wall-clock time. */
  readonly timeMs: () => number;
  readonly record: (effect: SideEffect) => void;
  readonly pay: PaymentService;
  /** Runs the step of a queued job. */
  readonly work: (job: string) => Promise<void>;
  readonly tickets: () => TicketEnvironment;
  readonly links: () => LinkEnvironment;
  readonly wallets: () => WalletEnvironment;
  readonly fleet: () => FleetEnvironment;
  readonly clerks: () => ClerkEnvironment;
  readonly probes: ProbeEnvironment | undefined;
}

interface Run extends Environments {
  readonly attempted: Set<string>;
}

/**
 * The registry is global because a source loader may load this module twice: with `require`, and with
 * `import` in a host.
 */
const RUNS = Symbol.for('synod/actor-runs');
const globals = globalThis as { [RUNS]?: Map<string, Run> };
globals[RUNS] ??= new Map();
const runs: Map<string, Run> = globals[RUNS];

/**
 * Connects actors to an experiment's clock and history. The run's name appears in frames and therefore in
 * traces, so it depends only on the seed, unless the same seed is already running in this thread.
 */
export function openRun(seed: number, environments: Environments): { readonly name: string } & Disposable {
  let name = String(seed);
  while (runs.has(name)) name += '+';
  runs.set(name, { ...environments, attempted: new Set() });
  return { name, [Symbol.dispose]: () => void runs.delete(name) };
}

export function environmentsOf(run: string): Environments {
  return runs.get(run)!;
}

export function clockOf(run: string): Clock {
  return runs.get(run)!.clock;
}

export const payer: Payer = createPayer((run) => runs.get(run)!.pay);

export const ticket: Ticket = createTicket((run) => runs.get(run)!.tickets());

export const probe: Probe = createProbe((run) => runs.get(run)!.probes!);

export const offer: Offer = createOffer((run) => runs.get(run)!.timeMs());

export const recorder: Recorder = createRecorder({
  record: (run, effect) => runs.get(run)!.record(effect),
  wait: (run, ms) => pause(runs.get(run)!.clock, ms),
  isFirstAttempt(run, entry) {
    const { attempted } = runs.get(run)!;
    if (attempted.has(entry)) return false;
    attempted.add(entry);
    return true;
  },
  idempotencyKey,
});
