import type { ElectionTimer, Replies } from '../../samples/samples.ts';
import { activeStates } from '../chart/taken-transitions.ts';
import { nodeColour } from '../colours.ts';
import { actorName, introduction, mainActor, nodeStateInWords, nowMs } from '../state.ts';
import type { ShownActor } from '../timeline/timeline.ts';
import type { ShownNode } from './node-table.tsx';

/** @param props.actors The latest actor of each role on this node. */
export function NodeCard({
  shown,
  actors,
  sampledMs,
}: {
  readonly shown: ShownNode;
  readonly actors: readonly ShownActor[];
  readonly sampledMs: number;
}) {
  const { node, isUp, timer, raft, paxos, transactions } = shown;
  const { charts, view } = introduction.value!;
  const replies = (isUp && (raft ?? paxos ?? transactions)?.replies) || [];
  const leads = actors.some(({ track, change }) =>
    activeStates(charts[track.role]!, change.after).some(({ key }) => view.tones[key] === 'lead'),
  );
  const lines = actors
    .filter(({ track }) => !replies.some(({ label }) => label.startsWith(track.role)))
    .map((actor) => ({ text: `${actorName(actor.track)}: ${stateOf(actor)}`, isFinished: actor.isFinished }));
  const main = mainActor(node);
  const title = main === undefined || actors.some(({ track }) => track === main) ? '' : main.role;
  return (
    <div class={`card ${isUp ? '' : 'crashed'} ${leads ? 'leads' : ''}`} style={{ '--c': nodeColour(node) }}>
      <div class="card-title">
        <b class="badge">{node}</b>
        <b>{isUp ? (leads ? '★ leads' : title) : '✕ crashed'}</b>
        {isUp && timer ? <Timer timer={timer} sampledMs={sampledMs} /> : null}
      </div>
      {lines.map(({ text, isFinished }) => (
        <div key={text} class={`clipped ${isFinished ? 'finished' : ''}`} title={text}>
          {text}
        </div>
      ))}
      {replies.map((one) => (
        <Count key={one.label} replies={one} />
      ))}
    </div>
  );
}

function stateOf({ track, change, isFinished }: ShownActor): string {
  const chart = introduction.value!.charts[track.role]!;
  const wasStopped = isFinished && activeStates(chart, change.after).at(-1)?.type !== 'final';
  return wasStopped ? 'stopped' : nodeStateInWords(track, change);
}

function Timer({
  timer: { label, leftMs, totalMs },
  sampledMs,
}: {
  readonly timer: ElectionTimer;
  readonly sampledMs: number;
}) {
  const ms = Math.max(0, Math.min(totalMs, leftMs - (nowMs.value - sampledMs)));
  return (
    <small class="timer" style={{ '--left': `${(100 * ms) / totalMs}%` }}>
      {label} in {Math.ceil(ms)} ms
    </small>
  );
}

function Count({ replies: { label, from, needed } }: { readonly replies: Replies }) {
  return (
    <div class="replies" title={`Replies from: ${from.join(', ') || 'no node'}`}>
      {label}:{' '}
      <b>
        has {from.length}, needs {needed}
      </b>
    </div>
  );
}
