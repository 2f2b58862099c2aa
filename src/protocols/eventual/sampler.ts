import type { NodeContents } from '../../../actors/core/inspection/probe.ts';
import { loadServerRecords } from '../../../machines/eventual/replica/records.ts';
import { ServerState } from '../../../machines/eventual/replica/server-state.ts';
import type { RouterContext } from '../../../machines/eventual/routing/router.ts';
import { arbitrate } from '../../../machines/eventual/versions/causality.ts';
import { SERVER_ID_LIMIT, serverOf } from '../../../machines/eventual/versions/origin.ts';
import { valueIn } from '../../../machines/eventual/versions/siblings.ts';
import { type VectorClock, withCounter } from '../../../machines/eventual/versions/vector-clock.ts';
import { type Sampler, sampleNode, valueText } from '../../tools/inspector/samples/sample-node.ts';
import type { NodeSample, VersionSample, VersionsSample } from '../../tools/inspector/samples/samples.ts';
import { contextOf, LATEST } from '../shared/sampling.ts';

/** The search for the latest keys goes back by this many writes of each server. */
const WRITES_MAX = 1000;

/** Samples a node for the inspector. */
export function probe(contents: NodeContents): NodeSample {
  return sampleNode(contents, () => ({ versions: sampleVersions(contents) }));
}

export const sampler: Sampler = { module: import.meta.url, probe };

function sampleVersions(contents: NodeContents): VersionsSample {
  const state = contextOf<{ state: ServerState }>(contents, 'replica')?.state ?? stateOnDisk(contents);
  const keys = latestKeys(state).map((key) => ({ key, versions: versionsOf(state, key) }));
  return {
    routes: [...(contextOf<RouterContext>(contents, 'router')?.routes ?? [])].sort(([a], [b]) => a - b),
    keys,
    isComplete: keys.flatMap(({ versions }) => versions).length === state.versions.index.size,
  };
}

function stateOnDisk({ journal, store }: NodeContents): ServerState {
  const records = loadServerRecords(journal, store);
  return new ServerState({
    origin: records.origin ?? 0,
    records,
    store,
    writeLogBytesMax: 0,
    runBytesMax: 0,
  });
}

/** The writes of different servers have no common order, so the servers take turns. */
function latestKeys({ seen, versions }: ServerState): string[] {
  const keys = new Set<string>();
  const counters = pairsOf(seen);
  for (let age = 0; age < WRITES_MAX && keys.size < LATEST; age++)
    for (const [origin, counter] of counters) {
      const key = counter > age ? versions.index.get(origin, counter - age) : undefined;
      if (key !== undefined) keys.add(key);
    }
  return [...keys];
}

function versionsOf({ versions }: ServerState, key: string): VersionSample[] {
  const siblings = versions.siblingsOf(key).sort((a, b) => a.origin - b.origin);
  return siblings.map((sibling) => {
    const clock = pairsOf(withCounter(sibling.context.order, sibling.origin, sibling.counter));
    return {
      text: sibling.isTombstone ? '(deleted)' : valueText(valueIn(sibling.bytes, sibling.offsets)),
      writer: serverOf(sibling.origin),
      clock: clock.map(([origin, counter]) => `${originText(origin)}:${counter}`).join(' '),
      writes: clock.reduce((sum, [, counter]) => sum + counter, 0),
      isVisible: sibling === arbitrate(siblings),
    };
  });
}

/** A server that has lost its data restarts its counter, under a random incarnation. */
function originText(origin: number): string {
  const incarnation = Math.floor(origin / SERVER_ID_LIMIT);
  return incarnation === 0 ? String(origin) : `${serverOf(origin)}′${incarnation.toString(36)}`;
}

function pairsOf(clock: VectorClock): [origin: number, counter: number][] {
  return Array.from({ length: clock.length / 2 }, (_, index) => [clock[2 * index]!, clock[2 * index + 1]!]);
}
