import type { SnapshotOffer, SnapshotPiece } from '../../../machines/replication/replica-messages.ts';
import type { Answers, ReplicaStatus } from '../../../machines/replication/sessions/client-messages.ts';
import type { SnapshotChunk, SnapshotCursor } from '../../../machines/replication/snapshots/snapshot.ts';
import type { Gateway } from '../../client/gateway.ts';
import { Requests } from '../../client/requests.ts';

/** Default timeout for each response. A node writes the commands it has applied to disk within a few seconds. */
const RESPONSE_MS_MAX = 15_000;

export interface SnapshotOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
  /** Copies whatever the node has applied, without a majority, and although its data differs. */
  readonly isForced?: boolean;
}

/** The node has stopped or does not respond. The caller may try another node. */
export class NodeSilentError extends Error {}

/**
 * Yields a snapshot of the replicated state from one node's disk. The snapshot is taken at a single log
 * position, and includes every operation that was acknowledged before this call. Each chunk is requested only
 * after the previous one has been consumed.
 * @throws NodeSilentError if the node does not respond, or if `signal` is aborted during a request.
 */
export async function* readSnapshot(
  gateway: Gateway,
  node: string,
  { signal, timeoutMs = RESPONSE_MS_MAX, isForced = false }: SnapshotOptions = {},
): AsyncGenerator<SnapshotChunk> {
  const ticket = `backup-${gateway.random.integer(0, 2 ** 31 - 1)}`;
  const requests = new Requests<Answers | ReplicaStatus | SnapshotOffer | SnapshotPiece>(gateway, ticket);
  gateway.join(ticket, requests);
  const abort = (): void => requests.close();
  signal?.addEventListener('abort', abort);
  try {
    // A node that has answered a linearizable query, even an empty one, has applied every acknowledged
    // operation.
    const query = (id: number) => ({ type: 'query', id, linearizable: true, queries: [] }) as const;
    if (!isForced) requireResponse(await requests.ask(node, query, 'answers', timeoutMs));
    const status = (id: number) => ({ type: 'status', id }) as const;
    const { applied: atLeast } = requireResponse(
      await requests.ask(node, status, 'replicaStatus', timeoutMs),
    );
    const backup = (id: number) =>
      ({ type: 'backup', id, ticket, atLeast, ...(isForced && { isForced }) }) as const;
    // A healthy node responds only after its next write to disk, which a short timeout must not interrupt.
    const offerMs = Math.max(timeoutMs, RESPONSE_MS_MAX);
    const offer: SnapshotOffer = requireResponse(await requests.ask(node, backup, 'snapshotOffer', offerMs));
    for (let cursor: SnapshotCursor | null = null; ;) {
      const request = requestAt(offer, cursor);
      const sender = `snapshotSender/${ticket}`;
      const { piece }: SnapshotPiece = requireResponse(
        await requests.ask(node, request, 'snapshotPiece', timeoutMs, sender),
      );
      // The piece is lost, and needs a new request.
      if (piece === undefined) continue;
      yield piece;
      if (piece.next === null) return;
      cursor = piece.next;
    }
  } finally {
    signal?.removeEventListener('abort', abort);
    requests.close();
    gateway.leave(ticket);
  }
}

function requestAt({ index, variant }: SnapshotOffer, cursor: SnapshotCursor | null) {
  return (id: number) => ({ type: 'snapshotRequest', id, index, variant, cursor }) as const;
}

function requireResponse<Answer>(answer: Answer | undefined): Answer {
  if (answer === undefined) throw new NodeSilentError();
  return answer;
}
