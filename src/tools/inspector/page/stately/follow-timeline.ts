import { effect } from '@preact/signals';
import type { ChartState } from '../../../../../actors/core/inspection/chart.ts';
import { introduction, isConnected, moment, timeline, version } from '../state.ts';
import type { ActorTrack } from '../timeline/timeline.ts';
import type { StatelyLink } from './stately-link.ts';

/** After a longer jump, or under load, only the resulting states are sent. */
const FOLLOWED_RECORDS_MAX = 2000;

/** Keeps Stately's page at the selected moment. */
export function followTimeline(link: StatelyLink): () => void {
  const { charts } = introduction.value!;
  let sentMoment = moment.value;
  const show = (track: ActorTrack, at: number): void => {
    const { address, node, role } = track;
    const chart = charts[role];
    const change = timeline.stateAt(track, at);
    if (chart === undefined || change === undefined) link.stop(address);
    else
      link.show(address, {
        name: chart.isHosted ? role : `${role} ${node}`,
        chart,
        value: change.after,
        on: change.on,
      });
  };
  const stop = effect(() => {
    version.value;
    if (!isConnected.value) return link.stopAll();
    const isFollowed = moment.value - sentMoment <= FOLLOWED_RECORDS_MAX;
    for (let at = sentMoment; isFollowed && at < moment.value; at++) {
      const record = timeline.records[at - timeline.first];
      if (record?.event === 'state') show(timeline.actors.get(record.actor)!, at + 1);
    }
    sentMoment = moment.value;
    for (const track of timeline.actors.values()) show(track, sentMoment);
    for (const id of link.ids) if (!timeline.actors.has(id)) link.stop(id);
  });
  // A chart travels only with an actor, so a role that has none now appears as one that has stopped.
  for (const [role, chart] of Object.entries(charts)) {
    const [latest] = timeline.latestOf(role, sentMoment);
    if (latest !== undefined && !latest.isFinished) continue;
    link.show(role, {
      name: role,
      chart,
      value: latest?.change.after ?? initialValueOf(chart),
      on: 'xstate.init',
    });
    link.stop(role);
  }
  return stop;
}

function initialValueOf({ type, states, initial }: ChartState): unknown {
  const active = states.filter((state) =>
    type === 'parallel' ? state.type !== 'history' : state.id === initial,
  );
  if (type === 'compound' && active[0]?.states.length === 0) return active[0].key;
  return Object.fromEntries(active.map((state) => [state.key, initialValueOf(state)]));
}
