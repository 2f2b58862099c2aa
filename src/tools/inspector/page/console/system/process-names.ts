import type { ProcessDescription, Processes } from '../../../../../durable/system/processes.ts';
import { usePolled } from '../api.ts';

/** Processes come and go rarely, and each request reaches all shards. */
const NAMES_INTERVAL_MS = 5000;

export function nameOf({ id, node, host, pid }: ProcessDescription): string {
  return [node !== undefined && `node ${node}`, host, pid && `pid ${pid}`].filter(Boolean).join(', ') || id;
}

/** Returns a function that names a process as the page of processes does. */
export function useProcessNames(isNeeded: boolean): (id: string) => string {
  const { data } = usePolled<Processes>('processes', isNeeded ? {} : undefined, NAMES_INTERVAL_MS);
  return (id) => {
    const found = data?.processes.find((process) => process.id === id);
    return found === undefined ? id : nameOf(found);
  };
}
