import { signal } from '@preact/signals';
import { nodeColour } from '../colours.ts';
import { features } from '../features.ts';
import { moment, nodes, order, timeline, version } from '../state.ts';
import { CLIENTS } from '../timeline/lanes.ts';
import { InFlight } from './in-flight.tsx';

const [WIDTH, HEIGHT, RADIUS] = [256, 200, 74];
const LOSS = 0.3;

/** The selection is either one link, or the nodes on one side of a partition (`side`). */
const chosenLink = signal<readonly [string, string] | undefined>(undefined);
const side = signal<readonly string[]>([]);

interface NodePosition {
  readonly node: string;
  readonly isUp: boolean;
  readonly x: number;
  readonly y: number;
}

/** Draws the nodes in a ring, with controls to cut and heal the links between them. */
export function LinksPanel() {
  version.value;
  const positions = nodes.value.map(({ node, isUp }, index, { length }): NodePosition => {
    const angle = (2 * Math.PI * index) / length - Math.PI / 2;
    return { node, isUp, x: WIDTH / 2 + RADIUS * Math.cos(angle), y: HEIGHT / 2 + RADIUS * Math.sin(angle) };
  });
  const links = positions.flatMap((one, index) =>
    positions.slice(index + 1).map((other) => [one, other] as const),
  );
  const broken = links.filter(([a, b]) => stateOf(a.node, b.node) !== 'connected');
  const unreached = nodes.value.filter(({ node }) => stateOf(CLIENTS, node) === 'cut');
  const change = (ends: readonly (readonly [string, string])[], to: LinkState) => {
    for (const [a, b] of ends) changeLink(a, b, to);
  };
  const crossing = links
    .filter(([a, b]) => side.value.includes(a.node) !== side.value.includes(b.node))
    .map(([a, b]) => [a.node, b.node] as const);
  const [a, b] = chosenLink.value ?? [];
  const { isReadOnly } = features.value;
  const ring = (
    <svg class="ring" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} aria-label="Links between the nodes">
      {links.map(([one, other]) => (
        <Link key={`${one.node} ${other.node}`} one={one} other={other} />
      ))}
      {positions.map((position) => (
        <Node key={position.node} position={position} />
      ))}
    </svg>
  );
  if (isReadOnly) return <div inert>{ring}</div>;
  return (
    <>
      {ring}
      {a !== undefined && b !== undefined ? (
        <div class="actions">
          <b>
            {a}–{b}
          </b>
          <button type="button" onClick={() => change([[a, b]], 'cut')}>
            Cut
          </button>
          <button type="button" onClick={() => change([[a, b]], 'lossy')}>
            Drop {LOSS * 100}%
          </button>
          <button type="button" onClick={() => change([[a, b]], 'connected')}>
            Heal
          </button>
        </div>
      ) : null}
      {side.value.length > 0 && crossing.length > 0 ? (
        <div class="actions">
          <b>{side.value.join(', ')}</b>
          <button type="button" onClick={() => change(crossing, 'cut')}>
            Partition from the others
          </button>
          <button type="button" onClick={() => change(crossing, 'lossy')}>
            Drop {LOSS * 100}%
          </button>
        </div>
      ) : null}
      {broken.length > 0 ? (
        <div class="actions">
          <button
            type="button"
            onClick={() =>
              change(
                broken.map(([one, other]) => [one.node, other.node]),
                'connected',
              )
            }
          >
            Heal all links
          </button>
        </div>
      ) : null}
      {unreached.length > 0 ? (
        <div class="actions">
          <button
            type="button"
            onClick={() => {
              for (const { node } of unreached) void order({ do: 'connect', a: CLIENTS, b: node });
            }}
          >
            Reconnect the clients
          </button>
        </div>
      ) : null}
      <p class="hint">Select a link, or the nodes on one side of a partition.</p>
      <InFlight />
    </>
  );
}

type LinkState = 'connected' | 'lossy' | 'cut';

function stateOf(a: string, b: string): LinkState {
  const both = [timeline.linkAt(a, b, moment.value), timeline.linkAt(b, a, moment.value)];
  if (both.some(({ connected }) => !connected)) return 'cut';
  return both.some(({ lossProbability }) => lossProbability > 0) ? 'lossy' : 'connected';
}

function changeLink(a: string, b: string, to: LinkState): void {
  const from = stateOf(a, b);
  if (from === to) return;
  if ((from === 'cut') !== (to === 'cut')) void order({ do: to === 'cut' ? 'disconnect' : 'connect', a, b });
  if (to !== 'cut') void order({ do: 'degrade', a, b, lossProbability: to === 'lossy' ? LOSS : 0 });
}

function Link({ one, other }: { readonly one: NodePosition; readonly other: NodePosition }) {
  const [a, b] = chosenLink.value ?? [];
  const isChosen = a === one.node && b === other.node;
  const choose = () => {
    side.value = [];
    chosenLink.value = isChosen ? undefined : [one.node, other.node];
  };
  const line = { x1: one.x, y1: one.y, x2: other.x, y2: other.y };
  return (
    // biome-ignore lint/a11y/useSemanticElements: SVG has no buttons.
    <g
      class={`link ${stateOf(one.node, other.node)} ${isChosen ? 'chosen' : ''}`}
      role="button"
      tabIndex={0}
      aria-pressed={isChosen}
      aria-label={`Link ${one.node} to ${other.node}, ${stateOf(one.node, other.node)}`}
      onClick={choose}
      onKeyDown={(event) => {
        if (event.key === 'Enter') choose();
      }}
    >
      <line {...line} class="wide" />
      <line {...line} />
    </g>
  );
}

function Node({ position: { node, isUp, x, y } }: { readonly position: NodePosition }) {
  const isChosen = side.value.includes(node);
  const choose = () => {
    chosenLink.value = undefined;
    side.value = isChosen ? side.value.filter((other) => other !== node) : [...side.value, node];
  };
  return (
    // biome-ignore lint/a11y/useSemanticElements: SVG has no buttons.
    <g
      class={`token ${isUp ? '' : 'down'} ${isChosen ? 'chosen' : ''}`}
      style={{ '--c': nodeColour(node), transform: `translate(${x}px, ${y}px)` }}
      role="button"
      tabIndex={0}
      aria-pressed={isChosen}
      aria-label={`Node ${node}${isUp ? '' : ', down'}`}
      onClick={choose}
      onKeyDown={(event) => {
        if (event.key === 'Enter') choose();
      }}
    >
      <circle r={14} />
      <text y={4.5}>{node}</text>
    </g>
  );
}
