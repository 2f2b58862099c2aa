import { useState } from 'preact/hooks';
import { DATA_ROWS, type DataComparison, type DataRow } from '../../samples/samples.ts';
import { nodeColour } from '../colours.ts';
import { compare } from '../connection.ts';
import { useAtMoment, whyUnknown } from '../use-look.ts';

const COUNT = new Intl.NumberFormat('en-US');
const LIST = new Intl.ListFormat('en-GB');

/** Shows replicated data. The keys on which the nodes disagree come first, with the value of each node. */
export function ContentsPanel() {
  const [offset, setOffset] = useState(0);
  const { result, isLoading, isOutdated } = useAtMoment(
    (when, signal) => compare({ ...when, offset }, signal),
    String(offset),
  );
  if (isLoading) return <p class="hint">Comparing the data…</p>;
  if (!result) return <p class="hint">{whyUnknown('The data')}</p>;
  const { nodes, keys, rows } = result;
  return (
    <section aria-label="Data" aria-busy={isOutdated}>
      <p class="hint">{summaryOf(result)}</p>
      {keys <= DATA_ROWS && offset === 0 ? null : (
        <div class="actions">
          <button type="button" disabled={offset === 0} onClick={() => setOffset(offset - DATA_ROWS)}>
            Previous keys
          </button>
          <button
            type="button"
            disabled={offset + DATA_ROWS >= keys}
            onClick={() => setOffset(offset + DATA_ROWS)}
          >
            Next keys
          </button>
          <span>from {COUNT.format(offset + 1)}</span>
        </div>
      )}
      <table class="contents">
        <tbody>
          {rows.map((row) => (
            <Row key={row.key} row={row} nodes={nodes} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

function summaryOf({ nodes, unknown, keys, differences }: DataComparison): string {
  const named = (names: readonly string[]): string =>
    `node${names.length === 1 ? '' : 's'} ${LIST.format(names)}`;
  const missing =
    unknown.length === 0
      ? ''
      : ` The data of ${named(unknown)} is unknown, because only a running node shows it.`;
  if (nodes.length === 0) return missing.trim() || 'No node keeps data.';
  if (keys === 0) return `No data on ${named(nodes)}.${missing}`;
  const total = `${COUNT.format(keys)} key${keys === 1 ? '' : 's'}`;
  if (differences === 0) return `${total}${nodes.length > 1 ? ', equal' : ''} on ${named(nodes)}.${missing}`;
  return `${COUNT.format(differences)} of ${total} ${differences === 1 ? 'differs' : 'differ'} among ${named(nodes)}.${missing}`;
}

function Row({ row: { key, values }, nodes }: { readonly row: DataRow; readonly nodes: readonly string[] }) {
  return (
    <tr class={values.length > 1 ? 'differs' : ''}>
      <th scope="row">
        <div class="clipped" title={key}>
          {key}
        </div>
      </th>
      <td>
        {values.map((value, index) => (
          <div
            key={nodes[index]}
            class="clipped"
            title={value ?? 'no value'}
            style={{ '--c': nodeColour(nodes[index]!) }}
          >
            {values.length > 1 ? <b class="who">{nodes[index]} </b> : null}
            {value ?? <i>no value</i>}
          </div>
        ))}
      </td>
    </tr>
  );
}
