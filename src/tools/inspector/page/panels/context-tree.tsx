import { useState } from 'preact/hooks';
import { look } from '../connection.ts';
import { past } from '../state.ts';

/** Context fields that never change. They are listed last. */
const CONSTANT: readonly string[] = ['settings', 'random', 'clock', 'self', 'node', 'nodes'];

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
  return (
    <dl class="context">
      {sorted.map(([name, value]) => (
        <Value key={name} address={address} path={[name]} value={value} before={partOf(before, name)} />
      ))}
    </dl>
  );
}

interface ValueProps {
  readonly address: string;
  readonly path: readonly string[];
  readonly value: unknown;
  readonly before: unknown;
}

/** One field of a context. A value that the server truncated is fetched when the field is expanded. */
function Value({ address, path, value, before }: ValueProps) {
  const [isOpen, setOpen] = useState(false);
  const [more, setMore] = useState<unknown>(undefined);
  const isTruncated = typeof value === 'string' && /^(?:…|(?:Array|Map|Set)\([1-9]\d*\))$/.test(value);
  const whole = isTruncated && more !== undefined ? more : value;
  const isObject = typeof whole === 'object' && whole !== null && Object.keys(whole).length > 0;
  const isChanged = before !== undefined && JSON.stringify(before) !== JSON.stringify(value);
  const toggle = async () => {
    setOpen(!isOpen);
    if (!isTruncated || isOpen) return;
    const at = past.value === undefined ? {} : { at: past.value - 1 };
    const answer = await look({ ...at, address: address as `${string}/${string}`, path, tails: true }).catch(
      () => ({}),
    );
    setMore(Object.values(answer).flat()[0]?.context);
  };
  const name = path.at(-1);
  const text = isObject && isOpen ? '' : abbreviate(whole);
  return (
    <>
      <dt class={isChanged ? 'changed' : ''}>
        {isObject || isTruncated ? (
          <button type="button" aria-expanded={isOpen} onClick={() => void toggle()}>
            {name}
          </button>
        ) : (
          name
        )}
      </dt>
      <dd class={isChanged ? 'changed' : ''} title={isChanged ? `before: ${abbreviate(before)}` : undefined}>
        {text}
      </dd>
      {isObject && isOpen ? (
        <dd class="inner">
          <dl class="context">
            {Object.entries(whole).map(([key, inner]) => (
              <Value
                key={key}
                address={address}
                path={[...path, key]}
                value={inner}
                before={partOf(before, key)}
              />
            ))}
          </dl>
        </dd>
      ) : null}
    </>
  );
}

function partOf(whole: unknown, name: string): unknown {
  return typeof whole === 'object' && whole !== null
    ? (whole as Readonly<Record<string, unknown>>)[name]
    : undefined;
}

/** Formats a value on one line. */
function abbreviate(value: unknown): string {
  if (value === undefined) return '–';
  if (typeof value === 'string') return value === '' ? '""' : value;
  if (typeof value !== 'object' || value === null) return String(value);
  // The spaces between fields let a line wrap there, instead of inside a name.
  const text = JSON.stringify(value, null, 1)
    .replace(/,\n */g, ', ')
    .replace(/\n *|"/g, '');
  return text.length > 60 ? `${text.slice(0, 59)}…` : text;
}
