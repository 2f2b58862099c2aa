import { type AnyStateMachine, createActor, createMachine, type EventObject } from 'xstate';
import { spawn } from '../../../actors/core/effects.ts';
import { Node } from '../../../actors/core/node.ts';
import { seededRandom } from '../../../actors/core/world.ts';
import { unpackFrame } from '../../../actors/encoding/codec.ts';
import { VirtualClock } from '../../../actors/hosts/simulated/virtual-clock.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { note } from '../../src/durable/nodes/side-by-side.ts';

const ADDRESS = 'n/subject/1';

/** A machine that runs on a virtual clock, as a role or under `createActor`. */
export interface Subject {
  send(event: EventObject): void;
  pass(ms: number): void;
  state(): unknown;
}

/** Loads a machine as the role `subject` of a node, and starts it as a child, so that its output is visible. */
export function asRole(machine: AnyStateMachine, input?: unknown, isInspected = false) {
  const clock = new VirtualClock();
  const turns: (() => void)[] = [];
  const failures: Error[] = [];
  const warnings: Error[] = [];
  const sent: string[] = [];
  let output: unknown;
  const node = new Node('n', {
    clock,
    random: seededRandom(1),
    journal: new MemoryJournal(),
    store: new MemoryJournal(),
    requestTurn: (turn) => void turns.push(turn),
    send: (_to, frame) => void sent.push(...unpackFrame(frame).map(({ message }) => message.type)),
    failed: (error) => void failures.push(error as Error),
    warn: (error) => void warnings.push(error),
    inspect: isInspected ? () => {} : undefined,
  });
  const parent = createMachine({
    entry: () => spawn('subject', '1', input),
    on: {
      done: {
        actions: ({ event }) => {
          output = event.output;
        },
      },
    },
  });
  node.load({ roles: { parent, subject: machine }, start: [{ role: 'parent', input: undefined }] });
  node.begin();
  const runTurns = () => {
    while (turns.length > 0) turns.shift()!();
  };
  return {
    failures,
    warnings,
    sent,
    send(event: EventObject): void {
      node.inject('subject/1', event);
      runTurns();
    },
    pass: (ms: number): void => advance(clock, ms, runTurns),
    state(): unknown {
      if (failures.length > 0) return { error: String(failures[0]!.cause ?? failures[0]) };
      const snapshot = node.state.actors[1]?.snapshot;
      return snapshot === undefined ? { output } : visible(snapshot);
    },
  };
}

export function asActor(machine: AnyStateMachine, input?: unknown): Subject {
  const clock = new VirtualClock();
  const actor = createActor(machine, {
    input,
    id: ADDRESS,
    logger: noteLog,
    clock: { setTimeout: (run, ms) => clock.after(ms, run), clearTimeout: (cancel) => cancel() },
  });
  actor.subscribe({ error: () => {} });
  actor.start();
  return {
    send(event) {
      if (actor.getSnapshot().status === 'active') actor.send({ ...event, from: ADDRESS });
    },
    pass: (ms) => advance(clock, ms, () => {}),
    state() {
      const snapshot = actor.getSnapshot();
      if (snapshot.status === 'error') return { error: String(snapshot.error) };
      return snapshot.status === 'done' ? { output: snapshot.output } : visible(snapshot);
    },
  };
}

export function noteLog(...values: unknown[]): void {
  note({ system: {} } as never, `log ${JSON.stringify(values)}`);
}

function visible({ value, context, tags }: { value: unknown; context: unknown; tags: Set<string> }): unknown {
  return JSON.parse(JSON.stringify({ value, context, tags: [...tags] }));
}

function advance(clock: VirtualClock, ms: number, runTurns: () => void): void {
  const untilMs = clock.now() + ms;
  for (runTurns(); clock.nextMs !== undefined && clock.nextMs <= untilMs; runTurns()) clock.step();
  clock.skipTo(untilMs);
}
