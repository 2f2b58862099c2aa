import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { DUE } from '../../../../durable/logic/steps/definition.ts';
import type { JsonHistoryEntry } from '../../api/operator.ts';
import { internalEventText } from '../../api/step-text.ts';
import type { Polled } from './api.ts';
import { foldHistory, messageOf } from './folding.ts';
import { Failure, More, Time } from './parts.tsx';
import { stateText } from './states.ts';
import { ValueTree } from './value-tree.tsx';

const PAGE_ROWS = 100;
const STEPS: Readonly<Record<string, number>> = { ArrowUp: 1, ArrowRight: 1, ArrowDown: -1, ArrowLeft: -1 };

/** A selected entry. It keeps its own list, because new events push old entries out of the actor's history. */
export interface Moment {
  readonly entries: readonly JsonHistoryEntry[];
  readonly index: number;
  /** The index of the last entry of the run of repeated entries that is unfolded. */
  readonly unfolded: number | undefined;
}

interface HistoryProps {
  readonly history: Polled<JsonHistoryEntry[]>;
  readonly isOfFunction: boolean;
  readonly moment: Moment | undefined;
  readonly onSelect: (moment: Moment | undefined) => void;
}

/** Lists the events that an actor has processed, latest first. */
export function History({ history: { data, failure }, isOfFunction, moment, onSelect }: HistoryProps) {
  const entries = moment?.entries ?? data ?? [];
  const runs = useMemo(() => foldHistory(entries), [entries]);
  const unfolded = moment?.unfolded;
  // A folded run shows its latest entry.
  const rows = runs.flatMap((run) =>
    run.last === unfolded
      ? Array.from({ length: run.last - run.first + 1 }, (_, offset) => ({ run, index: run.first + offset }))
      : [{ run, index: run.last }],
  );
  const [count, setCount] = useState(PAGE_ROWS);
  const current =
    moment === undefined ? rows.length - 1 : rows.findIndex(({ index }) => index === moment.index);
  const first = Math.max(0, Math.min(rows.length - count, current));
  const selected = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    if (moment !== undefined) selected.current?.focus();
  }, [moment]);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === 'Escape') onSelect(undefined);
    const step = STEPS[event.key];
    if (step === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    const row = rows[moment === undefined ? current : current + step];
    if (row !== undefined) onSelect({ entries, index: row.index, unfolded });
  };
  const items = rows.slice(first).map(({ run, index }, offset) => {
    const entry = entries[index]!;
    const isSelected = index === moment?.index;
    const { type, ...payload } = entry.event;
    const words = internalEventText(type, isOfFunction, 'error' in entry);
    const tabIndex = first + offset === current ? 0 : -1;
    const isUnfolded = run.last === unfolded;
    return (
      <li key={index} class={isUnfolded ? 'unfolded' : ''}>
        <button
          type="button"
          ref={isSelected ? selected : null}
          class={'error' in entry ? 'entry failing' : 'entry'}
          tabIndex={tabIndex}
          aria-current={isSelected}
          onClick={() => onSelect({ entries, index, unfolded })}
          onKeyDown={onKeyDown}
        >
          <Time at={entry.at} isExact />
          <b title={words && (isOfFunction || type.startsWith('synod.')) ? words : type}>
            {words ?? type}
            {entry.child && ` (${isOfFunction ? '' : 'child '}${entry.child.join(' › ')})`}
          </b>
          <Outcome {...entry} />
        </button>
        {index === run.last && run.first < run.last ? (
          <button
            type="button"
            class="repeats"
            tabIndex={tabIndex}
            aria-expanded={isUnfolded}
            onClick={() => onSelect({ entries, index, unfolded: isUnfolded ? undefined : index })}
          >
            {(run.last - run.first + 1).toLocaleString()} times
          </button>
        ) : null}
        {isSelected && type !== DUE && Object.keys(payload).length > 0 ? <ValueTree json={payload} /> : null}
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
        <ol>{items.reverse()}</ol>
        {first > 0 ? <More onClick={() => setCount(rows.length - first + PAGE_ROWS)} /> : null}
      </div>
    </section>
  );
}

function Outcome({ value, error, handledError }: JsonHistoryEntry) {
  if (error !== undefined) return <span>threw: {messageOf(error)}</span>;
  return (
    <span>
      → {stateText(value)}
      {handledError && <span class="failing"> ({handledError.message})</span>}
    </span>
  );
}
