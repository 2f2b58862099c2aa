import { createContext } from 'preact';
import { useContext, useMemo, useState } from 'preact/hooks';
import type { Json } from '../../api/json-values.ts';
import type { JsonEvent } from '../../api/operator.ts';
import { timerText } from '../../drawing/timer-text.ts';
import { More, Paged } from './parts.tsx';
import { previewOf, type Shape, shapeOf } from './value-shapes.ts';

const TEXT_LENGTH = 200;
const TEXT_GROWTH = 20;

/** Requests a larger part of the values from the server. Undefined if no more can be requested. */
export const LoadMore = createContext<(() => void) | undefined>(undefined);

/** Shows user data as a tree. The entries of an object are rendered only while it is expanded. */
export function ValueTree({ json }: { readonly json: Json }) {
  const shape = useMemo(() => shapeOf(json), [json]);
  const isPlain = shape.text === '' && (shape.entries?.length ?? 0) > 0;
  return <div class="tree">{isPlain ? <Entries shape={shape} /> : <Entry json={json} />}</div>;
}

/** Shows an event as a tree, or in words if it is that of a timer, which has no payload. */
export function EventTree({ event }: { readonly event: JsonEvent }) {
  const timer = timerText(event.type);
  return timer === undefined ? <ValueTree json={event} /> : <div title={event.type}>{timer}</div>;
}

function Entries({ shape }: { readonly shape: Shape }) {
  return (
    <>
      <Paged items={shape.entries!}>
        {([name, json], index) => <Entry key={index} name={name} json={json} />}
      </Paged>
      <Omitted shape={shape} />
    </>
  );
}

function Entry({ name, json }: { readonly name?: string; readonly json: Json }) {
  const shape = useMemo(() => shapeOf(json), [json]);
  const [isOpen, setOpen] = useState(false);
  const label = name === undefined ? null : <span class="key">{name} </span>;
  if (shape.entries === undefined)
    return (
      <div class="leaf">
        {label}
        <Text shape={shape} />
      </div>
    );
  return (
    <div>
      <button type="button" class="branch" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {label}
        {previewOf(shape)}
      </button>
      {isOpen ? (
        <div class="entries">
          <Entries shape={shape} />
        </div>
      ) : null}
    </div>
  );
}

function Text({ shape }: { readonly shape: Shape }) {
  const [length, setLength] = useState(TEXT_LENGTH);
  const { kind, text } = shape;
  return (
    <>
      <span class={kind}>{kind === 'string' ? `"${text.slice(0, length)}"` : text.slice(0, length)}</span>
      {text.length > length ? (
        <More onClick={() => setLength(length * TEXT_GROWTH)} />
      ) : (
        <Omitted shape={shape} />
      )}
    </>
  );
}

function Omitted({ shape: { omitted } }: { readonly shape: Shape }) {
  const loadMore = useContext(LoadMore);
  if (!omitted) return null;
  const count = omitted.toLocaleString();
  return loadMore ? <More onClick={loadMore}>Load more ({count} omitted)</More> : <i> {count} omitted</i>;
}
