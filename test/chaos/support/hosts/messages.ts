import type { Author } from '../../../../src/protocols/replicated-log/invariants/exactly-once-in-order.ts';
import type { LedgerEntry } from '../../../../src/protocols/replicated-log/ledger.ts';
import type { HistoryEvent } from '../../../../src/tools/checks/index.ts';

/** Settings for the client process of a host. */
export interface ClientSettings {
  readonly host: number;
  readonly seed: number;
  readonly members: Readonly<Record<number, string>>;
  readonly insecure: boolean;
}

/** The response of the client process to each request. */
export interface ClientResponses {
  readonly begin: true;
  /** The client history, sent once all operations have finished. */
  readonly stop: {
    readonly events: readonly { readonly event: HistoryEvent; readonly atNs: string }[];
    readonly authors: readonly Author[];
  };
  /** The final state: the whole ledger, and the local data of each node. */
  readonly look: { readonly entries: readonly LedgerEntry[]; readonly views: readonly string[] };
}

export type ClientRequest = keyof ClientResponses;
