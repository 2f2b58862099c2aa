import { type Summary, stateTextOf } from '../messages/summary.ts';
import type { ActorRecord } from './actor-record.ts';
import type { DataLoss } from './codec/data-codec.ts';
import { DataCodec } from './codec/data-codec.ts';
import { isEmpty, type SavedInstance, type SavedMachine } from './saved-machine.ts';

/** The stored form of an actor's state. */
export interface StoredSnapshot extends SavedInstance {
  /** The `version` of the machine that saved the snapshot. */
  readonly version: string | undefined;
}

/** A compact form for the common case: an actor without timers, children or history. */
type ShortForm = readonly [
  version: string | null,
  value: unknown,
  context: unknown,
  entered?: SavedMachine['entered'],
  declared?: SavedMachine['declared'],
];

/** Converts a saved instance to its stored form, using the compact form if possible. */
export function toStored(saved: SavedInstance, version: string | undefined): StoredSnapshot | ShortForm {
  if (!fitsShortForm(saved)) return Object.assign({}, saved, { version });
  const { value, context, entered, declared } = saved.snapshot as SavedMachine;
  return declared === undefined
    ? [version ?? null, value, context, entered]
    : [version ?? null, value, context, entered, declared];
}

function fitsShortForm({ snapshot, timers, lastChild, lastTimer }: SavedInstance): boolean {
  const machine = snapshot as SavedMachine;
  const hasEnded = machine.status !== 'active' || machine.output !== undefined || machine.error !== undefined;
  if (hasEnded) return false;
  if (timers.length > 0 || lastTimer) return false;
  if (lastChild || machine.order !== undefined || machine.removed !== undefined) return false;
  if (machine.providedGuards !== undefined || machine.isFunction !== undefined) return false;
  return isEmpty(machine.children) && isEmpty(machine.historyValue);
}

/** Reverses {@link toStored}. */
export function fromStored(data: unknown): StoredSnapshot {
  if (!Array.isArray(data)) return data as StoredSnapshot;
  const [version, value, context, entered, declared] = data as unknown as ShortForm;
  const snapshot: { -readonly [Key in keyof SavedMachine]: SavedMachine[Key] } = {
    status: 'active',
    value,
    context,
    output: undefined,
    error: undefined,
    children: {},
    historyValue: {},
  };
  if (entered) snapshot.entered = entered;
  if (declared) snapshot.declared = declared;
  return { version: version ?? undefined, snapshot, timers: [], lastChild: 0, lastTimer: 0 };
}

/** Converts a path in the stored data into a path in the XState snapshot. */
export function snapshotPath([first, ...rest]: DataLoss['path']): DataLoss['path'] {
  if (typeof first === 'number') return ['context', ...rest];
  return first === 'snapshot'
    ? rest.filter((part, index) => !isChildWrapper(rest, part, index))
    : [first!, ...rest];
}

/** Returns whether a path in the stored data leads into the output or the error of the actor or of a descendant. */
export function isInEnding(path: DataLoss['path']): boolean {
  const property = snapshotPropertyOf(path);
  return property === 'output' || property === 'error';
}

/** Returns whether a path in the stored data leads into the context of the actor or of a descendant. */
export function isInContext(path: DataLoss['path']): boolean {
  return typeof path[0] === 'number' || snapshotPropertyOf(path) === 'context';
}

/** Returns the property of the innermost snapshot that a path leads into. */
function snapshotPropertyOf(path: DataLoss['path']): string | number | undefined {
  let index = 1;
  while (path[index] === 'children') index += 3;
  return path[index - 1] === 'snapshot' ? path[index] : undefined;
}

function isChildWrapper(path: DataLoss['path'], part: string | number, index: number): boolean {
  return part === 'snapshot' && path[index - 2] === 'children';
}

/** This codec omits the user's codecs, which must not run on a node's thread. */
const LENIENT_CODEC = new DataCodec(undefined, { isLenient: true });

/** Decodes a stored snapshot without the user's codecs. Returns undefined if that fails. */
export function storedSnapshotOf(
  snapshot: Uint8Array | undefined,
  codec: DataCodec = LENIENT_CODEC,
): StoredSnapshot | undefined {
  try {
    return snapshot && fromStored(codec.unpack(snapshot));
  } catch {
    // The executor reports the actor as unreadable when it is loaded.
    return undefined;
  }
}

export function savedMachineOf(
  snapshot: Uint8Array | undefined,
  codec?: DataCodec,
): SavedMachine | undefined {
  return storedSnapshotOf(snapshot, codec)?.snapshot as SavedMachine | undefined;
}

/**
 * Derives the summary of an actor that was stored without one. Never throws.
 * @param nowMs The entry time of a snapshot that has none.
 */
export function summaryOfStored(
  { snapshot, error, isPaused }: Pick<ActorRecord, 'snapshot' | 'error' | 'isPaused'>,
  nowMs: number,
): Summary {
  const saved = savedMachineOf(snapshot?.bytes);
  const state = stateTextOf(saved?.value);
  // The time of a failure was not stored. An earlier time would make retention remove the actor too soon.
  if (error !== undefined) return { status: 'error', state, enteredAt: Math.floor(nowMs) };
  const enteredAt = saved?.entered?.length ? Math.max(...saved.entered) : nowMs;
  return {
    status: saved?.status === 'done' ? 'done' : isPaused ? 'paused' : 'active',
    state,
    enteredAt: Math.max(0, Math.floor(enteredAt)),
  };
}
