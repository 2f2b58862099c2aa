/*
 * An older copy of a data folder is intact, but lacks votes and entries that the node has promised to keep.
 * Only its peers can detect that. Every node therefore counts its runs and its journal transactions, and each
 * peer remembers the latest counts it has seen:
 *
 *   the node         run 1 ──────────── run 2 ──────────────────▶ 900 writes     a peer's mark: run 2, 900 writes
 *   a copy           run 1 ──────────── run 2 ──── 700 writes ─┐
 *   ... started                                                └─ run 3 ──▶      does not reach that mark
 *
 * The counts are valid only within one incarnation of the node. A node that rejoins without its journal cannot learn how far
 * it had counted, because the only peer that saw its last run may be down. So it begins an incarnation with a random id, counts
 * from 1 again, and names the earlier incarnations that it knows. It learns them from a majority, together with the incarnations of all
 * other nodes, so that repairs do not make the cluster forget an incarnation.
 *
 * Two processes that rejoin as one node at the same time do not name each other. A peer talks to only one of these incarnations at
 * a time, and never returns to one that it has left. To that peer, they are one node that has lost its journal twice.
 *
 * If the policy accepts lost data, a node also begins an incarnation whenever its program starts as a copy. Such a program reuses no
 * ids, so the marks of earlier incarnations do not count against it.
 */

/** The incarnation that begins with a node's first start. Records and marks omit it. */
export const FIRST_INCARNATION = 0;

/** One run of a node, from start to stop. */
export interface Run {
  readonly number: number;
  /** Random, because two copies of a folder continue with the same number. */
  readonly id: number;
  /** The number of journal transactions before the run started. */
  readonly writesBefore: number;
}

/** The latest run and transaction count of a node that a peer has seen. */
export interface Mark {
  readonly life?: number;
  readonly run: number;
  readonly id: number;
  readonly writes: number;
}

/** The runs of a node's current incarnation. */
export interface History {
  readonly life?: number;
  readonly runs: readonly Run[];
}

/** Some incarnations of each node, oldest first. */
export type IncarnationIds = Readonly<Record<string, readonly number[]>>;

/**
 * Bounds the size of the handshake. A peer that has missed more runs than this cannot detect an older copy.
 */
const RUNS_MAX = 256;
/** Bounds the handshake too, because a node without a disk begins an incarnation at every start. */
const INCARNATIONS_MAX = 32;

export function withNextRun(runs: readonly Run[], id: number, writesBefore: number): Run[] {
  return [...runs, { number: (runs.at(-1)?.number ?? 0) + 1, id, writesBefore }].slice(-RUNS_MAX);
}

/**
 * Returns the id of a new incarnation. It exceeds the ids of the earlier incarnations by a random step, because the lists of two peers
 * may have no incarnation in common, and then only the ids show which are the recent ones.
 */
export function nextIncarnationId(earlier: readonly number[], step: number): number {
  const next = Math.max(FIRST_INCARNATION, ...earlier) + step;
  // This takes millions of repairs, but peers would reject the handshake.
  return Number.isSafeInteger(next) ? next : step;
}

/** Adds incarnations of a node, and keeps the most recent ones. */
export function withIncarnations(
  known: IncarnationIds | undefined,
  node: string,
  added: readonly number[],
): IncarnationIds {
  const all = new Set([...(known?.[node] ?? []), ...added]);
  return { ...known, [node]: [...all].sort((a, b) => a - b).slice(-INCARNATIONS_MAX) };
}

/** Returns the incarnations that occur in any of the lists, or undefined if there are none. */
export function mergeIncarnations(
  lists: readonly (IncarnationIds | undefined)[],
): IncarnationIds | undefined {
  let merged: IncarnationIds | undefined;
  for (const list of lists)
    for (const [node, ids] of Object.entries(list ?? {})) merged = withIncarnations(merged, node, ids);
  return merged;
}

export function incarnationOf({ life = FIRST_INCARNATION }: History | Mark): number {
  return life;
}

export function markOf({ life, runs }: History, writes: number): Mark {
  const { number, id } = runs.at(-1)!;
  return { ...(life !== undefined && { life }), run: number, id, writes };
}

/**
 * Returns whether a journal with this history and this number of transactions contains everything that the mark
 * requires of it. A node that has rejoined claims nothing of its other incarnations. A node in its first incarnation claims to have
 * had no other.
 */
export function reaches(history: History, writes: number, mark: Mark): boolean {
  const { runs } = history;
  if (incarnationOf(history) !== incarnationOf(mark)) return incarnationOf(history) !== FIRST_INCARNATION;
  if (runs.length > 0 && mark.run < runs[0]!.number) return true;
  const index = runs.findIndex(({ number, id }) => number === mark.run && id === mark.id);
  return index >= 0 && (runs[index + 1]?.writesBefore ?? writes) >= mark.writes;
}

/** What a peer knows about a node's past. */
export interface Evidence {
  /** The node's id in the peer's roster. */
  readonly id: string | undefined;
  readonly mark: Mark | undefined;
  readonly endedLives: readonly number[] | undefined;
}

/** Describes what a peer remembers and the node's folder lacks. Returns undefined if the folder lacks nothing. */
export function lossOf(id: string, history: History, writes: number, evidence: Evidence): string | undefined {
  const { mark, endedLives } = evidence;
  const incarnation = incarnationOf(history);
  if (incarnation === FIRST_INCARNATION && (evidence.id ?? id) !== id)
    return 'a run with another data folder';
  if (endedLives?.includes(incarnation)) return 'a later start with another journal';
  if (mark === undefined || reaches(history, writes, mark)) return undefined;
  return `its run ${mark.run} with ${mark.writes} journal writes`;
}
