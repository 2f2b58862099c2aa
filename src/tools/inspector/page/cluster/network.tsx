import { useRef } from 'preact/hooks';
import { countUpTo } from '../../../../../actors/support/binary-search.ts';
import { useSize } from '../chart/use-drawing.ts';
import { introduction, mainTypeOf, nowMs, systemClock, timeline } from '../state.ts';
import { CLIENTS } from '../timeline/lanes.ts';
import type { MessageTrack } from '../timeline/timeline.ts';
import { NodeCard } from './node-card.tsx';
import type { TableProps } from './node-table.tsx';

/** The heights of the bands above and below the cards. */
const [PEERS_HEIGHT, CLIENTS_HEIGHT] = [66, 44];

/** With more nodes, only the links with a fault are drawn. */
const LINKED_NODES_MAX = 7;
/** With more nodes, the words of the faults would overlap, so they are tooltips. */
const LABELLED_NODES_MAX = 4;
const RECENT_MESSAGES_MAX = 1000;

/** On threads, a message arrives too soon to be seen, so it is shown for this long. */
const LINGER_MS = 500;

type Point = readonly [x: number, y: number];

/** A link, as a quadratic curve from `a` to `b`. */
interface Curve {
  readonly a: string;
  readonly b: string;
  readonly points: readonly [from: Point, control: Point, to: Point];
}

/** Draws the nodes in a row, the links between them above, and the clients below. */
export function Network({ nodes, at, sampledMs }: TableProps & { readonly sampledMs: number }) {
  const area = useRef<HTMLDivElement>(null);
  const { width } = useSize(area);
  const { charts, view } = introduction.value!;
  const latest = (view.algorithmRoles ?? view.roles)
    .filter((role) => role in charts)
    .map((role) => timeline.latestOf(role, at));
  const x = (index: number): number => (width * (index + 0.5)) / nodes.length;
  const peers = nodes.flatMap(({ node: a }, first) =>
    nodes.slice(first + 1).map(({ node: b }, gap): Curve => {
      const [from, to] = [x(first), x(first + gap + 1)];
      const rise = ((PEERS_HEIGHT - 10) * (gap + 0.8)) / (nodes.length - 1.2);
      return {
        a,
        b,
        points: [
          [from, PEERS_HEIGHT],
          [(from + to) / 2, PEERS_HEIGHT - 2 * rise],
          [to, PEERS_HEIGHT],
        ],
      };
    }),
  );
  const clients = nodes.map(
    ({ node }, index): Curve => ({
      a: CLIENTS,
      b: node,
      points: [
        [54, CLIENTS_HEIGHT - 12],
        [x(index), CLIENTS_HEIGHT - 4],
        [x(index), 0],
      ],
    }),
  );
  const shared = {
    at,
    flights: flightsAt(at),
    showsHealthy: nodes.length <= LINKED_NODES_MAX,
    hasRoom: nodes.length <= LABELLED_NODES_MAX,
  };
  return (
    <div class="network" ref={area} style={{ '--count': nodes.length, '--roles': latest.length }}>
      <Links curves={peers} height={PEERS_HEIGHT} {...shared} />
      <div class="cards">
        {nodes.map((shown) => (
          <NodeCard
            key={shown.node}
            shown={shown}
            sampledMs={sampledMs}
            actors={latest.flatMap(
              (actors) => actors.findLast(({ track }) => track.node === shown.node) ?? [],
            )}
          />
        ))}
      </div>
      <Links curves={clients} height={CLIENTS_HEIGHT} {...shared} />
      <b class="clients">clients</b>
    </div>
  );
}

interface LinksProps {
  readonly curves: readonly Curve[];
  readonly height: number;
  readonly at: number;
  readonly flights: ReadonlyMap<string, MessageTrack>;
  readonly showsHealthy: boolean;
  readonly hasRoom: boolean;
}

