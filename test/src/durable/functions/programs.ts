/* Generated durable functions, and a model that runs them on plain promises. */
import type { Random } from '../../../../actors/core/world.ts';
import type { Steps } from '../../../../src/durable/logic/index.ts';

export interface Leaf {
  readonly kind: 'step' | 'sleep' | 'receive' | 'send' | 'throw';
  readonly name: string;
  readonly size: number;
  /** The type of event that a `receive` waits for. */
  readonly type: string;
  // The remaining properties come from edits.
  /** Identifies what the leaf does, whatever its kind, name and id are now. */
  readonly effect?: string;
  readonly id?: string;
  readonly added?: boolean;
  /** Makes the function read a part that only the results of the new code have. */
  readonly readsReceipt?: boolean;
}

export interface Node {
  /** `patched` runs its first part for old runs, and its second for new ones. */
  readonly kind: (typeof NODES)[number] | 'patched';
  readonly parts: readonly Program[];
  /** Changes the condition of a branch or a loop. */
  readonly offset?: number;
}

export type Program = Leaf | Node;

const LEAVES = ['step', 'step', 'step', 'step', 'step', 'sleep', 'receive', 'receive', 'send'] as const;
const NODES = [
  'sequence',
  'all',
  'allSettled',
  'race',
  'race',
  'any',
  'branch',
  'loop',
  'try',
  'try',
  'background',
] as const;
export const EVENT_TYPES = ['a', 'b'];

export const pick = <Item>(random: Random, items: readonly Item[]): Item =>
  items[random.integer(0, items.length - 1)]!;

export function programOf(random: Random, depth = 0): Program {
  if (depth > 0 && random.next() < depth / 3.5) {
    const kind = random.next() < 0.03 ? 'throw' : pick(random, LEAVES);
    // Few names, so that they repeat.
    const name = pick(random, EVENT_TYPES);
    return { kind, name, type: name, size: random.integer(0, 5) };
  }
  const parts = Array.from({ length: random.integer(2, 3) }, () => programOf(random, depth + 1));
  return { kind: depth === 0 ? 'sequence' : pick(random, NODES), parts };
}

/** A call of the function, or a result that it has received. `state` depends on all earlier results and their order. */
export interface Observation {
  readonly label: string;
  readonly state: number;
  /** Set for a call in a helper that the function never awaits. */
  readonly isInBackground?: true;
  readonly result?: { readonly isError: boolean; readonly value: unknown };
}

export function isCancellation(result: Observation['result']): boolean {
  return result?.isError === true && String(result.value).endsWith('was cancelled');
}

/**
 * Whether a run has rightly failed because a helper, such as the loser of a race, has asked for a step just before the return,
 * or because a step of a helper in the background was unfinished.
 */
export function hasDroppedStep(
  { message }: { readonly message: string },
  trace: readonly Observation[],
  starts: readonly { readonly label: string }[],
): boolean {
  if (message.includes('returned before it had finished')) {
    const ended = new Set(trace.filter(({ result }) => result).map(({ label }) => label));
    return trace.some(
      ({ label, isInBackground }) => isInBackground && label.startsWith('step') && !ended.has(label),
    );
  }
  const begun = new Set([...starts, ...trace.filter(({ result }) => result)].map(({ label }) => label));
  const isDropped = ({ label }: Observation) => label.startsWith('step') && !begun.has(label);
  return message.includes('returned before it could start') && trace.some(isDropped);
}

/** Removes the replay that follows the end of a run, in which Synod leaves out the events of losers to see if they matter. */
export function removeFinalReplay(traces: Observation[][], output: unknown): void {
  const isEnd = ({ label, state }: Observation) => label === 'end' && state === (output as unknown[])?.[0];
  if (traces.at(-2)?.some(isEnd) && !traces.at(-1)!.some(isEnd)) traces.pop();
}

/** Performs a leaf of a program. */
export type Perform = (leaf: Leaf, call: Observation, signal?: AbortSignal) => Promise<unknown>;

