/*
 * A waiting job is stored as overdue, so that the next run of its shard finds it. Its due time is a small number that
 * depends on its queue: the queue's *bucket*. So the table of due times groups the jobs by queue, and a restart can read those
 * of a short queue without reading a backlog.
 *
 * Other actors have no bucket. They can later wait for another queue.
 */
import { placeAmong } from '../../messages/placement.ts';

/** The due times that are buckets: from `start` up to, but excluding, `end`. */
export const BUCKETS = { start: 2, end: 1026 } as const;

/** Stored data depends on this mapping, so it must never change. Queues may share a bucket. */
export function bucketOf(queue: string): number {
  return BUCKETS.start + placeAmong(['', queue], BUCKETS.end - BUCKETS.start);
}

export function isBucket(dueMs: number | undefined): boolean {
  return dueMs !== undefined && dueMs >= BUCKETS.start && dueMs < BUCKETS.end;
}
