import { isDeepStrictEqual } from 'node:util';
import { diffLines } from 'diff';
import { type AnyActorRef, type AnyStateMachine, createActor, type EventObject } from 'xstate';
import { type Clock, type Random, seededRandom } from '../../../../actors/core/world.ts';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import { DataCodec } from '../../../../src/durable/data/codec/data-codec.ts';
import type { SavedMachine } from '../../../../src/durable/data/saved-machine.ts';
import { fromStored, toStored } from '../../../../src/durable/data/stored-snapshot.ts';
import { DeployedVersions } from '../../../../src/durable/executor/definitions/deployed-versions.ts';
import { LogicLocator } from '../../../../src/durable/executor/definitions/logic-locator.ts';
import { PureEvents } from '../../../../src/durable/executor/definitions/pure-events.ts';
import type { Input } from '../../../../src/durable/executor/instance/family.ts';
import { Instance, type InstanceStart } from '../../../../src/durable/executor/instance/instance.ts';
import { userCodeOf } from '../../../../src/durable/executor/module/machines-module.ts';
import { reconcile } from '../../../../src/durable/executor/reconcile/reconcile.ts';
import { RemoteActor } from '../../../../src/durable/logic/remote-actor.ts';
import { INIT } from '../../../../src/durable/messages/child-events.ts';
import { withoutDeclarations } from './reconcile/deployed-actor.ts';

/** A test machine and the events to send to it. */
export interface Specimen {
  readonly machine: AnyStateMachine;
  readonly events: readonly (EventObject & Readonly<Record<string, unknown>>)[];
  readonly input?: unknown;
  /**
   * Whether the machine has children that take time. If so, it is restarted only while they are idle, because
   * a rerun would change the timing.
   */
  readonly takesTime?: boolean;
  /** The durations from which the pauses between events are chosen. */
  readonly waitsMs?: readonly number[];
}

/**
 * How the instance under test runs.
 *
 * - `stored`: each input is on disk before its macrostep.
 * - `early`: pure inputs are processed before they are on disk, and children start afterwards.
 * - `restarts`: like `stored`, but the instance is saved and resumed at random points.
 */
export type Mode = 'stored' | 'early' | 'restarts';
export const MODES: readonly Mode[] = ['stored', 'early', 'restarts'];

const STEPS = 12;
export const WAITS_MS = [0, 1, 10, 50, 100, 1000];

/** The virtual clock shared by both implementations. */
export let clock = new VirtualClock();

/** The calls that actions have recorded: `plain` under XState's `createActor`, and `ours` under Instance. */
let recorded: { readonly plain: string[]; readonly ours: string[] } = { plain: [], ours: [] };
let plainSystem: object | undefined;

/** Records that a specimen's action was called. */
export function note(self: AnyActorRef, text: string): void {
  (self.system === plainSystem ? recorded.plain : recorded.ours).push(text);
}

/** Removes and returns the recorded calls, for tests that run specimens in another environment. */
export function takeNotes(): string[] {
  return recorded.ours.splice(0);
}

const COMPUTED = 'computed ';

/** Records a call to a function that XState expects to be pure, such as `output`. */
export function noteComputed(self: AnyActorRef, text: string): void {
  note(self, `${COMPUTED}${text}`);
}

let sleepClock: Clock = clock;

/** Sets the clock that {@link sleep} uses, for tests that run specimens in another environment. */
export function setSleepClock(clock: Clock): void {
  sleepClock = clock;
}

/** Sleeps on the virtual clock. Used by specimens whose children take time. */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => sleepClock.after(ms, resolve));
}

/**
 * Fires the next timer and lets the resulting promises settle. Otherwise promises and timers would interleave
 * differently in the two implementations.
 */
async function step(): Promise<void> {
  clock.step();
  for (let turn = 0; turn < 10; turn++) await undefined;
}

interface Side {
  readonly state: unknown;
  readonly emitted: readonly string[];
  readonly calls: readonly string[];
}

/**
 * Asserts that a specimen behaves identically under `createActor` and under Instance.
 * @throws Error with the steps up to the first difference, and a diff of the two states.
 */
