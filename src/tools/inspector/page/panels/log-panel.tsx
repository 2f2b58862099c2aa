import { signal } from '@preact/signals';
import type { HistoryRecord } from '../../messages.ts';
import { nodeColour } from '../colours.ts';
import {
  actorName,
  introduction,
  isClusterShown,
  keyText,
  moment,
  role,
  timeline,
  version,
  withInitialWord,
} from '../state.ts';
import { goTo } from '../timeline/clock.ts';
import { alignmentOf, changeInWords, describeEvent, eventInWords, timeInWords } from '../words.ts';

/** The maximum number of lines to show, and of recent records to search for them. */
const [LINES_MAX, RECORDS_MAX] = [150, 30_000];
const SCOPES = { machine: 'This view', all: 'All machines', messages: 'With messages' } as const;
type Scope = keyof typeof SCOPES;

const EARLIER = 'when the page was opened';

const scope = signal<Scope>('machine');
const filter = signal('');

interface LogLine {
  readonly at: number;
  readonly atMs: number;
  readonly node: string;
  readonly text: string;
  readonly detail: string;
  readonly kind: HistoryRecord['event'];
}

/** Lists the events up to the selected moment, newest first. A click jumps to an event. */
export function LogPanel() {
  version.value;
  const lines = linesUpTo(moment.value);
  return (
    <>
      <form class="filter" onSubmit={(event) => event.preventDefault()}>
        <select
          aria-label="Events to show"
          value={scope.value}
          onChange={(event) => {
            scope.value = event.currentTarget.value as Scope;
          }}
        >
          {Object.entries(SCOPES).map(([name, title]) => (
            <option key={name} value={name}>
              {title}
            </option>
          ))}
        </select>
        <input
          type="search"
          placeholder="Filter"
          aria-label="Filter"
          value={filter.value}
          onInput={(event) => {
            filter.value = event.currentTarget.value;
          }}
        />
      </form>
      <ol class="log">
        {lines.map(({ at, atMs, node, text, detail, kind }) => (
          <li key={at} class={kind} style={{ '--c': node === '' ? 'var(--dim)' : nodeColour(node) }}>
            <button type="button" onClick={() => goTo(at + 1)}>
              <b class="who">{node}</b>
              <span class={alignmentOf(text)}>{text}</span>
              <small class="when">
                {timeInWords(atMs)}
                {detail === '' ? '' : ` · ${detail}`}
              </small>
            </button>
          </li>
        ))}
      </ol>
      {lines.length === 0 ? (
        <p class="hint">
          {moment.value > RECORDS_MAX
            ? 'No recent events. For earlier ones, go back in time.'
            : 'No events yet. Press ▶ to run, or step to the next change.'}
        </p>
      ) : null}
    </>
  );
}

function linesUpTo(end: number): LogLine[] {
  const found: LogLine[] = [];
  const wanted = filter.value.toLowerCase();
  const { first, records } = timeline;
  for (let at = end - 1; at >= Math.max(first, end - RECORDS_MAX) && found.length < LINES_MAX; at--) {
    const line = lineOf(at, records[at - first]!);
    if (line === undefined) continue;
    if (wanted !== '' && !`${line.node} ${line.text} ${line.detail}`.toLowerCase().includes(wanted)) continue;
    found.push(line);
  }
  return found;
}

function isShownRole(name: string): boolean {
  return isClusterShown.value
    ? (introduction.value!.view.algorithmRoles?.includes(name) ?? true)
    : name === role.value;
}

function lineOf(at: number, record: HistoryRecord): LogLine | undefined {
  const { atMs, event: kind } = record;
  const line = (node: string, text: string, detail = ''): LogLine => ({ at, atMs, node, text, detail, kind });
  if (record.event === 'state') {
    const text = changeOf(at, record);
    if (text === undefined) return undefined;
    return line(record.node, text, record.isEarlier ? EARLIER : eventInWords(record.on));
  }
  if (record.isEarlier && 'node' in record)
    return line(record.node, record.event === 'start' ? 'is up' : 'is down', EARLIER);
  const isMessage = 'messages' in record;
  if (isMessage && scope.value !== 'messages') return undefined;
  const text = describeEvent(record);
  if (text === undefined) return undefined;
  return line('node' in record ? record.node : isMessage ? record.from : '', text);
}

/** @returns undefined if the log does not show this change of state. */
function changeOf(at: number, record: Extract<HistoryRecord, { event: 'state' }>): string | undefined {
  const [, ofRole = '', ...key] = record.actor.split('/');
  if (scope.value === 'machine' && !isShownRole(ofRole)) return undefined;
  // The last state of a scout or a transaction already says that it has finished.
  if (scope.value === 'machine' && isClusterShown.value && record.after === null) return undefined;
  const chart = introduction.value?.charts[ofRole];
  if (chart === undefined) return undefined;
  const words = changeInWords(chart, record);
  const track = isClusterShown.value ? timeline.actors.get(record.actor) : undefined;
  // Both states of a change are in the words, so the one before it decides.
  const first = track?.changes.findLast((change) => change.at < at || (change.at === at && !change.before));
  const text = first === undefined ? words : withInitialWord(words, track!, first);
  const isObvious = ofRole === role.value && !isClusterShown.value;
  const name = (isObvious ? keyText : actorName)({ role: ofRole, key: key.join('/') });
  return name === '' ? text : `${name}: ${text}`;
}
