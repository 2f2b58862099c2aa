import { computed } from '@preact/signals';
import type { CLIENTS as HOST_CLIENTS } from '../../../../../actors/core/host.ts';
import { nodeColour } from '../colours.ts';
import {
  actors,
  chosenActor,
  focusedNode,
  introduction,
  isClusterShown,
  mainActor,
  nodes,
  role,
  timeline,
  version,
} from '../state.ts';
import type { ActorTrack } from './timeline.ts';

/*
 * For a protocol role, each node has one actor, so colours and timeline lanes belong to nodes. A user's
 * machine can have thousands of actors, so colours belong to actors, and only the most recently changed
 * actors get lanes.
 */

/** The end of a link that all clients share. */
/** The host's module cannot load in a browser, so the type checker keeps the two constants equal. */
export const CLIENTS: typeof HOST_CLIENTS = 'clients';

const COLOURS = 8;
const LANES_MAX = 6;

/** A row of the timeline. */
export interface Lane {
  /** A node, or the key of an actor. */
  readonly id: string;
  readonly label: string;
  readonly colour: string;
  /** A replicated actor has several tracks, because it moves to another node when its node fails. */
  readonly tracks: readonly ActorTrack[];
}

/** Returns whether the displayed role is a user's machine rather than a protocol role. */
export function isUserMachine(): boolean {
  return !isClusterShown.value && introduction.value?.charts[role.value]?.isHosted === true;
}

export function colourOf({ node, key }: Pick<ActorTrack, 'node' | 'key'>): string {
  if (!isUserMachine()) return nodeColour(node);
  let hash = 0;
  for (const letter of key) hash = (hash * 31 + letter.charCodeAt(0)) % 65_521;
  return `var(--node-${hash % COLOURS})`;
}

export function labelOf({ node, key }: ActorTrack): string {
  return isUserMachine() ? key : node;
}

/** The actor whose active states and context are displayed. */
export const focusedActor = computed(() => {
  const all = actors.value;
  const chosen = all.find(({ track }) => track.address === chosenActor.value);
  if (chosen !== undefined || !isUserMachine())
    return chosen ?? all.find(({ track }) => track.node === focusedNode.value);
  return all.reduce<(typeof all)[number] | undefined>(
    (last, one) => (last === undefined || one.change.at > last.change.at ? one : last),
    undefined,
  );
});

export const lanes = computed((): readonly Lane[] => {
  version.value;
  if (!isUserMachine()) return nodeLanes();
  return lastChanged().map((tracks) => {
    const { key } = tracks[0]!;
    return { id: key, label: key, colour: colourOf(tracks[0]!), tracks };
  });
});

function nodeLanes(): Lane[] {
  const { transactionRoles } = introduction.value!.view;
  const transactions =
    transactionRoles &&
    [...timeline.actors.values()].filter((track) => transactionRoles.includes(track.role));
  return [
    { id: CLIENTS, label: CLIENTS, colour: 'var(--dim)', tracks: [] },
    ...nodes.value.map(({ node }) => ({
      id: node,
      label: node,
      colour: nodeColour(node),
      tracks:
        transactions?.filter((track) => track.node === node) ??
        [mainActor(node)].filter((track) => track !== undefined),
    })),
  ];
}

/**
 * Returns the most recently changed actors of the role, in start order. Always includes the selected actor.
 */
function lastChanged(): ActorTrack[][] {
  const byKey = new Map<string, ActorTrack[]>();
  for (const track of timeline.actors.values()) {
    if (track.role !== role.value) continue;
    const same = byKey.get(track.key);
    if (same === undefined) byKey.set(track.key, [track]);
    else same.push(track);
  }
  const lastOf = (tracks: readonly ActorTrack[]) =>
    tracks.some(({ address }) => address === chosenActor.value)
      ? Number.POSITIVE_INFINITY
      : Math.max(...tracks.map(({ changes }) => changes.at(-1)!.at));
  const all = [...byKey.values()];
  const last = new Set(all.toSorted((one, other) => lastOf(other) - lastOf(one)).slice(0, LANES_MAX));
  return all.filter((tracks) => last.has(tracks));
}
