import { nodeColour } from './colours.ts';
import { features } from './features.ts';
import { order } from './orders.ts';
import { Lessons } from './panels/narration.tsx';
import {
  chooseNode,
  focusedNode,
  introduction,
  isConnected,
  mainActor,
  moment,
  nodeStateInWords,
  nodes,
  timeline,
} from './state.ts';
import { followTimeline } from './stately/follow-timeline.ts';
import { StatelyButton } from './stately/stately-button.tsx';
import { Theme } from './theme.tsx';
import { useLook } from './use-look.ts';
import { ViewTabs } from './view-tabs.tsx';

/** With more nodes than this, the header has room only for their ids. */
const NODES_WITH_WORDS_MAX = 10;
/** With more nodes than this, only the chosen one has the button that makes it fail. */
const FAIL_BUTTONS_MAX = 5;

/** Shows the title of the system and its nodes. */
export function Header() {
  const { title, subtitle, world } = introduction.value!;
  const facts = useFacts();
  const hasRoom = nodes.value.length <= FAIL_BUTTONS_MAX;
  const canFail = world === 'threads' && !features.value.isReadOnly;
  return (
    <header>
      <h1>
        {title} <small>{isConnected.value ? subtitle : 'stopped'}</small>
      </h1>
      <ViewTabs />
      <div class={nodes.value.length > NODES_WITH_WORDS_MAX ? 'nodes many' : 'nodes'}>
        {nodes.value.map(({ node, isUp }) => (
          <div
            key={node}
            class={`node ${isUp ? '' : 'down'} ${node === focusedNode.value ? 'chosen' : ''}`}
            style={{ '--c': nodeColour(node) }}
          >
            <button type="button" aria-pressed={node === focusedNode.value} onClick={() => chooseNode(node)}>
              <b class="badge" title={isUp ? stateOf(node) : 'down'}>
                {node}
              </b>
              <span>{isUp ? stateOf(node) : 'down'}</span>
              <small>{isUp ? facts.get(node) : ''}</small>
            </button>
            {canFail && (hasRoom || node === focusedNode.value) ? (
              <button
                type="button"
                class="fail"
                title={`Fail node ${node} as a bug would`}
                disabled={!isUp || !isConnected.value}
                onClick={() => void order({ do: 'fail', node })}
              >
                <svg viewBox="0 0 16 16" aria-hidden="true">
                  <path d="M9 1.5L3.5 9H8l-1 5.5L12.5 7H8z" />
                </svg>
              </button>
            ) : null}
            {world === 'recorded' || features.value.isReadOnly ? null : (
              <button
                type="button"
                class="power"
                disabled={!isConnected.value}
                title={isUp ? `Crash node ${node}` : `Restart node ${node}`}
                onClick={() => void order({ do: isUp ? 'crash' : 'restart', node })}
              >
                <svg viewBox="0 0 16 16" aria-hidden="true">
                  <path d={isUp ? 'M8 2v6M4.5 4.5a5 5 0 1 0 7 0' : 'M5 3l8 5-8 5z'} />
                </svg>
              </button>
            )}
          </div>
        ))}
      </div>
      {isConnected.value ? null : (
        <em role="alert">The inspector has stopped. This is its last known state.</em>
      )}
      <Lessons />
      <StatelyButton follow={followTimeline} />
      <Theme />
    </header>
  );
}

/** Returns a short label for the state of a node. */
function stateOf(node: string): string {
  const track = mainActor(node);
  const change = track && timeline.stateAt(track, moment.value);
  const chart = track && introduction.value?.charts[track.role];
  if (change === undefined || chart === undefined) return 'up';
  return chart.type === 'parallel' ? track!.role : nodeStateInWords(track!, change);
}

/** Returns a short summary of the context of each node's main actor. */
function useFacts(): ReadonlyMap<string, string> {
  const { facts, roles } = introduction.value!.view;
  const answer = useLook(facts.length === 0 ? undefined : { roles, depth: 2 });
  const lines = Object.entries(answer).map(([node, actors]) => {
    const words = facts.flatMap(({ label, path }) => {
      const value = path.reduce<unknown>(
        (part, name) => (part as Record<string, unknown> | undefined)?.[name],
        actors[0]?.context,
      );
      return value === undefined ? [] : [`${label} ${String(value)}`];
    });
    return [node, words.join(' · ')] as const;
  });
  return new Map(lines);
}
