import type { Clock } from '../../../../../actors/core/world.ts';
import { AttemptsGivenUpError } from '../../../logic/errors.ts';
import {
  ATTEMPT_OUTPUTS,
  type AttemptStatus,
  type AttemptVerdict,
  type HolderStatus,
} from '../../../messages/attempts/remote-attempts.ts';
import type { HolderLink } from './holder-link.ts';

const NO_OUTPUTS = ATTEMPT_OUTPUTS.encode([]);
/** An owner that has died keeps its shards for one lease, which must not end the attempts. */
const SILENT_LEASES_MAX = 2;

interface AttemptRelayOptions {
  readonly link: HolderLink;
  readonly numbers: readonly number[];
  readonly leaseMs: number;
  readonly clock: Clock;
  readonly send: (status: AttemptStatus) => void;
  readonly warn: (warning: Error) => void;
  /** Requests a call of {@link AttemptRelay.sendOutputs}. */
  readonly wake: () => void;
}

/**
 * Connects an executor that runs remote attempts of a shard with that shard's present owner. It runs on the member's thread,
 * so it also confirms an attempt that blocks its executor.
 */
export class AttemptRelay {
  readonly #options: AttemptRelayOptions;
  /** What the shard has acknowledged. Repeating it is the heartbeat. */
  #confirmed: Pick<AttemptStatus, 'sequence' | 'running'>;
  /** The next status, and the number of the message that carries it, unless that is unsent or lost. */
  #pending: (HolderStatus & { readonly bytes: number; message?: number | undefined }) | undefined;
  #lastMessage = 0;
  /** The run from which the relay expects a verdict, and since when. */
  #ownerRun: number | undefined;
  #silentSinceMs = 0;
  #isAbandoned = false;

  constructor(options: AttemptRelayOptions) {
    const { link, numbers, wake } = options;
    this.#options = options;
    this.#confirmed = { sequence: 0, running: numbers };
    const reported = (status: HolderStatus, bytes: number): void => {
      this.#pending = { ...status, bytes };
      wake();
    };
    link.listen({
      reported,
      ended: (last) => {
        // A pending status leads to a receipt, after which the replacement denies the other attempts.
        if (this.#pending !== undefined) return;
        if (last === undefined) this.#deny();
        else reported(last, 0);
      },
    });
  }

  /** The numbers of the attempts whose end the executor has not reported. */
  get running(): readonly number[] {
    return (this.#pending ?? this.#confirmed).running;
  }

  get bytesInTransit(): number {
    return this.#pending?.message === undefined ? 0 : this.#pending.bytes;
  }

  /** Sends the next status if it is due, and no larger than `bytesMax`. Returns its size, or 0. */
  sendOutputs(bytesMax: number): number {
    const pending = this.#pending;
    if (pending === undefined || pending.message !== undefined) return 0;
    if (this.#ownerRun === undefined || pending.bytes > bytesMax) return 0;
    pending.message = this.#send(this.#confirmed.sequence + 1, pending);
    return pending.bytes;
  }

  /**
   * Sends a heartbeat. Call it after each renewal of the lease.
   * @param ownerRun The present run of the shard, if its owner has a lease.
   */
  confirm(ownerRun: number | undefined): void {
    const { clock, leaseMs } = this.#options;
    if (ownerRun === undefined || ownerRun !== this.#ownerRun) {
      this.#silentSinceMs = clock.now();
      if (this.#pending !== undefined) this.#pending.message = undefined;
    }
    this.#ownerRun = ownerRun;
    // An owner that does not receive the status is repeating the attempts by now.
    if (clock.now() - this.#silentSinceMs > SILENT_LEASES_MAX * leaseMs) this.abandon(false);
    this.#send(this.#confirmed.sequence, { running: this.#confirmed.running, outputs: NO_OUTPUTS });
  }

  /**
   * A verdict repeats two numbers of the last status that the shard has applied. `sequence` counts the batches of output,
   * and `message` counts all transmissions, including heartbeats and repetitions.
   */
  receive({ sequence, message, wanted, interrupted }: AttemptVerdict): void {
    const pending = this.#pending;
    const isReceipt = pending !== undefined && sequence > this.#confirmed.sequence;
    this.#silentSinceMs = this.#options.clock.now();
    if (isReceipt) {
      this.#confirmed = { sequence, running: pending.running };
      this.#pending = undefined;
    } else if (pending?.message !== undefined && message > pending.message) {
      // A later transmission has arrived without this batch, which therefore has to be sent again.
      pending.message = undefined;
    }
    this.#options.link.post({ kind: 'verdict', wanted, interrupted, isReceipt });
    this.#omitUnwanted(new Set(wanted));
  }

  /** Aborts the attempts that are still running. The results of the others are delivered as before. */
  abandon(isClosing: boolean): void {
    if (!this.#isAbandoned) this.#options.link.post({ kind: 'abandon', isClosing });
    this.#isAbandoned = true;
  }

  /** Warns of the attempts whose end the executor has not reported since {@link abandon}, because its thread is blocked. */
  giveUp(): void {
    const { length } = this.#confirmed.running;
    if (length > 0 && this.#pending === undefined) this.#options.warn(new AttemptsGivenUpError(length));
  }

  /** Aborts all attempts, and denies them from now on, whether or not they have finished. */
  discard(): void {
    this.#options.link.listen(undefined);
    this.#pending = undefined;
    this.abandon(false);
    this.#deny();
  }

  /**
   * Lets the shard release the permits of the attempts that it no longer wants. Their executor has been asked to abort them, but
   * may not have done so yet.
   */
  #omitUnwanted(wanted: ReadonlySet<number>): void {
    const { sequence, running: before } = this.#confirmed;
    const running = before.filter((number) => wanted.has(number));
    if (running.length === before.length) return;
    this.#confirmed = { sequence, running };
    this.#send(sequence, { running, outputs: NO_OUTPUTS });
  }

  #deny(): void {
    this.#confirmed = { ...this.#confirmed, running: [] };
    this.confirm(this.#ownerRun);
  }

  #send(sequence: number, { running, outputs }: HolderStatus): number {
    const message = ++this.#lastMessage;
    this.#options.send({ type: 'attemptStatus', sequence, message, running, outputs });
    return message;
  }
}
