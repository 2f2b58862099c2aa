import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { labelOf } from '../../../../../durable/logic/steps/definition.ts';
import type { JsonDescription, JsonHistoryEntry, JsonStep } from '../../../api/operator.ts';
import { stepText } from '../../../api/step-text.ts';
import { spanText } from '../../../drawing/timer-text.ts';
import { Thrown } from '../actor-details.tsx';
import { serverTime } from '../api.ts';
import { ActorLink, Awaited, Fact, Time } from '../parts.tsx';
import { useProcessNames } from '../system/process-names.ts';
import { ValueTree } from '../value-tree.tsx';
import { PERIOD_NAMES, type Period, periodsOf } from './periods.ts';
import { type TimeAxis, timeAxisOf } from './time-axis.ts';

/** Each page has its own axis, on which its bars stay wide enough to compare. */
const PAGE_STEPS = 100;
/** A narrower part of the axis has no room for its label. */
const LABELLED_SHARE_MIN = 0.11;
const KEYS: Readonly<Record<string, number>> = { ArrowUp: -1, ArrowDown: 1 };

interface StepsProps {
  readonly actor: JsonDescription;
  readonly steps: readonly JsonStep[];
  /** Leads from the actor to the function. */
  readonly path: readonly string[];
  readonly history: readonly JsonHistoryEntry[] | undefined;
}

/** Draws the steps of a durable function as bars on an axis of time. */
export function Steps({ actor, steps, path, history = [] }: StepsProps) {
  const [search, setSearch] = useState('');
  const [isOnlyOpen, setOnlyOpen] = useState(false);
  const [chosenPage, setPage] = useState<number | undefined>(undefined);
  const [selected, setSelected] = useState<string | undefined>(undefined);
  const found = steps.filter(
    (step) => labelOf(step).includes(search) && !(isOnlyOpen && step.status === 'done' && !step.isSkipped),
  );
  // Until the user chooses a page or a step, the timeline follows the run.
  const current =
    actor.status === 'error'
      ? found.findLastIndex(({ status }) => status === 'error')
      : found.findIndex(({ status }) => status === 'running');
  const pages = Math.max(1, Math.ceil(found.length / PAGE_STEPS));
  const page = Math.min(pages - 1, chosenPage ?? Math.floor(Math.max(0, current) / PAGE_STEPS));
  const nowMs = actor.status === 'active' ? serverTime.value : actor.enteredAt;
  const rows = found.slice(page * PAGE_STEPS, (page + 1) * PAGE_STEPS).map((step) => {
    const own = JSON.stringify([...path, labelOf(step)]);
    const entries =
      (step.attempts ?? 1) > 1 ? history.filter(({ child }) => JSON.stringify(child) === own) : [];
    return { step, name: stepText(step).name, periods: periodsOf(step, entries, nowMs) };
  });
  const periods = rows.flatMap((row) => row.periods);
  const axis = timeAxisOf(periods.flatMap(({ from, to }) => [from, to]));
  const tabStop = rows.find(({ name }) => name === selected) ?? rows[current - page * PAGE_STEPS] ?? rows[0];
  const list = useRef<HTMLOListElement>(null);
  useLayoutEffect(() => {
    // `scrollIntoView` would also scroll the page of a phone away from the error.
    const row = list.current?.querySelector('[tabindex="0"]');
    if (row)
      list.current!.scrollTop += Math.max(
        0,
        Math.ceil(row.getBoundingClientRect().bottom - list.current!.getBoundingClientRect().bottom),
      );
  }, [page]);
  return (
    <section class="steps" aria-label="Steps">
      <div class="toolbar">
        <input
          type="search"
          aria-label="Search the steps"
          placeholder="Search the steps"
          spellcheck={false}
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <div class="chips">
          <button type="button" aria-pressed={isOnlyOpen} onClick={() => setOnlyOpen(!isOnlyOpen)}>
            Hide done steps
          </button>
        </div>
        {pages > 1 ? (
          <select
            aria-label="Page of steps"
            value={page}
            onChange={(event) => setPage(Number(event.currentTarget.value))}
          >
            {Array.from({ length: pages }, (_, index) => (
              <option key={index} value={index}>
                {(index * PAGE_STEPS + 1).toLocaleString()} to{' '}
                {Math.min(found.length, (index + 1) * PAGE_STEPS).toLocaleString()} of{' '}
                {found.length.toLocaleString()}
              </option>
            ))}
          </select>
        ) : null}
        <ul class="legend" aria-label="Legend">
          {Object.entries(PERIOD_NAMES).map(([kind, name]) =>
            periods.some((period) => period.kind === kind) ? (
              <li key={kind}>
                <i class={`period period-${kind}`} />
                {name}
              </li>
            ) : null,
          )}
        </ul>
      </div>
      {rows.length === 0 ? (
        <p class="hint blank">{steps.length === 0 ? 'This run has no steps.' : 'No step matches.'}</p>
      ) : (
        <ol key={page} ref={list}>
          <li class="step-row ruler">
            <Time at={Math.min(...axis.positions.keys())} />
            <Track axis={axis} isRuler />
          </li>
          {rows.map((row) => (
            <Step
              key={row.name}
              {...row}
              axis={axis}
              isTabStop={row === tabStop}
              isSelected={row.name === selected}
              onToggle={() => {
                setPage(page);
                setSelected(row.name === selected ? undefined : row.name);
              }}
            />
          ))}
        </ol>
      )}
    </section>
  );
}

