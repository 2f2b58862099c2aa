import type { Path } from './data-loss.ts';

/**
 * A container whose children are being written. Frames form an explicit stack, so the call stack does not
 * limit the nesting depth.
 */
export interface WalkFrame {
  readonly parent: WalkFrame | undefined;
  readonly depth: number;
  readonly kind: 'object' | 'list' | 'keyedArray' | 'map' | 'error' | 'encoded';
  /** The object to read `keys` from or, if `keys` is undefined, the array of children. */
  readonly source: object;
  readonly keys: readonly string[] | undefined;
  readonly length: number;
  /** Whether the container is inside a property of an error. */
  readonly isInError: boolean;
  /** Set if the container is, or is within, an error or an instance without a codec. An error takes precedence. */
  readonly owner: 'error' | 'instance' | undefined;
  /** The index of the child being written, or -1 before the first. */
  index: number;
}

/** Returns the path of the child that is being written. */
export function pathOf(innermost: WalkFrame | undefined): Path {
  const steps: Path[] = [];
  for (let frame = innermost; frame !== undefined; frame = frame.parent) steps.push(stepsOf(frame));
  return steps.reverse().flat();
}

function stepsOf({ kind, source, keys, index }: WalkFrame): Path {
  if (kind === 'encoded' || index < 0) return [];
  if (kind === 'map') {
    const entry = index >> 1;
    if (index % 2 === 0) return [entry, 'key'];
    const key = (source as readonly unknown[])[index - 1];
    return typeof key === 'string' || typeof key === 'number' ? [key] : [entry, 'value'];
  }
  if (keys === undefined) return [index];
  const key = keys[index]!;
  return [kind === 'keyedArray' && isIndex(key) ? Number(key) : key];
}

/**
 * Returns whether the current child is inside a property of an error, where class instances often reference
 * sockets and requests. `cause` and `errors` are exempt, because format 4 saved the instances in
 * them and machines may depend on that.
 */
export function isChildInError(frame: WalkFrame | undefined): boolean {
  if (frame === undefined || frame.kind === 'encoded') return false;
  if (frame.kind !== 'error' || frame.isInError) return frame.isInError;
  const key = frame.keys![frame.index];
  return key !== 'cause' && key !== 'errors';
}

/**
 * Returns whether format 4 skipped the current child, and therefore accepted even a symbol there.
 */
export function wasChildIgnored(innermost: WalkFrame | undefined): boolean {
  if (innermost?.isInError === true) return true;
  for (let frame = innermost; frame !== undefined; frame = frame.parent)
    if (frame.kind === 'keyedArray' && !isIndex(frame.keys![frame.index]!)) return true;
  return false;
}

function isIndex(key: string): boolean {
  return String(Number(key) >>> 0) === key;
}
