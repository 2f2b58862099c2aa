import { inspect, isDeepStrictEqual } from 'node:util';
import { shortened } from '../../../support/text.ts';
import { REPLY_TO } from '../../logic/responses.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { describeMs } from '../repeated-test.ts';
import type { Decision } from './decisions.ts';
import { TEST } from './held-calls.ts';
import type { Change } from './observed-actors.ts';
import type { RaceRecord } from './race-run.ts';
import { BY_TEST, type HeldInput, type Step } from './scheduler.ts';

/** A longer account keeps only the lines near the first marked ones, and the last ones. */
const LINES_MAX = 30;
const CONTEXT_LINES = 3;
const MARKS_MAX = 10;
const VALUE_LENGTH_MAX = 40;

const OPERATIONS: Readonly<Record<string, string>> = {
  '(start)': 'started',
  '(read)': 'read',
  '(stop)': 'deleted',
  '(erase)': 'erased',
  '(retry)': 'retried',
  '(cancel)': 'cancelled',
  '(pause)': 'paused',
  '(resume)': 'resumed',
};

const CRASHES: Readonly<Record<string, string>> = {
  during: 'the system crashes before that transition is stored, restarts and repeats it',
  after: 'the system crashes and restarts',
  [BY_TEST]: 'the test restarts the system',
};

/** The names that XState gives to inline actions. */
const INLINE = new Set(['(anonymous)', 'actions', 'entry', 'exit']);

interface Line {
  /** Undefined if the input never arrived. */
  readonly step: Step | undefined;
  readonly input: HeldInput;
  readonly text: string;
  readonly isMarked: boolean;
}

/** Returns whether a decision concerns an input. */
export function isMarked({ kind, label, key }: HeldInput, decisions: readonly Decision[]): boolean {
  return (kind === 'crash' && label !== BY_TEST) || decisions.some(({ subject }) => subject === key);
}

/** Describes a run with one line for each step that matters, and marks the inputs that the decisions concern. */
export function timelineOf(record: RaceRecord, decisions: readonly Decision[]): string[] {
  const lines = linesOf(record, decisions);
  const marks = lines.flatMap(({ isMarked }, index) => (isMarked ? index : [])).slice(0, MARKS_MAX);
  const isShown = (index: number): boolean =>
    lines.length <= LINES_MAX ||
    index >= lines.length - 2 * CONTEXT_LINES ||
    marks.some((mark) => Math.abs(mark - index) <= CONTEXT_LINES);
  return lines.flatMap(({ step, text, isMarked }, index) => {
    if (!isShown(index)) return index === 0 || isShown(index - 1) ? ['      …'] : [];
    const time = step === undefined ? 'later' : describeMs(step.atMs);
    const note = notesOn(index, lines, record, decisions);
    return `${isMarked ? '>' : ' '} ${String(index + 1).padStart(2)} ${time.padStart(8)}  ${text}${note}`;
  });
}

/** Describes the arrival of an input. */
export function describeInput(input: HeldInput): string {
  const { kind, actor, from = 'an actor', label, data } = input;
  switch (kind) {
    case 'call':
    case 'message':
      return Object.hasOwn(OPERATIONS, label)
        ? `${actor} is ${OPERATIONS[label]}${briefly(data) && ` with${briefly(data)}`} by ${from}`
        : `${actor} receives ${label}${briefly(data)} from ${from}`;
    case 'effect':
      return `${label}${briefly(data)} of ${actor} ${input.isResumed ? 'continues' : 'takes effect'}`;
    case 'result':
      return `${actor} receives the ${input.hasThrown ? 'rejection' : 'result'}${briefly(data)} of ${label}`;
    case 'timer':
      return `a delay${data ? ` of ${data}` : ''} ends in ${actor} (${input.purpose})`;
    case 'return':
      return `${from} ${briefly(data) ? `gets${briefly(data)} from` : 'continues after'} ${label}${actor && ` on ${actor}`}`;
    case 'crash':
      return CRASHES[label]!;
  }
}

function linesOf({ steps, held }: RaceRecord, decisions: readonly Decision[]): Line[] {
  const anchors = new Set(decisions.map(({ after }) => after));
  const lines: Line[] = [];
  for (const [index, step] of steps.entries()) {
    const { input } = step;
    const isRepeated = step.changes.length === 0 && isContinued(input, steps, index);
    const { kind, label, from, key, data, execution, hasThrown } = input;
    const line = { step, input, isMarked: isMarked(input, decisions) };
    const isIdleTimer = kind === 'timer' && isRepeated;
    const isFirstStart = label === '(start)' && from === TEST && lines.length === 0;
    const isBareStartOrReturn = (isFirstStart || kind === 'return') && !briefly(data);
    const isRoutine = label === '(read)' || isIdleTimer || isBareStartOrReturn;
    if (isRoutine && !line.isMarked && !anchors.has(key)) continue;
    const last = lines.at(-1);
    const isPrompt =
      kind === 'result' && last !== undefined && last.input.execution === execution && !line.isMarked;
    // A result that follows its effect immediately needs no line of its own.
    if (isPrompt) {
      const ending = hasThrown
        ? ` and throws${briefly(data)}`
        : briefly(data) && ` and returns${briefly(data)}`;
      const text = `${describeInput(last.input)}${ending}${isRepeated ? '' : outcomeOf(step)}`;
      lines[lines.length - 1] = { ...last, text };
    } else {
      lines.push({ ...line, text: describeInput(input) + (isRepeated ? '' : outcomeOf(step)) });
    }
  }
  const late = held.filter((input) => isMarked(input, decisions));
  return [
    ...lines,
    ...late.map((input) => ({ step: undefined, input, text: describeInput(input), isMarked: true })),
  ];
}