interface StepProps {
  readonly step: JsonStep;
  readonly periods: readonly Period[];
  readonly axis: TimeAxis;
  readonly isTabStop: boolean;
  readonly isSelected: boolean;
  readonly onToggle: () => void;
}

function Step({ step, periods, axis, isTabStop, isSelected, onToggle }: StepProps) {
  const { name, status } = stepText(step);
  const past = periods.filter(({ isAhead }) => !isAhead);
  return (
    <li>
      <button
        type="button"
        class="step-row"
        tabIndex={isTabStop ? 0 : -1}
        aria-expanded={isSelected}
        onClick={onToggle}
        onKeyDown={moveFocus}
      >
        <span class="clipped" title={name}>
          <small>{step.kind}</small> <b>{labelOf(step)}</b>
        </span>{' '}
        <Track axis={axis} periods={periods} />
        <span class={step.status === 'error' ? 'failing' : ''}>{status}</span>{' '}
        <span class="number">{spanText(past.at(-1)!.to - step.startedAt)}</span>
      </button>
      {isSelected ? <StepDetails step={step} periods={past} /> : null}
    </li>
  );
}

function moveFocus(event: KeyboardEvent): void {
  const offset = KEYS[event.key];
  if (offset === undefined) return;
  event.preventDefault();
  const row = event.currentTarget as HTMLElement;
  const all = [...row.closest('ol')!.querySelectorAll<HTMLElement>('button.step-row')];
  all[all.indexOf(row) + offset]?.focus();
}

function Track({
  axis: { stretches, positions },
  periods = [],
  isRuler,
}: {
  readonly axis: TimeAxis;
  readonly periods?: readonly Period[];
  readonly isRuler?: boolean;
}) {
  const placed = (from: number, to: number) => ({ left: `${100 * from}%`, width: `${100 * (to - from)}%` });
  return (
    <span class="track">
      <span>
        {periods.map(({ kind, from, to, isAhead }, index) => (
          <i
            key={index}
            class={`period period-${kind}${isAhead ? ' ahead' : ''}`}
            style={placed(positions.get(from)!, positions.get(to)!)}
            title={`${PERIOD_NAMES[kind]}, ${spanText(to - from)}`}
          />
        ))}
        {isRuler &&
          stretches.map(({ ms, from, to, isShortened }) => (
            <i
              key={from}
              class={isShortened ? 'stretch clipped shortened' : 'stretch clipped'}
              style={placed(from, to)}
              title={`${spanText(ms)}${isShortened ? ', not to scale' : ''}`}
            >
              {to - from >= LABELLED_SHARE_MIN && spanText(ms)}
            </i>
          ))}
      </span>
    </span>
  );
}

function StepDetails({ step, periods }: Pick<StepProps, 'step' | 'periods'>) {
  const { kind, startedAt, endedAt, dueAt, attempts, waitsFor, callee, output, error, lastError } = step;
  const nameOf = useProcessNames(step.process !== undefined);
  return (
    <dl class="facts step-details">
      <Fact name="Started">
        <Time at={startedAt} isExact />
      </Fact>
      <Fact name={endedAt === undefined ? 'Due' : 'Ended'}>
        {(endedAt ?? dueAt) !== undefined && <Time at={endedAt ?? dueAt} isExact />}
      </Fact>
      <Fact name="Worker">{step.process && nameOf(step.process)}</Fact>
      <Fact name="Attempts">{attempts}</Fact>
      <Fact name="Interruptions">{step.interruptions}</Fact>
      <Fact name="Time">
        {kind === 'step' &&
          periods
            .map((period) => `${PERIOD_NAMES[period.kind]} ${spanText(period.to - period.from)}`)
            .join(' › ') + (endedAt === undefined ? '' : ', including any wait for a permit')}
      </Fact>
      <Fact name="Actor">
        {waitsFor ? <Awaited actor={waitsFor} /> : callee && <ActorLink {...callee} />}
      </Fact>
      <Fact name="Result">{output !== undefined && <ValueTree json={output} />}</Fact>
      <Fact name="Error">{error !== undefined && <Thrown json={error} />}</Fact>
      <Fact name="Last error">
        {error === undefined && lastError && <Thrown json={{ $error: { name: 'Error', ...lastError } }} />}
      </Fact>
    </dl>
  );
}
