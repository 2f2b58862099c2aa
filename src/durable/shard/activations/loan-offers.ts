import { sizeMark } from '../../../../machines/shared/limits.ts';
import { machineOf } from '../../messages/addresses.ts';
import type { LoanOffer } from '../../messages/attempts/loans.ts';
import { LOAD } from '../../messages/executor-frames.ts';
import type { Lending } from '../backend.ts';
import type { LentPermit } from '../limiter/loans.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { MachineRecords } from '../storage/machine-records.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { RecordingFor } from './recordings.ts';

interface LoanOffersOptions {
  readonly lending: Lending;
  readonly machines: MachineRecords;
  readonly recordingFor: RecordingFor | undefined;
  readonly transaction: Transaction;
}

/** Sends a borrower all that it needs to run an attempt of a job. */
export class LoanOffers {
  readonly #options: LoanOffersOptions;

  constructor(options: LoanOffersOptions) {
    this.#options = options;
  }

  send(actor: ManagedActor, holder: string, { attemptId, held, hasRate, mayHaveRun }: LentPermit): void {
    const { lending, machines, recordingFor, transaction } = this.#options;
    const { key } = actor;
    const { incarnation, snapshot, lastChild } = actor.record!;
    const recording = recordingFor?.(actor);
    const load = LOAD.encode({
      key,
      incarnation,
      snapshot: snapshot!.bytes,
      lastChild,
      previous: undefined,
      isObserved: false,
      haltsAfterStart: true,
      history: machines.historyOf(machineOf(key)),
      unstarted: mayHaveRun ? [] : [attemptId],
      // Readers of the emitted events must be able to distinguish a repetition from the attempt that was lost.
      ...(recording && { recording: { ...recording, run: `${recording.run}.${holder}` } }),
    });
    transaction.send<LoanOffer>(lending.addressOf(held.process!, holder), {
      type: 'loanOffer',
      ticket: attemptId,
      queue: held.limits.queue!,
      hasRate,
      load,
      ...sizeMark(snapshot!.byteLength),
    });
  }
}