/** Returns whether an input takes effect in a later step: a delay whose actor was evicted, or an error that `retryIf` is judging. */
function isContinued(input: HeldInput, steps: readonly Step[], index: number): boolean {
  const { kind, actor, label, purpose, sentMs, hasThrown } = input;
  const isSequel = (later: HeldInput): boolean =>
    kind === 'timer'
      ? later.purpose === purpose && later.sentMs === sentMs
      : later.label === label && later.isResumed === true;
  return (
    (kind === 'timer' || hasThrown === true) &&
    steps.slice(index + 1).some(({ input }) => input.actor === actor && isSequel(input))
  );
}

function notesOn(
  index: number,
  lines: readonly Line[],
  { steps }: RaceRecord,
  decisions: readonly Decision[],
): string {
  const { step, input, isMarked } = lines[index]!;
  const sent = steps.indexOf(input.cause!);
  const meanwhile = steps.slice(sent + 1, step && steps.indexOf(step));
  const { after } = decisions.find(({ subject }) => subject === input.key) ?? {};
  const overtakers = lines.flatMap((line, number) => (meanwhile.includes(line.step!) ? number + 1 : []));
  // Shrinking has found the one input that must come first.
  const decisive = overtakers.find((number) => lines[number - 1]!.input.key === after);
  const range = overtakers.length > 1 ? `${overtakers[0]}–${overtakers.at(-1)}` : overtakers[0];
  const isPromise = input.kind === 'effect' || input.kind === 'result';
  const notes = [
    isPromise && meanwhile.some(({ input }) => input.kind === 'crash') && 'from before the restart',
    isMarked && step && step.atMs > input.sentMs && `takes ${describeMs(step.atMs - input.sentMs)}`,
    input.isJoined
      ? `together with ${index}`
      : isMarked && input.kind !== 'crash' && range && `overtaken by ${decisive ?? range}`,
  ].filter(Boolean);
  return notes.length === 0 ? '' : ` (${notes.join(', ')})`;
}

function outcomeOf(step: Step): string {
  const { input, changes, actions } = step;
  const own = changes.filter(({ machine, id }) => `${machine}/${id}` === input.actor);
  const parts = [
    ...(own.length > 0 ? differencesOf({ ...own.at(-1)!, before: own[0]!.before }) : []),
    ...actions.filter((name) => !INLINE.has(name)).map((name) => `runs ${name}`),
    fateOf(step, own),
  ].filter(Boolean);
  return parts.length === 0 ? '' : ` → ${parts.join(', ')}`;
}

/** Says why an input has had no effect on its actor, if it should have had one. */
function fateOf(
  { input: { kind, label }, actions, hasFailed }: Step,
  own: readonly Change[],
): string | false {
  if (hasFailed) return 'fails';
  if (actions.length > 0 || Object.hasOwn(OPERATIONS, label)) return false;
  if (kind === 'result') return own.length === 0 && 'result ignored';
  if (kind === 'timer') return own.length === 0 && 'no longer pending';
  if (kind !== 'call' && kind !== 'message') return false;
  // The actor is missing, has ended or is paused, or no longer waits for this reply.
  if (own.length === 0) return 'not processed';
  return (
    own.every(({ transitions, snapshot }) => transitions.length === 0 && !functionOf(snapshot.machine)) &&
    'ignored'
  );
}

function differencesOf({ before, snapshot: { value, context, machine } }: Change): string[] {
  const state = isDeepStrictEqual(value, before?.value) ? [] : statesIn(value);
  // The context of a function is its log of steps.
  if (before === undefined || functionOf(machine) !== undefined) return state;
  const changed = Object.keys(context ?? {}).filter(
    (name) => !isDeepStrictEqual(context[name], before.context?.[name]),
  );
  return [
    ...state,
    ...changed.map((name) => `${name}:${briefly(context[name]) || ` ${inspect(context[name])}`}`),
  ];
}

function statesIn(value: string | object): string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value).flatMap(([name, inner]) => {
    const states = statesIn(inner);
    return states.length === 0 ? name : states.map((state) => `${name}.${state}`);
  });
}

/** Returns a value with a leading space, or nothing if the value is empty. */
function briefly(value: unknown): string {
  const shown =
    value instanceof Error ? `${value.name}: ${value.message}` : inspect(withoutAddress(value), { depth: 1 });
  const text = shown.replace(/\s+/g, ' ');
  if (value === undefined || text === '{}') return '';
  return ` ${shortened(text, VALUE_LENGTH_MAX)}`;
}

function withoutAddress(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutAddress);
  if (typeof value !== 'object' || value === null || !(REPLY_TO in value)) return value;
  const { [REPLY_TO]: _, ...event } = value;
  return event;
}
