import type { JournalWrite } from '../../../actors/journal.ts';
import { LogSegments } from '../../../actors/threads/disk/log-segments.ts';
import { packTransaction } from '../../../actors/threads/disk/packed-transaction.ts';
import type { TransactionWriter } from '../../../actors/threads/disk/transaction-writer.ts';

/** Gives a writer transactions for its log, as a node does. */
export function throughLog(writer: TransactionWriter): (writes: readonly JournalWrite[]) => void {
  const segments = new LogSegments(writer.logState!);
  return (writes) => {
    const upkeep = segments.upkeep(true);
    if (upkeep !== undefined && writer.keepUp(upkeep)) segments.release(writer.logState!);
    writer.write(segments.place(packTransaction(writes))!);
  };
}
