import { features } from '../features.ts';
import { changeRoute, route } from '../route.ts';
import { introduction } from '../state.ts';
import { isUserMachine } from '../timeline/lanes.ts';
import { alignmentOf } from '../words.ts';
import { ActorList, ActorPanel } from './actor-panel.tsx';
import { ContentsPanel } from './contents-panel.tsx';
import { LinksPanel } from './links-panel.tsx';
import { LogPanel } from './log-panel.tsx';
import { Narration } from './narration.tsx';
import { Prompt } from './prompt.tsx';

const PANELS = {
  Changes: LogPanel,
  Actor: ActorPanel,
  Data: ContentsPanel,
  Links: LinksPanel,
} as const;
type PanelName = keyof typeof PANELS;

/** The tabbed sidebar next to the chart. */
export function Side() {
  const { world, view, prompt, violation } = introduction.value!;
  const names = (Object.keys(PANELS) as PanelName[]).filter(
    (name) =>
      (name !== 'Data' || view.data !== undefined) &&
      (name !== 'Links' || (world !== 'recorded' && view.roles.length > 0)),
  );
  const shown = names.find((name) => name === route.value.panel) ?? 'Changes';
  const Panel = PANELS[shown];
  return (
    <aside>
      <Narration />
      <nav class="tabs">
        {names.map((name) => (
          <button
            key={name}
            type="button"
            class={name === shown ? 'shown' : ''}
            aria-pressed={name === shown}
            onClick={() => changeRoute({ panel: name })}
          >
            {name}
          </button>
        ))}
      </nav>
      {violation === undefined ? null : (
        <details class="violation" open>
          <summary>Violated: {violation.invariant}</summary>
          <div>
            {violation.message.split('\n\n').map((part) => (
              <pre key={part} class={alignmentOf(part)}>
                {part}
              </pre>
            ))}
          </div>
        </details>
      )}
      {features.value.hasConsole && isUserMachine() ? (
        <p class="hint scope">Only actors that were in memory while this tab was open appear here.</p>
      ) : null}
      <section>
        <Panel />
      </section>
      <ActorList />
      {prompt.length === 0 || features.value.isReadOnly ? null : <Prompt />}
    </aside>
  );
}
