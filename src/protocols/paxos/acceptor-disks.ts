import { unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey } from '../../../actors/storage/journal.ts';
import { toBallot, toPvalue } from '../../../machines/paxos/acceptor/acceptor-records.ts';
import { type Ballot, compareBallots, type Pvalue, type Slot } from '../../../machines/paxos/ballot.ts';
import type { Batch } from '../../../machines/replication/sessions/batch.ts';
import { callEach } from '../../tools/simulation/violation.ts';
import type { DiskListener } from '../../tools/simulation/watch/disk-watch.ts';

/** Receives the records that acceptors write to disk. */
export interface AcceptorDiskListener {
  promised?(disk: string, ballot: Ballot): void;
  /**
   * Called for each accepted pvalue. A pvalue that a recovering acceptor copied from other acceptors counts
   * as accepted only if it belongs to the ballot that the acceptor then joins. When an acceptor adopts a
   * higher incarnation, it confirms the pvalues of its ballot under that number, so they are reported again.
   */
  accepted?(disk: string, ballot: Ballot, slot: Slot, batch: Batch, incarnation: Incarnation): void;
}

/**
 * An acceptor that loses its journal starts a new incarnation and learns the incarnations of the other
 * acceptors.
 */
export interface Incarnation {
  readonly number: number;
  readonly others: ReadonlyMap<string, number>;
}

interface Acceptor {
  /** Undefined while the acceptor is recovering. */
  incarnation: Incarnation | undefined;
  promised: Ballot | undefined;
  /** The pvalues of the promised ballot. */
  current: Pvalue[];
}

/** Decodes acceptor records as they reach the disks. */
export class AcceptorDisks implements DiskListener {
  readonly #listeners: readonly AcceptorDiskListener[];
  readonly #acceptors = new Map<string, Acceptor>();

  constructor(listeners: readonly AcceptorDiskListener[]) {
    this.#listeners = listeners;
  }

  put(disk: string, [table, second]: JournalKey, value: Uint8Array): void {
    if (table === 'accepted') this.#accepted(disk, value);
    else if (table === 'acceptor' && second === 'lives') this.#incarnationWritten(disk, value);
    else if (table === 'acceptor' && second === 'ballot') this.#promised(disk, value);
  }

  lost(disk: string): void {
    this.#acceptors.delete(disk);
  }

  #incarnationWritten(disk: string, value: Uint8Array): void {
    const acceptor = this.#acceptorOf(disk);
    const [number, ...others] = unpack(value) as [number | null, ...[string, number][]];
    if (number === null) {
      acceptor.incarnation = undefined;
      return;
    }
    const incarnation = { number, others: new Map(others) };
    const isSame = acceptor.incarnation?.number === number;
    acceptor.incarnation = incarnation;
    if (isSame) return;
    for (const { ballot, slot, batch } of acceptor.current)
      callEach(this.#listeners, (listener) => listener.accepted?.(disk, ballot, slot, batch, incarnation));
  }

  #promised(disk: string, value: Uint8Array): void {
    const acceptor = this.#acceptorOf(disk);
    const ballot = toBallot(unpack(value));
    acceptor.promised = ballot;
    acceptor.current = [];
    callEach(this.#listeners, (listener) => listener.promised?.(disk, ballot));
  }

  #accepted(disk: string, value: Uint8Array): void {
    const pvalue = toPvalue(unpack(value));
    const { ballot, slot, batch } = pvalue;
    const { incarnation, promised, current } = this.#acceptorOf(disk);
    if (promised !== undefined && compareBallots(ballot, promised) === 0) current.push(pvalue);
    if (incarnation === undefined) return;
    callEach(this.#listeners, (listener) => listener.accepted?.(disk, ballot, slot, batch, incarnation));
  }

  #acceptorOf(disk: string): Acceptor {
    const acceptor = this.#acceptors.get(disk) ?? {
      incarnation: { number: 0, others: new Map() },
      promised: undefined,
      current: [],
    };
    this.#acceptors.set(disk, acceptor);
    return acceptor;
  }
}
