import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { ALWAYS_DUE } from '../../data/actor-record.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import { EVENT, type PackOptions, type UserData } from '../../data/user-data.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { State, StateNotification } from '../../messages/executor-messages.ts';
import { stateTextOf } from '../../messages/summary.ts';
import type { Instance } from '../instance/instance.ts';

import type { Snapshots } from './snapshots.ts';

export const EMITTED: PackOptions = { ...EVENT, isTolerant: true };
const NO_NOTIFICATIONS: readonly StateNotification[] = [];

type Observation = { readonly snapshot: AnyMachineSnapshot } | { readonly emitted: EventObject };

/** Packs the result of each macrostep for the shard: the snapshot, and what the actor's subscribers see. */
export class StatePacker {
  readonly #key: ActorKey;
  readonly #snapshots: Snapshots;
  readonly #data: UserData;
  /** Collects snapshots and emitted events during a macrostep. Undefined unless the actor has subscribers. */
  #observations: Observation[] | undefined;
  readonly #emitted: Observation[] = [];

  constructor(key: ActorKey, snapshots: Snapshots, data: UserData) {
    this.#key = key;
    this.#snapshots = snapshots;
    this.#data = data;
  }

  /** Discards the observations so far, and sets whether to collect further ones. */
  reset(isObserved = false): void {
    this.#observations = isObserved ? [] : undefined;
  }

  /** Like {@link reset}, for a macrostep that follows an unsaved one. Subscribers still get the events of that one. */
  join(isObserved: boolean): void {
    this.#emitted.push(...(this.#observations ?? []).filter((observation) => 'emitted' in observation));
    this.reset(isObserved);
  }

  get hasSnapshots(): boolean {
    return this.#observations?.some((observation) => 'snapshot' in observation) === true;
  }

  noteSnapshot(snapshot: AnyMachineSnapshot): void {
    this.#observations?.push({ snapshot });
  }

  noteEmitted(emitted: EventObject): void {
    this.#observations?.push({ emitted });
  }

  /** @throws Error if the snapshot cannot be stored. */
  pack(
    instance: Instance,
    saved: SavedInstance,
    eventType: string,
    hasChanged: boolean,
    isPinned: boolean,
  ): State {
    const { status, output, value } = instance.snapshot;
    const isActive = status === 'active';
    const notifications = this.#packObservations(instance);
    const snapshot = hasChanged ? this.#snapshots.pack(saved) : undefined;
    const dueMs = !isActive ? undefined : isPinned ? ALWAYS_DUE : nextDueMs(saved);
    const result = isActive ? undefined : (this.#data.tryPack(output) ?? this.#data.tryPack(undefined));
    const text = stateTextOf(value);
    const { claims } = instance;
    const { hasLosses } = this.#snapshots;
    const state: State = { snapshot, dueMs, output: result, notifications, type: eventType, value: text };
    return isActive && (claims !== undefined || hasLosses) ? { ...state, claims, hasLosses } : state;
  }

  /** Packs the initial state of a machine whose entry action has thrown. A context factory that throws leaves none. */
  packFailedStart(instance: Instance | undefined): Uint8Array | undefined {
    if (instance?.snapshot.value === undefined) return undefined;
    this.#snapshots.forgetPrevious();
    try {
      // The error is stored separately, and may be impossible to store with the snapshot.
      return this.#snapshots.pack(instance.save({ ...instance.snapshot, error: undefined }), false);
    } catch {
      // The actor fails either way, and its own error is the one to report.
      return undefined;
    }
  }

  #packObservations(instance: Instance): readonly StateNotification[] {
    const observations = this.#observations;
    this.#observations = undefined;
    if (observations === undefined && this.#emitted.length === 0) return NO_NOTIFICATIONS;
    return [...this.#emitted.splice(0), ...(observations ?? [])].map((observation) => {
      if ('emitted' in observation)
        return { kind: 'emitted', data: this.#data.pack(this.#key, observation.emitted, EMITTED) };
      const isLast = observation.snapshot === instance.snapshot;
      return {
        kind: 'snapshot',
        data: isLast ? undefined : this.#snapshots.pack(instance.save(observation.snapshot), false),
      };
    });
  }
}

/**
 * Returns the due time of the earliest timer as a positive integer, so that it can be part of a journal key.
 */
function nextDueMs({ timers }: SavedInstance): number | undefined {
  const dueMs = timers.reduce((earliest, timer) => Math.min(earliest, timer.dueMs), Number.POSITIVE_INFINITY);
  return dueMs > Number.MAX_SAFE_INTEGER ? undefined : Math.max(1, Math.ceil(dueMs));
}