function Links({ curves, height, at, flights, showsHealthy, hasRoom }: LinksProps) {
  const links = curves.map((curve) => ({ curve, key: `${curve.a} ${curve.b}`, fault: faultOf(curve, at) }));
  return (
    <div class="links" style={{ height: `${height}px` }}>
      <svg aria-hidden="true">
        {links.map(({ curve: { points }, key, fault }) =>
          showsHealthy || fault ? (
            <path key={key} class={fault ? 'cut' : ''} d={`M${points[0]}Q${points[1]} ${points[2]}`} />
          ) : null,
        )}
      </svg>
      {links.map(
        ({ curve, key, fault }) =>
          fault && (
            <span
              key={key}
              class={hasRoom ? 'fault' : 'fault mark'}
              title={`${curve.a}–${curve.b}: ${fault}`}
              style={placeOn(curve, curve.a === CLIENTS ? 0.62 : 0.5)}
            >
              {hasRoom ? fault : markOf(fault)}
            </span>
          ),
      )}
      {curves.flatMap((curve) =>
        [flights.get(`${curve.a} ${curve.b}`), flights.get(`${curve.b} ${curve.a}`)].map(
          (message) => message && <Flight key={message.id} curve={curve} message={message} />,
        ),
      )}
    </div>
  );
}

function Flight({ curve, message }: { readonly curve: Curve; readonly message: MessageTrack }) {
  const { from, to, atMs, end } = message;
  const ageMs = Math.max(0, nowMs.value - atMs);
  // The time of an arrival in the future is unknown, so such a message only approaches its receiver.
  const progress = 0.25 + 0.5 * Math.min(1, ageMs / (end === undefined ? ageMs + 1 : end.atMs - atMs || 1));
  const isForward = from === curve.a;
  const type = mainTypeOf(message);
  return (
    <span
      class={type ? 'flight' : 'flight routine'}
      title={`${message.types.join(', ')}: ${from} → ${to}`}
      style={placeOn(curve, isForward ? progress : 1 - progress)}
    >
      {type && (isForward ? `${type} →` : `← ${type}`)}
    </span>
  );
}

/** Returns one message for each direction that has any: the latest, and one of the algorithm if there is one. */
function flightsAt(at: number): Map<string, MessageTrack> {
  const isLive = introduction.value!.world === 'threads';
  const sent = countUpTo(timeline.messages, (message) => message.at < at);
  const flights = new Map<string, MessageTrack>();
  for (const message of timeline.messages.slice(Math.max(0, sent - RECENT_MESSAGES_MAX), sent)) {
    const { from, to, atMs, end, isFutile } = message;
    const isInFlight = isLive
      ? systemClock.value.nowMs - atMs < LINGER_MS
      : end === undefined || end.at >= at;
    if (!isInFlight || isFutile) continue;
    const showsRoutine = !isLive && from !== CLIENTS && to !== CLIENTS && !flights.has(`${from} ${to}`);
    if (showsRoutine || mainTypeOf(message) !== undefined) flights.set(`${from} ${to}`, message);
  }
  return flights;
}

function faultOf({ a, b }: Curve, at: number): string | undefined {
  const [forward, backward] = [timeline.linkAt(a, b, at), timeline.linkAt(b, a, at)];
  if (!forward.connected) return backward.connected ? `cut from ${a} to ${b}` : 'cut both ways';
  if (!backward.connected) return `cut from ${b} to ${a}`;
  const loss = Math.max(forward.lossProbability, backward.lossProbability);
  return loss > 0 ? `drops ${Math.round(100 * loss)}%` : undefined;
}

function markOf(fault: string): string {
  return fault.startsWith('cut') ? '✕' : '%';
}

/** @param part From 0 at the start of the curve to 1 at its end. */
function placeOn({ points: [from, control, to] }: Curve, part: number): { left: string; top: string } {
  const along = (axis: 0 | 1): string =>
    `${(1 - part) ** 2 * from[axis] + 2 * part * (1 - part) * control[axis] + part ** 2 * to[axis]}px`;
  return { left: along(0), top: along(1) };
}
