/* Small components that the console's views share. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ActorSummary, AwaitedActor } from '../../../../durable/operating/types.ts';
import type { ActorName } from '../../api/operator.ts';
import { waitText } from '../../api/step-text.ts';
import { spanText } from '../../drawing/timer-text.ts';
import type { ApiFailure } from './api.ts';
import { serverTime } from './api.ts';

const DAY_AND_TIME = {
  year: 'numeric',
  month: 'short',
  day: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
  timeZoneName: 'short',
} as const;
const SECONDS = new Intl.DateTimeFormat(undefined, DAY_AND_TIME);
const MILLISECONDS = new Intl.DateTimeFormat(undefined, { ...DAY_AND_TIME, fractionalSecondDigits: 3 });

export function Status({ status, isPaused }: Pick<ActorSummary, 'status' | 'isPaused'>) {
  const text = isPaused ? 'paused' : status;
  return <span class={`status status-${text}`}>{text}</span>;
}

/** Shows a time in the browser's time zone, and in UTC as a tooltip. */
export function Time({ at, isExact }: { readonly at: number | undefined; readonly isExact?: boolean }) {
  // A delay can end later than the last valid date.
  const iso: string | null = new Date(at ?? Number.NaN).toJSON();
  if (iso === null) return <time>–</time>;
  return (
    <time dateTime={iso} title={iso}>
      {(isExact ? MILLISECONDS : SECONDS).format(at)}
    </time>
  );
}

/** Shows how long ago a time was. */
export function Age({ at }: { readonly at: number | undefined }) {
  if (at === undefined) return <time>–</time>;
  const seconds = Math.floor((serverTime.value - at) / 1000);
  return (
    <time dateTime={new Date(at).toJSON()} title={SECONDS.format(at)}>
      {seconds < 1 ? '< 1 s' : spanText(1000 * seconds)}
    </time>
  );
}

/** The link drops the list's filters, which may not fit that actor's machine. */
export function ActorLink({ machine, id }: ActorName) {
  return (
    <a class="actor-link" href={`#${new URLSearchParams({ machine, id })}`}>
      {machine} <b>{id}</b>
    </a>
  );
}

export function Awaited({ actor }: { readonly actor: AwaitedActor }) {
  return (
    <>
      {waitText(actor)} <ActorLink {...actor} />
    </>
  );
}

/** An entry of a description list, which is omitted if it has no content. */
export function Fact({ name, children }: { readonly name: string; readonly children: ComponentChildren }) {
  return children ? (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  ) : null;
}

interface TableProps {
  readonly class: string;
  readonly columns: readonly string[];
  readonly empty: string;
  /** The rows, or undefined while they are loading. */
  readonly children: ComponentChildren[] | undefined;
}

export function Table({ class: name, columns, empty, children }: TableProps) {
  // A phone shows each title beside its cell.
  const titles = columns.map((title, index) => [
    `--column-${index + 1}`,
    title ? JSON.stringify(title) : 'none',
  ]);
  return (
    <table class={`listing ${name}`} style={Object.fromEntries(titles)}>
      <thead>
        <tr>
          {columns.map((column) => (
            <th key={column}>{column}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {children?.length ? (
          children
        ) : (
          <tr>
            <td class="hint" colSpan={columns.length}>
              {children ? empty : 'Loading…'}
            </td>
          </tr>
        )}
      </tbody>
    </table>
  );
}

export function Failure({ failure }: { readonly failure: ApiFailure | undefined }) {
  return failure === undefined ? null : (
    <p class="notice" role="alert">
      {failure.message}
    </p>
  );
}

export function More({
  onClick,
  children = 'Show more',
}: {
  readonly onClick: () => void;
  readonly children?: ComponentChildren;
}) {
  return (
    <button type="button" class="more" onClick={onClick}>
      {children}
    </button>
  );
}

/** Renders `step` items at first, and as many again on each request, so that long lists stay cheap. */
export function Paged<Item>({
  items,
  step = 50,
  children,
}: {
  readonly items: readonly Item[];
  readonly step?: number;
  readonly children: (item: Item, index: number) => ComponentChildren;
}) {
  const [count, setCount] = useState(step);
  return (
    <>
      {items.slice(0, count).map(children)}
      {items.length > count ? (
        <More onClick={() => setCount(count + step)}>
          Show more ({(items.length - count).toLocaleString()} left)
        </More>
      ) : null}
    </>
  );
}
