import { order } from '../orders.ts';
import { introduction, mainTypeOf, moment, nodes, timeline, version } from '../state.ts';

const SHOWN_MAX = 12;

/** Lists the in-flight messages of a simulation, with buttons to deliver one next or drop it. */
export function InFlight() {
  version.value;
  const { world } = introduction.value!;
  if (world !== 'simulated') return null;
  const names = nodes.value.map(({ node }) => node);
  const all = timeline.messages
    .filter(({ at, end, isFutile }) => !isFutile && at < moment.value && !(end && end.at < moment.value))
    .flatMap(({ id, from, to, types }) => {
      const type = mainTypeOf({ types });
      const isOfNodes = names.includes(from) && names.includes(to);
      // Hide routine traffic with clients, such as the page's own status requests.
      if (type === undefined && !isOfNodes) return [];
      return [{ id, name: `${type ?? types[0]} ${from} → ${to}` }];
    });
  return (
    <>
      <h2>In flight</h2>
      {all.length === 0 ? <p class="hint">No messages in flight. Press → to advance one event.</p> : null}
      <ul class="flights">
        {all.slice(0, SHOWN_MAX).map(({ id, name }) => (
          <li key={id} class="actions">
            <span>{name}</span>
            <button
              type="button"
              title="Deliver this message next"
              onClick={() => void order({ do: 'deliver', frame: id, name })}
            >
              Deliver
            </button>
            <button type="button" onClick={() => void order({ do: 'lose', frame: id, name })}>
              Drop
            </button>
          </li>
        ))}
      </ul>
      {all.length > SHOWN_MAX ? <p class="hint">and {all.length - SHOWN_MAX} more</p> : null}
    </>
  );
}
