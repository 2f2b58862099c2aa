import type { ClientHistories } from '../client-histories.ts';
import type { NodeStates } from '../nodes/node-states.ts';
import type { WorldState } from '../world-state.ts';

/** Numbers at or above this value are encoded in two characters. */
const SMALL = 0x8000;

const EMPTY: readonly number[] = [];

/**
 * Encodes states as short strings that are equal only for equal states. The search keeps millions of states,
 * which would slow down the garbage collector if they were objects.
 */
export class PackedStates {
  readonly #nodes: NodeStates;
  readonly #clients: ClientHistories;
  #codes: number[] = [];
  #packed = '';
  #next = 0;

  constructor(nodes: NodeStates, clients: ClientHistories) {
    this.#nodes = nodes;
    this.#clients = clients;
  }

  pack(state: WorldState): string {
    this.#codes = [];
    for (const { number } of state.nodes) this.#put(number);
    this.#put(state.late);
    this.#put(state.clients.number * 2 + (state.isWaiting ? 1 : 0));
    this.#put(state.claims);
    this.#put(state.facts);
    this.#put(state.timers);
    this.#put(state.crashes);
    this.#put(state.cuts);
    this.#put(state.reorders);
    this.#put(state.batches);
    this.#put(state.overlaps);
    this.#put(state.retries);
    this.#put(Number(state.hasOtherFaults));
    this.#putFrames(state.requests);
    this.#put(state.past);
    this.#putFrames(state.held);
    for (const frames of state.links) this.#putFrames(frames);
    return String.fromCharCode(...this.#codes);
  }

  unpack(packed: string, nodes: number): WorldState {
    this.#packed = packed;
    this.#next = 0;
    const states = repeat(nodes, () => this.#nodes.at(this.#read()));
    const late = this.#read();
    const clients = this.#read();
    return {
      nodes: states,
      late,
      pausedMs: EMPTY,
      clients: this.#clients.at(clients >>> 1),
      isWaiting: clients % 2 === 1,
      claims: this.#read(),
      facts: this.#read(),
      timers: this.#read(),
      crashes: this.#read(),
      cuts: this.#read(),
      reorders: this.#read(),
      batches: this.#read(),
      overlaps: this.#read(),
      retries: this.#read(),
      hasOtherFaults: this.#read() === 1,
      requests: this.#readFrames(),
      past: this.#read(),
      held: this.#readFrames(),
      links: repeat(nodes * nodes, () => this.#readFrames()),
    };
  }

  #put(number: number): void {
    if (number >= SMALL) this.#codes.push(SMALL + (number >>> 15));
    this.#codes.push(number & (SMALL - 1));
  }

  #putFrames(frames: readonly number[]): void {
    this.#put(frames.length);
    for (const frame of frames) this.#put(frame);
  }

  #read(): number {
    const code = this.#packed.charCodeAt(this.#next++);
    return code < SMALL ? code : (code - SMALL) * SMALL + this.#packed.charCodeAt(this.#next++);
  }

  #readFrames(): readonly number[] {
    const length = this.#read();
    return length === 0 ? EMPTY : repeat(length, () => this.#read());
  }
}

/** `Array.from` is several times slower. */
function repeat<Item>(count: number, create: () => Item): Item[] {
  const items: Item[] = [];
  while (items.length < count) items.push(create());
  return items;
}