/** Runs a program as nested async helpers that share a variable, and appends what happens to `trace`. */
export async function interpret(
  program: Program,
  perform: Perform,
  trace: Observation[],
  patched?: Steps['patched'],
): Promise<unknown> {
  let state = 1;
  const counts = new Map<string, number>();
  // Choosing adds no promise job, which could decide a race.
  const runIn = (part: Program, signal?: AbortSignal, isInBackground = false): Promise<unknown> =>
    runChosen(part.kind === 'patched' ? part.parts[Number(patched!('edit'))]! : part, signal, isInBackground);
  const runChosen = async (
    part: Program,
    signal: AbortSignal | undefined,
    isInBackground: boolean,
  ): Promise<unknown> => {
    const run = (inner: Program, own?: AbortSignal) => runIn(inner, own, isInBackground);
    if ('name' in part) {
      if (part.kind === 'throw') throw new Error('thrown');
      const name = part.effect ?? `${part.kind} ${part.name}`;
      counts.set(name, (counts.get(name) ?? 0) + 1);
      const label = `${name} ${counts.get(name)}`;
      const note = (isError: boolean, value: unknown): void => {
        for (const letter of part.added ? '' : `${label}${JSON.stringify(value)}`)
          state = (state * 31 + letter.charCodeAt(0)) % 1_000_003;
        trace.push({ label, state, result: { isError, value } });
      };
      trace.push({ label, state, ...(isInBackground && { isInBackground }) });
      let value: unknown;
      try {
        value = await perform(part, { label, state }, signal);
      } catch (error) {
        note(true, (error as Error).message);
        throw error;
      }
      note(false, value);
      return part.readsReceipt ? (value as { receipt: { id: number } }).receipt.id : value;
    }
    const { kind, parts, offset = 0 } = part;
    const [first, second, third] = parts as [Program, Program, Program?];
    const results: unknown[] = [];
    switch (kind) {
      case 'sequence':
        for (const inner of parts) results.push(await run(inner, signal));
        return results;
      case 'loop':
        for (let left = 3; left > 0 && (left === 3 || (state + offset) % 3 > 0); left--)
          results.push(await run(first, signal));
        return results;
      case 'branch':
        return run(parts[(state + offset) % parts.length]!, signal);
      case 'background':
        runIn(first, signal, true).catch(() => {});
        return run(second, signal);
      case 'try':
        try {
          return await run(first, signal);
        } catch {
          return await run(second, signal);
        } finally {
          if (third !== undefined) await run(third, signal);
        }
      case 'race': {
        const losers = new AbortController();
        try {
          return await Promise.race(parts.map((inner) => run(inner, losers.signal)));
        } finally {
          if (third === undefined) losers.abort(new Error('lost'));
        }
      }
      case 'allSettled':
        return (await Promise.allSettled(parts.map((inner) => run(inner, signal)))).map(
          ({ status }) => status,
        );
      default:
        return Promise[kind as 'all'](parts.map((inner) => run(inner, signal)));
    }
  };
  const result = await runIn(program).catch(({ message }) => message);
  trace.push({ label: 'end', state });
  return [state, JSON.stringify(result)];
}

/** Returns how a program uses the methods of a durable function. */
export function performerOf(
  steps: Steps,
  attempt: (call: Observation, context: never) => Promise<unknown>,
): Perform {
  return ({ kind, name, size, type, id, added }, call, signal) => {
    const options = { id, added, signal };
    if (kind === 'sleep') return steps.sleep(name, size * 400, options);
    if (kind === 'receive') {
      // An earlier call with this name may be pending, and an event that matches both would fail the run.
      const count = call.label.split(' ').at(-1);
      const ownId = count === '1' ? id : `${id ?? ''}${count}`;
      return steps.receive(name, {
        ...options,
        id: ownId,
        type,
        timeoutMs: size < 3 ? size * 700 : undefined,
      });
    }
    const note = { type: 'note', label: call.label, from: steps.self.id };
    if (kind === 'send') return steps.send(name, steps.actorOf('sink', '1'), note, { id, added });
    return steps.step(name, (context) => attempt(call, context as never), {
      ...options,
      attemptsMax: 1 + (size % 2),
      backOffMs: 300,
    });
  };
}

/** Runs a program without faults, with the results in the order of a trace. Returns its own trace and output. */
export async function model(
  program: Program,
  results: readonly Observation[],
): Promise<{ trace: Observation[]; output: unknown }> {
  const pending = new Map<string, { resolve(value: unknown): void; reject(error: unknown): void }>();
  const trace: Observation[] = [];
  let output: unknown;
  const perform: Perform = (_, { label }, signal) =>
    new Promise((resolve, reject) => {
      pending.set(label, { resolve, reject });
      if (label.startsWith('send')) return;
      if (signal?.aborted) reject(signal.reason);
      signal?.addEventListener('abort', () => reject(signal.reason));
    });
  void interpret(program, perform, trace).then((value) => {
    output = value;
  });
  let wasCancellation = false;
  for (const { label, result } of results) {
    if (result === undefined || result.value === 'lost') continue;
    // A cancellation rejects all pending calls at once.
    if (!(wasCancellation && isCancellation(result))) await new Promise(setImmediate);
    wasCancellation = isCancellation(result);
    if (result.isError) pending.get(label)?.reject(new Error(result.value as string));
    else pending.get(label)?.resolve(result.value);
  }
  await new Promise(setImmediate);
  return { trace, output };
}