export async function expectSame(specimen: Specimen, mode: Mode, seed: number): Promise<void> {
  const { trace, plain, ours } = await runBoth(specimen, mode, seed);
  const firstDifference = plain.findIndex((side, step) => !isDeepStrictEqual(side, ours[step]));
  if (firstDifference < 0) return;
  const [expected, actual] = [plain[firstDifference], ours[firstDifference]].map((side) =>
    JSON.stringify(side, undefined, 1),
  );
  const lines = diffLines(expected!, actual!).filter(({ added, removed }) => added || removed);
  const differences = lines.map(({ added, value }) => `${added ? 'here' : 'createActor'}: ${value.trim()}`);
  throw new Error(
    [`${mode}, seed ${seed}: ${trace.slice(0, firstDifference).join(', ')}`, ...differences].join('\n'),
  );
}

/**
 * Sends the same events to a machine under `createActor` and under Instance, and returns the state of each
 * after every step.
 */
async function runBoth(
  { machine, events, input, takesTime, waitsMs = WAITS_MS }: Specimen,
  mode: Mode,
  seed: number,
): Promise<{
  readonly trace: readonly string[];
  readonly plain: readonly Side[];
  readonly ours: readonly Side[];
}> {
  clock = new VirtualClock();
  setSleepClock(clock);
  recorded = { plain: [], ours: [] };
  const random = seededRandom(seed);
  const emitted = { plain: [] as string[], ours: [] as string[] };
  const plain = createActor(machine, {
    input,
    id: 'actor',
    logger: (...values: unknown[]) => void recorded.plain.push(`log ${JSON.stringify(values)}`),
    clock: {
      setTimeout: (run: () => void, ms: number) => clock.after(ms, run),
      clearTimeout: (cancel: () => void) => cancel(),
    },
  } as never);
  plainSystem = plain.system;
  plain.on('*', (event: EventObject) => void emitted.plain.push(JSON.stringify(event)));
  plain.subscribe({ error: () => {} });
  plain.start();

  const waiting: Input[] = [];
  const locator = new LogicLocator({ machine });
  const codec = new DataCodec();
  const pure = new PureEvents(machine);
  let generation = 0;
  const open = (start: InstanceStart, isEarly = false, own = generation): Instance =>
    new Instance(
      {
        key: ['test', 'actor'],
        machine,
        logic: locator,
        incarnation: 'first',
        outgoing: { sent: () => {} },
        alarm: (atMs, run) => clock.after(Math.max(0, atMs - clock.now()), run),
        timeMs: () => clock.now(),
        arrived: (next) => void (own === generation && waiting.push(next)),
        observed: () => {},
        failed: () => {},
        emitted: (event) => void emitted.ours.push(JSON.stringify(event)),
        logged: (values) => void recorded.ours.push(`log ${JSON.stringify(values)}`),
      },
      start,
      isEarly ? 'early' : 'normal',
    );
  /**
   * Runs a macrostep the way an executor does.
   * @throws Error if a macrostep that was classified as pure calls an action.
   */
  const runStep = (type: string | undefined, run: (isEarly: boolean) => void) => {
    const isEarly = mode === 'early' && type !== undefined && pure.has(type);
    const calls = recorded.ours.length;
    run(isEarly);
    const actions = recorded.ours.slice(calls).filter((text) => !text.startsWith(COMPUTED));
    if (isEarly && actions.length > 0) throw new Error(`${type} is not pure: ${actions}`);
    if (ours.held !== 'none') ours.startHeld(ours.held === 'others');
    ours.postQueued();
  };
  const deliver = (next: Input) =>
    runStep(ours.hasActiveChildren ? undefined : ours.rootEventType(next), (isEarly) =>
      ours.deliver(next, isEarly ? 'early' : 'normal'),
    );
  let ours!: Instance;
  runStep(INIT, (isEarly) => {
    ours = open({ input }, isEarly);
  });

  /** Runs all work that is pending at the current virtual time. */
  const settle = async () => {
    for (let quiet = 0; quiet < 2; quiet++) {
      await new Promise((resolve) => setImmediate(resolve));
      while (clock.nextMs !== undefined && clock.nextMs <= clock.now()) await step();
      for (const next of waiting.splice(0)) {
        deliver(next);
        quiet = 0;
      }
    }
  };

  const sides = { plain: [] as Side[], ours: [] as Side[] };
  const trace: string[] = [];
  for (let steps = 0; steps < STEPS; steps++) {
    await settle();
    sides.plain.push({ state: stateOf(plain), emitted: [...emitted.plain], calls: [...recorded.plain] });
    sides.ours.push({ state: stateOf(ours), emitted: [...emitted.ours], calls: [...recorded.ours] });
    let restarted = '';
    const mayRestart = ours.snapshot.status !== 'error' && (!takesTime || ours.isIdle);
    if (mode === 'restarts' && random.next() < 0.3 && mayRestart) {
      const stored = fromStored(codec.unpack(codec.pack(toStored(ours.save(), machine.version))));
      const code = userCodeOf({ machine });
      const options = {
        name: 'machine',
        versions: new DeployedVersions(code),
        code,
        logic: locator,
        nowMs: clock.now(),
      };
      const { saved, changes } = reconcile(stored, options);
      const legacy = reconcile(
        { ...stored, snapshot: withoutDeclarations(stored.snapshot as SavedMachine) },
        options,
      );
      // A transition to a history state can make XState exit a state's invocations and leave the state active.
      const hasHistory = Object.keys(ours.snapshot.historyValue).length > 0;
      if (changes.length > 0 || (legacy.changes.length > 0 && !hasHistory))
        throw new Error(
          `an unchanged machine ${changes}; with data of an earlier release, ${legacy.changes}`,
        );
      ours.release();
      generation += 1;
      ours = open({ saved });
      ours.postQueued();
      restarted = 'restart, ';
      await settle();
    }
    if (random.next() < 0.4) {
      const ms = one(waitsMs, random);
      trace.push(`${restarted}${ms} ms`);
      const untilMs = clock.now() + ms;
      while (clock.nextMs !== undefined && clock.nextMs <= untilMs) {
        await step();
        await settle();
      }
      clock.skipTo(untilMs);
    } else {
      const event = one(events, random);
      trace.push(`${restarted}${JSON.stringify(event)}`);
      plain.send(event);
      deliver({ path: [], event });
    }
  }
  plain.stop();
  ours.stop();
  return { trace, ...sides };
}

