/**
 * What the roles of a protocol need from the runtime: effects, addresses, and the encoding of records. Nodes run the roles
 * in turns (one batch of a node's event loop each), either on worker threads or in a deterministic simulation.
 *
 * @module
 */

export type { Envelope, Message, Received } from './core/address.ts';
export { type Address, addressOf, nodeOf, roleOf } from './core/address.ts';
export { send, sendEarly, sendLazily } from './core/checked-sends.ts';
export {
  type DoneEvent,
  type Effect,
  type Effects,
  type PersistedEvent,
  persist,
  persistBehind,
  spawn,
  stop,
  warn,
} from './core/effects.ts';
export type { InspectedActor, InspectedSnapshot, InspectionEvent } from './core/inspection/inspection.ts';
export type { NodeTally } from './core/inspection/tally.ts';
export type { LoadProgram, Program, ProgramContext, ProgramReference } from './core/program.ts';
export type { Cancel, Clock, Random } from './core/world.ts';
export { decode, encode } from './encoding/record-values.ts';
export type { Journal, JournalKey, JournalView, JournalWrite } from './storage/journal.ts';
export type { JournalKind, Memory } from './storage/memory.ts';
export { SynodError, type Warning } from './support/errors.ts';
