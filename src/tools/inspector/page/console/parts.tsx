/* Small components that the console's views share. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ActorSummary, AwaitedActor } from '../../../../actor-system/operating/types.ts';
import { waitText } from '../../api/step-text.ts';
import type { ApiFailure } from './api.ts';

const DAY_AND_TIME = {
  year: 'numeric',
  month: 'short',
  day: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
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

/** Links to an awaited actor. The link drops the list's filters, which may not fit that actor's machine. */
export function Awaited({ actor }: { readonly actor: AwaitedActor }) {
  const { machine, id } = actor;
  return (
    <>
      {waitText(actor)}{' '}
      <a href={`#${new URLSearchParams({ machine, id })}`}>
        {machine} <b>{id}</b>
      </a>
    </>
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
