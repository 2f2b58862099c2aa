import type { Database } from './lmdb.ts';

export function statsOf(db: Database): EnvironmentStats {
  return db.stats() as EnvironmentStats;
}

/** Returns the size of the pages in use by the record tree and the free list tree. */
export function liveBytesOf({ free, ...records }: EnvironmentStats): number {
  return (pagesOf(records) + pagesOf(free)) * records.pageSize;
}

export interface EnvironmentStats extends TreeStats {
  readonly entryCount: number;
  readonly mapSize: number;
  readonly free: TreeStats;
}

interface TreeStats {
  readonly pageSize: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

function pagesOf({ treeBranchPageCount, treeLeafPageCount, overflowPages }: TreeStats): number {
  return treeBranchPageCount + treeLeafPageCount + overflowPages;
}