export function one<Value>(values: readonly Value[], random: Random): Value {
  return values[random.integer(0, values.length - 1)]!;
}

const GENERATED = /^x:\d+([.-]\w+)*$/;

/**
 * Converts a snapshot to comparable plain data. Children are replaced by their states, and generated ids are
 * normalized.
 */
export function stateOf(of: { readonly snapshot: unknown } | { getSnapshot(): unknown }): unknown {
  const snapshot = ('snapshot' in of ? of.snapshot : of.getSnapshot()) as {
    readonly value?: unknown;
    readonly children?: Record<string, AnyActorRef>;
    readonly error?: unknown;
    readonly tags?: ReadonlySet<string>;
    getMeta?(): object;
  } & Record<'status' | 'context' | 'output', unknown>;
  const { status, value, context, output, error, children = {}, tags = [] } = snapshot;
  const normalize = (part: unknown) =>
    JSON.parse(
      JSON.stringify(part ?? null, (_, value: unknown) => {
        if (typeof value === 'string') return value.replace(GENERATED, 'x');
        return value instanceof RemoteActor ? { xstate$$type: 1, id: value.path.at(-1) ?? value.id } : value;
      }),
    ) as unknown;
  return {
    status,
    value: normalize(value),
    tags: [...tags].sort(),
    meta: snapshot.getMeta?.() ?? {},
    context: normalize(context),
    output: normalize(output),
    error: error instanceof Error ? error.message : normalize(error),
    // Ignore children without an id, because XState drops each one when the next is spawned.
    children: Object.entries(children)
      .filter(([id]) => id !== 'undefined' && !GENERATED.test(id))
      .map(([id, child]) => [normalize(id), stateOf(child)] as const)
      .sort(([a], [b]) => (String(a) < String(b) ? -1 : 1)),
  };
}
