import { createHash } from 'node:crypto';
import { chmodSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect, stripVTControlCharacters } from 'node:util';
import { type Chart, transitionsFrom } from '../../../../actors/core/inspection/chart.ts';
import { firstEntries, inspectable } from '../../../../actors/core/inspection/inspection.ts';
import { shortened } from '../../../support/text.ts';
import type { RaceActor } from '../../../traces/race-step.ts';
import { TraceFile } from '../../../traces/trace-file.ts';
import { REPLY_TO } from '../../logic/responses.ts';
import { functionOf, labelOf } from '../../logic/steps/definition.ts';
import type { StepsContext } from '../../logic/steps/types.ts';
import { describeInput, isMarked } from './race-account.ts';
import type { HeldInput, Step } from './scheduler.ts';
import type { Replayed } from './shrink.ts';

const SERVICES = 'services';
const DEPTH_MAX = 6;
const LABEL_LENGTH_MAX = 44;
const STRING_LENGTH_MAX = 200;
const VALUE_LENGTH_MAX = 8000;
const FUNCTION_STEPS_MAX = 30;

/** Writes a failed run to the system's temporary folder. Returns the path of the file, or undefined if that fails. */
export function saveTrace(run: Replayed, charts: ReadonlyMap<string, Chart>): string | undefined {
  try {
    // Other users can write to the temporary folder, so a predictable path is only ever the target of a rename.
    const folder = mkdtempSync(join(tmpdir(), 'synod-race-'));
    using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }) };
    const draft = join(folder, 'draft');
    writeTrace(draft, run, charts);
    chmodSync(draft, 0o600);
    // A repeated failure replaces its own file.
    const hash = createHash('sha256').update(`${process.getuid?.()}`).update(readFileSync(draft));
    const path = join(tmpdir(), `synod-race-${hash.digest('hex').slice(0, 10)}.jsonl`);
    renameSync(draft, path);
    return path;
  } catch {
    // The failure of the test matters more than its trace.
    return undefined;
  }
}

function writeTrace(path: string, { record, decisions }: Replayed, charts: ReadonlyMap<string, Chart>): void {
  const { steps, held, failure } = record;
  using file = new TraceFile(path, {
    world: 'race',
    protocol: 'testRaces',
    charts: Object.fromEntries(charts),
  });
  const numbers = new Map<Step | undefined, number>(steps.map((step, index) => [step, index + 1]));
  const write = (input: HeldInput, step?: Step): void =>
    file.write({
      event: 'step',
      atMs: step?.atMs ?? Math.max(input.sentMs, steps.at(-1)?.atMs ?? 0),
      kind: input.kind,
      ...arrowOf(input),
      text: describeInput(input),
      cause: numbers.get(input.cause) ?? 0,
      isMarked: isMarked(input, decisions),
      isPending: step === undefined,
      actors: step === undefined ? [] : actorsOf(step),
    });
  for (const step of steps) write(step.input, step);
  for (const input of held) if (input.kind !== 'return' || isMarked(input, decisions)) write(input);
  const message = shortened(stripVTControlCharacters(failure!.problem).trimEnd(), VALUE_LENGTH_MAX);
  file.close({ violated: true, invariant: failure!.kind, message });
}

function arrowOf(input: HeldInput): { from: string; to: string; label: string } {
  const { kind, actor, from = actor, label, data } = input;
  const shown = data === undefined ? '' : inspect(plain(data)).replace(/\s+/g, ' ');
  const withData = (name: string) =>
    shortened(shown === '{}' ? name : `${name} ${shown}`.trim(), LABEL_LENGTH_MAX);
  switch (kind) {
    case 'call':
    case 'message':
      return { from, to: actor, label: withData(label) };
    case 'effect':
      return { from: actor, to: SERVICES, label: input.isResumed ? `${label} continues` : withData(label) };
    case 'result':
      return {
        from: SERVICES,
        to: actor,
        label: withData(`${input.hasThrown ? 'rejection' : 'result'} of ${label}${shown && ':'}`),
      };
    case 'timer':
      return { from: actor, to: actor, label: `delay${data ? ` of ${data}` : ''} ends` };
    case 'return':
      return { from: actor || from, to: from, label: `${label} settles` };
    case 'crash':
      return { from: '', to: '', label: describeInput(input) };
  }
}

function actorsOf({ input, changes }: Step): RaceActor[] {
  const actors = new Map<string, RaceActor>();
  for (const { machine, id, snapshot, transitions } of changes) {
    const actor = `${machine}/${id}`;
    const { status, value, context } = snapshot;
    // The other transitions belong to child machines.
    const own = transitions.filter(({ source }) => source.machine.config === snapshot.machine.config);
    const taken = own.map((one) => [one.source.id, transitionsFrom(one.source).indexOf(one)] as const);
    const details =
      functionOf(snapshot.machine) === undefined
        ? { chart: machine, context: plain(context) }
        : { context: plain(stepsOf(context)) };
    const earlier = actors.get(actor)?.taken ?? [];
    actors.set(actor, { actor, status, value, ...details, taken: [...earlier, ...taken] });
  }
  if (input.label === '(stop)' || input.label === '(erase)')
    actors.set(input.actor, { actor: input.actor, status: 'deleted', taken: [] });
  return [...actors.values()];
}

/** Returns the latest steps of a durable function by name, each with its result or status, and its queued events. */
function stepsOf({ steps, events }: StepsContext): object {
  const latest = steps.slice(-FUNCTION_STEPS_MAX);
  const byName = Object.fromEntries(
    latest.map((step) => [`${step.kind} ${labelOf(step)}`, step.error ?? step.output ?? step.status]),
  );
  return { ...byName, ...(events.length > 0 && { 'queued events': events }) };
}

/** Returns a copy that JSON can represent, with as many levels as fit the size limit. */
function plain(value: unknown): unknown {
  let json = '"…"';
  for (let depth = 1; depth <= DEPTH_MAX; depth++) {
    const deeper = JSON.stringify(inspectable(value, { depth, tails: true }), replace) ?? 'null';
    if (deeper === json || (depth > 1 && deeper.length > VALUE_LENGTH_MAX)) break;
    json = deeper;
  }
  return JSON.parse(json);
}

function replace(key: string, value: unknown): unknown {
  if (key === REPLY_TO) return undefined;
  if (typeof value === 'string') return shortened(value, STRING_LENGTH_MAX);
  if (typeof value === 'bigint') return shortened(`${value}n`, STRING_LENGTH_MAX);
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isObject ? firstEntries(Object.entries(value)) : value;
}
