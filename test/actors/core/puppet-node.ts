import { assign, setup } from 'xstate';
import type { Address, Message } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import type { InspectionEvent } from '../../../actors/core/inspection/inspection.ts';
import { Node, type NodeSettings } from '../../../actors/core/node.ts';
import type { Program } from '../../../actors/core/program.ts';
import type { World } from '../../../actors/core/world.ts';
import { seededRandom } from '../../../actors/core/world.ts';
import { FRAME_BYTES_MAX, packFrame, unpackFrame } from '../../../actors/encoding/codec.ts';
import { VirtualClock } from '../../../actors/hosts/simulated/virtual-clock.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';

type PuppetEvent =
  | { readonly type: 'do'; readonly effects: readonly Effect[] }
  | { readonly type: 'do and record'; readonly effects: readonly Effect[] }
  | { readonly type: 'boast'; readonly to?: string }
  | { readonly type: 'fail' }
  | { readonly type: 'finish'; readonly output: unknown }
  | { readonly type: 'wait' }
  | { readonly type: 'tick' }
  | { readonly type: 'wake' };

/** Returns an effect that persists one record, identified by its number. */
export const record = (number: number) =>
  persist({ key: ['record', number], value: new Uint8Array([number]) });

/** Creates a role that executes the effects it is sent, and records all other events that it receives. */
const puppetWith = (received: Message[], watched: object) =>
  setup({
    types: {} as {
      context: {
        readonly first: readonly Effect[];
        readonly output: unknown;
        readonly delayMs: number;
        readonly watched: object;
      };
      events: PuppetEvent;
      input: { readonly first?: readonly Effect[]; readonly delayMs?: number } | undefined;
    },
    delays: { napMs: ({ context }) => context.delayMs },
    actions: {
      begin: ({ context }) => context.first,
      obey: ({ event }) => ('effects' in event ? event.effects : undefined),
      record: ({ event }) => void received.push(event),
      rest: () => void received.push({ type: 'rested' }),
      boast: ({ event }) =>
        send(('to' in event && event.to) || 'b/puppet', {
          type: 'large',
          blob: new Uint8Array(FRAME_BYTES_MAX),
        } as Message),
      fail: () => {
        throw new Error('the invariant is broken');
      },
    },
  }).createMachine({
    id: 'puppet',
    context: ({ input }) => ({
      first: input?.first ?? [],
      output: undefined,
      delayMs: input?.delayMs ?? 50,
      watched,
    }),
    entry: 'begin',
    initial: 'ready',
    on: {
      do: { actions: 'obey' },
      'do and record': { actions: ['obey', 'record'] },
      boast: { actions: 'boast' },
      fail: { actions: 'fail' },
      finish: { target: '.finished', actions: assign({ output: ({ event }) => event.output }) },
      wait: { target: '.napping' },
      tick: { target: '.ticking' },
      '*': { actions: 'record' },
    },
    states: {
      ready: {},
      napping: { after: { napMs: { target: 'ready', actions: 'rest' } }, on: { wake: 'ready' } },
      ticking: { after: { napMs: { target: 'ticking', reenter: true, actions: 'rest' } } },
      finished: { type: 'final' },
    },
    output: ({ context }) => context.output,
  });

/**
 * Creates a node `n` with one actor, `n/puppet`, in a world where the test triggers every turn, flush and
 * timer.
 */
export function puppetNode(
  settings: Partial<NodeSettings> = {},
  program: Pick<Program, 'beatMs' | 'peerWatcher' | 'timeouts'> = {},
  clock = new VirtualClock(),
) {
  const turns: (() => void)[] = [];
  const commits: { readonly writes: readonly JournalWrite[]; readonly durable: () => void }[] = [];
  const frames: { readonly to: string; readonly messages: readonly string[] }[] = [];
  const failures: unknown[] = [];
  const warnings: Error[] = [];
  const received: Message[] = [];
  const memory = new MemoryJournal();
  const listener: { inspect: ((event: InspectionEvent) => void) | undefined } = { inspect: undefined };
  const world: World = {
    clock,
    random: seededRandom(1),
    journal: {
      get: (key) => memory.get(key),
      range: (prefix, from) => memory.range(prefix, from),
      snapshot: () => memory.snapshot(),
      flushes: 0,
      // The commit stays pending until the test calls `durable`.
      commit: (writes, durable) => void commits.push({ writes, durable }),
    },
    get store() {
      return this.journal;
    },
    requestTurn: (turn) => void turns.push(turn),
    send: (to, frame) => {
      frames.push({ to, messages: unpackFrame(frame).map(({ message }) => message.type) });
    },
    flushFrames: () => void frames.push({ to: 'network', messages: ['flush'] }),
    failed: (error) => void failures.push(error),
    warn: (error) => void warnings.push(error),
    get inspect() {
      return listener.inspect;
    },
  };
  const node = new Node('n', world, settings);
  let reads = 0;
  const watched = Object.defineProperty({}, 'value', {
    enumerable: true,
    get: () => {
      reads += 1;
      return reads;
    },
  });
  const puppet = puppetWith(received, watched);
  node.load({ ...program, roles: { puppet }, start: [{ role: 'puppet', input: undefined }] });
  node.begin();

  const receive = (message: Message, to: Address = 'n/puppet', from: Address = 'peer/puppet') =>
    node.receive(packFrame([{ to, from, message }]), from.slice(0, from.indexOf('/')));
  const runTurns = () => {
    for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
  };
  return {
    node,
    clock,
    commits,
    failures,
    warnings,
    received,
    receive,
    runTurns,
    /** The turns that the node has requested but not yet run. */
    turns,
    listener,
    /** Returns how often the puppet's context has been inspected. */
    reads: () => reads,
    /** Queues a frame that makes the puppet execute these effects in the next turn. */
    enqueue: (...effects: readonly Effect[]) => receive({ type: 'do', effects } as Message),
    /** Makes the puppet execute these effects, and runs the turn. */
    turn: (...effects: readonly Effect[]) => {
      receive({ type: 'do', effects } as Message);
      runTurns();
    },
    /** Completes the flush of the transaction with this index. */
    flush: (index: number) => {
      commits[index]!.durable();
      runTurns();
    },
    /** Returns the frames sent since the last call, each as `destination: message types`. */
    sent: () => frames.splice(0).map(({ to, messages }) => `${to}: ${messages.join(' ')}`),
    /** Advances virtual time by `ms`, and runs the resulting turns. */
    pass: (ms: number) => {
      const untilMs = clock.now() + ms;
      for (;;) {
        const { nextMs } = clock;
        if (nextMs === undefined || nextMs > untilMs) break;
        clock.step();
        runTurns();
      }
      clock.skipTo(untilMs);
    },
  };
}
