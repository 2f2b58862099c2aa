import { signal } from '@preact/signals';
import type { LinkOrder } from '../../messages.ts';
import { nodeColour } from '../colours.ts';
import { features } from '../features.ts';
import { order } from '../orders.ts';
import { hint, moment, nodes, timeline, version } from '../state.ts';
import { CLIENTS } from '../timeline/lanes.ts';
import { InFlight } from './in-flight.tsx';

const [WIDTH, HEIGHT, RADIUS] = [256, 150, 58];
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
  const broken = [
    ...links.map(([a, b]) => [a.node, b.node] as const),
    ...nodes.value.map(({ node }) => [CLIENTS, node] as const),
  ].filter(([a, b]) => stateOf(a, b) !== 'connected');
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
      <div class="link-actions">
        {chosenLink.value === undefined && side.value.length === 0 ? (
          <p class="hint">Select a link, or the nodes on one side of a partition.</p>
        ) : null}
        {a !== undefined && b !== undefined ? (
          <div class="actions">
            <b>
              {a}–{b}
            </b>
            <button type="button" onClick={() => change(`disconnect ${a} ${b}`, [[a, b]], 'cut')}>
              Cut
            </button>
            <button type="button" onClick={() => change(`${a}–${b} drops ${LOSS * 100}%`, [[a, b]], 'lossy')}>
              Drop {LOSS * 100}%
            </button>
            <button type="button" onClick={() => change(`heal the link ${a}–${b}`, [[a, b]], 'connected')}>
              Heal
            </button>
          </div>
        ) : null}
        {side.value.length > 0 && crossing.length > 0 ? (
          <div class="actions">
            <b>{side.value.join(', ')}</b>
            <button
              type="button"
              onClick={() => change(`partition ${side.value.join(', ')} from the others`, crossing, 'cut')}
            >
              Partition from the others
            </button>
            <button
              type="button"
              onClick={() =>
                change(
                  `the links of ${side.value.join(', ')} to the others drop ${LOSS * 100}%`,
                  crossing,
                  'lossy',
                )
              }
            >
              Drop {LOSS * 100}%
            </button>
          </div>
        ) : null}
        {broken.length === 0 ? null : (
          <div class="actions">
            <button type="button" onClick={() => change('heal all links', broken, 'connected')}>
              Heal all links
            </button>
          </div>
        )}
      </div>
      {ring}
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

/** Sends one order, so that all links change at the moment that is shown. */
function change(name: string, ends: readonly (readonly [string, string])[], to: LinkState): void {
  const links = ends.flatMap(([a, b]): LinkOrder[] => {
    const both = [timeline.linkAt(a, b, moment.value), timeline.linkAt(b, a, moment.value)];
    const connected = to !== 'cut';
    const lossProbability = to === 'lossy' ? LOSS : 0;
    const changes = {
      ...(both.some((link) => link.connected !== connected) && { connected }),
      ...(connected && both.some((link) => link.lossProbability !== lossProbability) && { lossProbability }),
    };
    return Object.keys(changes).length === 0 ? [] : [{ a, b, ...changes }];
  });
  if (links.length > 0) void order({ do: 'links', links, name });
  else hint.value = 'Nothing has changed, because the links were already so';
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
      tabindex={0}
      aria-pressed={isChosen}
      aria-label={`Link ${one.node} to ${other.node}, ${stateOf(one.node, other.node)}`}
      onClick={choose}
      onKeyDown={(event) => {
        if (event.key === 'Enter' || event.key === ' ') choose();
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
      tabindex={0}
      aria-pressed={isChosen}
      aria-label={`Node ${node}${isUp ? '' : ', down'}`}
      onClick={choose}
      onKeyDown={(event) => {
        if (event.key === 'Enter' || event.key === ' ') choose();
      }}
    >
      <circle r={14} />
      <text y={4.5}>{node}</text>
    </g>
  );
}
