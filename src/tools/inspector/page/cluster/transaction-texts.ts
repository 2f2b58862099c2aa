import { useEffect, useState } from 'preact/hooks';
import type { NodeSample } from '../../samples/samples.ts';
import { sample } from '../connection.ts';
import { introduction, timeline } from '../state.ts';

/** The writes of each transaction, by the course of the run and its id. */
const known = new Map<string, string | undefined>();
const KNOWN_MAX = 1000;

/**
 * Returns a function that gives the writes of a transaction. The nodes forget them when it ends, so they may come from the
 * moment at which a follower began to work on it.
 */
export function useTransactionTexts(
  ids: readonly number[],
  nodes: readonly NodeSample[],
  at: number,
): (id: number) => string | undefined {
  const [, refresh] = useState({});
  const keyOf = (id: number): string => `${timeline.cuts} ${id}`;
  const firstVoteOn = (id: number): number | undefined => {
    const starts = [...timeline.nodes.keys()].flatMap(
      (node) => timeline.actors.get(`${node}/follower/${id}`)?.changes[0]?.at ?? [],
    );
    return starts.some((start) => start < at) ? Math.min(...starts) : undefined;
  };
  if (known.size > KNOWN_MAX) known.clear();
  for (const id of ids) {
    const text = textIn(nodes, id);
    if (text !== undefined) known.set(keyOf(id), text);
  }
  const missing = ids.filter((id) => !known.has(keyOf(id)) && firstVoteOn(id) !== undefined);
  useEffect(() => {
    if (introduction.value!.world === 'threads') return;
    for (const id of missing) {
      const key = keyOf(id);
      known.set(key, undefined);
      sample({ at: firstVoteOn(id)! }).then(
        (then) => {
          known.set(key, textIn(Object.values(then.nodes), id));
          refresh({});
        },
        () => known.delete(key),
      );
    }
  }, [missing.join()]);
  return (id) => textIn(nodes, id) ?? (firstVoteOn(id) === undefined ? undefined : known.get(keyOf(id)));
}

function textIn(nodes: readonly NodeSample[], id: number): string | undefined {
  return nodes
    .flatMap(({ transactions }) => transactions?.transactions ?? [])
    .find((one) => one.id === id && one.text)?.text;
}
