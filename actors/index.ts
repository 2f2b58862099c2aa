/**
 * The protocol-independent actor runtime. Nodes run XState machines in turns (one batch of a node's event
 * loop each), either on worker threads (`ThreadHost`) or in a deterministic simulation (`SimulatedHost` in
 * `synod/simulation`).
 *
 * @module
 */

export type { Envelope, Message, Received } from './core/address.ts';
export { type Address, addressOf, nodeOf, roleOf } from './core/address.ts';
export {
  type DoneEvent,
  type Effect,
  type Effects,
  type PersistedEvent,
  persist,
  persistBehind,
  send,
  sendEarly,
  sendLazily,
  spawn,
  stop,
  warn,
} from './core/effects.ts';
export { CLIENTS, type Host, type HostHandlers, type HostOptions } from './core/host.ts';
export type { InspectedActor, InspectedSnapshot, InspectionEvent } from './core/inspection/inspection.ts';
export type { NodeTally } from './core/inspection/tally.ts';
export type { LoadProgram, Program, ProgramContext, ProgramReference } from './core/program.ts';
export type { Cancel, Clock, Random } from './core/world.ts';
export { decode, encode } from './encoding/record-values.ts';
export { ThreadHost } from './hosts/threads/thread-host.ts';
export type { ThreadHostOptions } from './hosts/threads/thread-host-options.ts';
export type { Journal, JournalKey, JournalView, JournalWrite } from './storage/journal.ts';
export { JOURNAL_KINDS, type JournalKind, type Memory } from './storage/memory.ts';
export * from './support/errors.ts';
