import { useState } from 'preact/hooks';
import { useLooking, whyUnknown } from '../use-look.ts';

/** Context fields that never change. They are listed last. */
const CONSTANT: readonly string[] = ['settings', 'random', 'clock', 'self', 'node', 'nodes'];

/** What the server sends instead of a value that is too deep, or of a list that is too long. */
const TRUNCATED = /^(?:…|(Array|Map|Set)\([1-9]\d*\))$/;

type Entries = readonly (readonly [name: string, value: unknown])[];

/** Some consecutive items of a list. See `itemsFrom`. */
interface Items {
  readonly size: number;
  readonly from: number;
  readonly items: Entries;
}

/** Shows a context as an expandable tree and highlights changed values. */
export function ContextTree({
  address,
  context,
  before,
}: {
  readonly address: string;
  readonly context: unknown;
  readonly before: unknown;
}) {
  const entries = Object.entries((context ?? {}) as Readonly<Record<string, unknown>>);
  const isConstant = ([name]: readonly [string, unknown]) => CONSTANT.includes(name);
  const sorted = [...entries.filter((entry) => !isConstant(entry)), ...entries.filter(isConstant)];
  if (entries.length === 0) return <p class="hint">The context is empty.</p>;
  return <Fields address={address} path={[]} entries={sorted} before={before} />;
}

interface Place {
  readonly address: string;
  readonly path: readonly string[];
}

function Fields({
  address,
  path,
  entries,
  before,
}: Place & { readonly entries: Entries; readonly before?: unknown }) {
  return (
    <dl class="context">
      {entries.map(([name, value]) => (
        <Value
          key={name}
          address={address}
          path={[...path, name]}
          value={value}
          before={partOf(before, name)}
        />
      ))}
    </dl>
  );
}

/** One field of a context. */
function Value({
  address,
  path,
  value,
  before,
}: Place & { readonly value: unknown; readonly before: unknown }) {
  const [isOpen, setOpen] = useState(false);
  const [truncation, listKind] = (typeof value === 'string' && TRUNCATED.exec(value)) || [];
  const isObject = typeof value === 'object' && value !== null && Object.keys(value).length > 0;
  const canOpen = isObject || truncation !== undefined;
  const isChanged = before !== undefined && JSON.stringify(before) !== JSON.stringify(value);
  const name = path.at(-1);
  return (
    <>
      <dt class={isChanged ? 'changed' : ''}>
        {canOpen ? (
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {name}
          </button>
        ) : (
          name
        )}
      </dt>
      <dd class={isChanged ? 'changed' : ''} title={isChanged ? `before: ${abbreviate(before)}` : undefined}>
        {isObject && isOpen ? '' : abbreviate(value)}
      </dd>
      {canOpen && isOpen ? (
        <dd class="inner">
          {isObject ? (
            <Fields address={address} path={path} entries={Object.entries(value)} before={before} />
          ) : (
            <Fetched address={address} path={path} isList={listKind !== undefined} />
          )}
        </dd>
      ) : null}
    </>
  );
}

/** Shows a value that the server has truncated, at the selected moment. A long list begins with its last items. */
function Fetched({ address, path, isList }: Place & { readonly isList: boolean }) {
  const [itemsFrom, setItemsFrom] = useState(Number.MAX_SAFE_INTEGER);
  const { result, isLoading } = useLooking({
    address: address as `${string}/${string}`,
    path,
    ...(isList && { itemsFrom }),
  });
  const context = Object.values(result ?? {}).flat()[0]?.context;
  if (isLoading) return <>…</>;
  if (typeof context !== 'object' || context === null) return <>{whyUnknown('This value')}</>;
  if (!isList || !('items' in context))
    return <Fields address={address} path={path} entries={Object.entries(context)} />;
  const { size, from, items } = context as Items;
  const later = size - from - items.length;
  return (
    <>
      {from === 0 ? null : (
        <button type="button" class="more" onClick={() => setItemsFrom(Math.max(0, from - items.length))}>
          {from} earlier
        </button>
      )}
      <Fields address={address} path={path} entries={items} />
      {later === 0 ? null : (
        <button type="button" class="more" onClick={() => setItemsFrom(from + items.length)}>
          {later} later
        </button>
      )}
    </>
  );
}

function partOf(whole: unknown, name: string): unknown {
  return typeof whole === 'object' && whole !== null && Object.hasOwn(whole, name)
    ? (whole as Readonly<Record<string, unknown>>)[name]
    : undefined;
}

/** Formats a value on one line. */
function abbreviate(value: unknown): string {
  if (value === undefined) return '–';
  if (value === '') return '""';
  if (typeof value !== 'object' || value === null) return shortened(String(value), 300);
  // The spaces between fields let a line wrap there, instead of inside a name.
  return shortened(
    JSON.stringify(value, null, 1)
      .replace(/,\n */g, ', ')
      .replace(/\n *|"/g, ''),
    60,
  );
}

function shortened(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text;
}
