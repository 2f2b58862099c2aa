import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Json, JsonObject } from '../../api/json-values.ts';
import type { ActorName, JsonHistoryEntry } from '../../api/operator.ts';
import { usePolledLines } from './api.ts';
import { Failure, More, Time } from './parts.tsx';
import { stateText } from './states.ts';
import { previewOf, shapeOf } from './value-shapes.ts';
import { ValueTree } from './value-tree.tsx';

const PAGE_ENTRIES = 100;
const EVENT_BYTES_MAX = 2000;
const STEPS: Readonly<Record<string, number>> = { ArrowUp: 1, ArrowRight: 1, ArrowDown: -1, ArrowLeft: -1 };

/** A selected entry. It keeps its own list, because new events push old entries out of the actor's history. */
export interface Moment {
  readonly entries: readonly JsonHistoryEntry[];
  readonly index: number;
}

interface HistoryProps extends ActorName {
  readonly moment: Moment | undefined;
  readonly onSelect: (moment: Moment | undefined) => void;
}

/** Lists the events that an actor has processed, latest first. */
export function History({ machine, id, moment, onSelect }: HistoryProps) {
  const { data, failure } = usePolledLines<JsonHistoryEntry>('history', {
    machine,
    id,
    valueBytesMax: EVENT_BYTES_MAX,
  });
  const entries = moment?.entries ?? data ?? [];
  const [count, setCount] = useState(PAGE_ENTRIES);
  const first = Math.max(0, Math.min(entries.length - count, moment?.index ?? entries.length));
  const current = moment?.index ?? entries.length - 1;
  const selected = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    if (moment !== undefined) selected.current?.focus();
  }, [moment]);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === 'Escape') onSelect(undefined);
    const step = STEPS[event.key];
    if (step === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    const index = moment === undefined ? current : current + step;
    if (index >= 0 && index < entries.length) onSelect({ entries, index });
  };
  const rows = entries.slice(first).map((entry, offset) => {
    const index = first + offset;
    const isSelected = index === moment?.index;
    const { type, ...payload } = entry.event;
    return (
      <li key={index}>
        <button
          type="button"
          ref={isSelected ? selected : null}
          class={'error' in entry ? 'failing' : ''}
          tabIndex={index === current ? 0 : -1}
          aria-current={isSelected}
          onClick={() => onSelect({ entries, index })}
          onKeyDown={onKeyDown}
        >
          <Time at={entry.at} isExact />
          <b title={type}>
            {type}
            {entry.child && ` to ${entry.child.join(' › ')}`}
          </b>
          <span>
            {entry.error === undefined ? `→ ${stateText(entry.value)}` : `threw: ${messageOf(entry.error)}`}
          </span>
        </button>
        {isSelected && Object.keys(payload).length > 0 ? <ValueTree json={payload} /> : null}
      </li>
    );
  });
  return (
    <section class="history" aria-label="History">
      <h2>
        History{' '}
        {moment === undefined ? (
          <small>Select an entry, then step with ↑ and ↓</small>
        ) : (
          <More onClick={() => onSelect(undefined)}>Back to the present</More>
        )}
      </h2>
      <div>
        <Failure failure={failure} />
        {data?.length === 0 ? <p class="hint">No events are recorded for this actor.</p> : null}
        <ol>{rows.reverse()}</ol>
        {first > 0 ? <More onClick={() => setCount(entries.length - first + PAGE_ENTRIES)} /> : null}
      </div>
    </section>
  );
}

function messageOf(error: Json): string {
  const { message } = ((error as JsonObject | null)?.$error ?? {}) as JsonObject;
  return typeof message === 'string' ? message : previewOf(shapeOf(message ?? error));
}
