import type { RunOutcome, TraceFileRecord, TraceHeader } from './trace.ts';

/*
 * Validates the fields of trace lines. Checksums show only that a line was not edited, not that it has the
 * shape that this version expects.
 */

type Test = (value: unknown) => boolean;
type Fields = Readonly<Record<string, Test>>;

const string: Test = (value) => typeof value === 'string';
const number: Test = (value) => typeof value === 'number';
const boolean: Test = (value) => typeof value === 'boolean';
const object: Test = (value) => typeof value === 'object' && value !== null && !Array.isArray(value);
const anything: Test = () => true;
const numbers: Test = (value) => Array.isArray(value) && value.every(number);
const strings: Test = (value) => Array.isArray(value) && value.every(string);
const optional =
  (test: Test): Test =>
  (value) =>
    value === undefined || test(value);

const FRAME: Fields = {
  id: string,
  from: string,
  to: string,
  bytes: number,
  checksum: optional(number),
  messages: strings,
};

/** The fields of each event type, excluding the timestamp. */
const EVENTS: Readonly<Record<TraceFileRecord['event'], Fields>> = {
  send: FRAME,
  deliver: FRAME,
  drop: { ...FRAME, reason: string },
  duplicate: FRAME,
  reorder: FRAME,
  turn: { node: string, sinceMs: optional(number) },
  timer: { node: string },
  flush: { node: string, disk: string, transactions: number, sinceMs: number },
  state: { node: string, actor: string, on: string, before: anything, after: anything },
  start: { node: string, life: number },
  crash: { node: string, life: number, reason: string, lost: optional(number), kept: optional(number) },
  member: { node: string, present: boolean },
  link: { from: string, to: string, connected: boolean },
  degrade: { from: string, to: string, lossProbability: number, delayMs: number },
  late: { from: string, to: string, type: string, delayMs: number, isCopy: boolean },
  filter: { types: strings, receiver: optional(string) },
  repeat: { from: string, to: string, types: strings, sentMs: number },
  throttle: { from: string, to: string, bytesPerMs: number },
  pace: { node: string, turnMsMax: number, flushMsMax: number },
  pause: { node: string, ms: number },
  damage: { node: string, disk: string, how: string },
  network: { changes: object },
  begin: {
    nodes: number,
    faults: object,
    worldSeed: optional(number),
    workloads: optional(strings),
    short: optional(object),
  },
  strike: { fault: string, kind: number, waitMs: number, steps: number, isAtStart: optional(boolean) },
  struck: { draws: numbers },
  calm: { powerFails: boolean },
  step: {
    kind: string,
    from: string,
    to: string,
    label: string,
    text: string,
    cause: number,
    isMarked: boolean,
    isPending: boolean,
    actors: Array.isArray,
  },
};

const RUNS: Readonly<Record<TraceHeader['run']['world'], Fields>> = {
  simulated: {
    protocol: string,
    seed: number,
    nodes: optional(number),
    faults: optional(object),
    stormMs: optional(number),
    settings: optional(object),
  },
  threads: { protocol: string, nodes: strings, journal: string },
  race: { protocol: string, charts: object },
};

export function isRecord(value: unknown): value is TraceFileRecord {
  if (!isObject(value) || !number(value.atMs) || typeof value.event !== 'string') return false;
  return Object.hasOwn(EVENTS, value.event) && has(value, EVENTS[value.event as TraceFileRecord['event']]);
}

export function isRun(value: unknown): value is TraceHeader['run'] {
  if (!isObject(value) || typeof value.world !== 'string') return false;
  return Object.hasOwn(RUNS, value.world) && has(value, RUNS[value.world as TraceHeader['run']['world']]);
}

export function isOutcome(value: unknown): value is RunOutcome {
  if (!isObject(value)) return false;
  return (
    value.violated === false ||
    (value.violated === true && has(value, { invariant: string, message: string }))
  );
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return object(value);
}

function has(value: Readonly<Record<string, unknown>>, fields: Fields): boolean {
  return Object.entries(fields).every(([name, test]) => test(value[name]));
}
