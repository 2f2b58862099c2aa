import type { ActorView } from '../../../../../actors/core/inspection/views.ts';
import type { ContentView } from '../../protocol-views.ts';
import { nodeColour } from '../colours.ts';
import { introduction, nodes } from '../state.ts';
import { useLook } from '../use-look.ts';

/** Shows replicated data. If the nodes disagree on an entry, shows the value of each node. */
export function ContentsPanel() {
  return (
    <>
      {introduction.value!.view.contents.map((content) => (
        <Content key={content.title} content={content} />
      ))}
    </>
  );
}

function Content({ content }: { readonly content: ContentView }) {
  const { title, role, path } = content;
  const answer = useLook({ roles: [role], path, depth: 8, tails: true });
  const running = nodes.value.filter(({ node, isUp }) => isUp && answer[node]?.[0] !== undefined);
  const byNode = new Map(running.map(({ node }) => [node, entriesOf(answer[node]![0]!)]));
  const keys = [...new Set([...byNode.values()].flatMap((entries) => [...entries.keys()]))];
  return (
    <>
      <h2>{title}</h2>
      {keys.length === 0 ? <p class="hint">No data yet. Try: set colour blue</p> : null}
      <table class="contents">
        <tbody>
          {keys.map((key) => {
            const values = [...byNode].map(([node, entries]) => ({ node, value: entries.get(key) }));
            const isSame = values.every(({ value }) => value === values[0]!.value);
            return (
              <tr key={key} class={isSame ? '' : 'differs'}>
                <th scope="row">{key}</th>
                <td>
                  {isSame
                    ? values[0]!.value
                    : values.map(({ node, value }) => (
                        <span key={node} style={{ '--c': nodeColour(node) }}>
                          <b class="who">{node}</b> {value ?? '–'}
                        </span>
                      ))}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </>
  );
}

/** Returns the entries of a node, formatted for display. */
function entriesOf({ context }: ActorView): ReadonlyMap<string, string> {
  // The data is either nested by application or flat.
  const found = new Map<string, string>();
  for (const [name, value] of Object.entries((context ?? {}) as object)) {
    if (typeof value !== 'object' || value === null) found.set(name, textOf(value));
    else for (const [key, inner] of Object.entries(value)) found.set(`${name} ${key}`, textOf(inner));
  }
  return found;
}

function textOf(value: unknown): string {
  if (typeof value === 'string') return value;
  const text = JSON.stringify(value)
    .replace(/["[\]{}]/g, '')
    .replaceAll(',', ' ');
  return text.length > 80 ? `${text.slice(0, 79)}…` : text;
}
