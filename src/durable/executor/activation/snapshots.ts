import { type DataLoss, formatPath } from '../../data/codec/data-codec.ts';
import { PATCHED_BYTES_MIN } from '../../data/patches/patch.ts';
import { PatchWriter } from '../../data/patches/patch-writer.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import {
  fromStored,
  isInContext,
  isInEnding,
  type StoredSnapshot,
  snapshotPath,
  toStored,
} from '../../data/stored-snapshot.ts';
import { DATA_BYTES_MAX, type UserData } from '../../data/user-data.ts';
import { DataLossError } from '../../logic/errors.ts';
import type { Space } from '../../logic/steps/host.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { machineOf } from '../../messages/addresses.ts';
import { detached } from '../instance/save-actor.ts';
import { type Reconciled, type ReconcileOptions, reconcile } from '../reconcile/reconcile.ts';

/**
 * The size limit for snapshots of in-memory actors. They are not stored, but must fit into a frame to reach
 * callers.
 */
const IN_MEMORY_BYTES_MAX = 60 * 1024 * 1024;

export interface SnapshotServices
  extends Pick<ReconcileOptions, 'code' | 'logic' | 'versions' | 'deployedMs'> {
  readonly data: UserData;
  readonly isDurable: boolean;
  readonly timeMs: () => number;
}

/** Converts the snapshots of one actor between their stored form and the form that its current machine needs. */
export class Snapshots implements Space {
  spareBytes: number;
  readonly #bytesMax: number;
  readonly #key: ActorKey;
  readonly #services: SnapshotServices;
  /**
   * The last saved state before packing, kept only if packing lost values, so that a supervised restart
   * preserves them.
   */
  #unpacked: StoredSnapshot | undefined;
  /** The version that snapshots are saved with. */
  #version: string | undefined;
  /** Set while the snapshot that the shard has is large enough to be patched. */
  #patches: PatchWriter | undefined;

  constructor(key: ActorKey, services: SnapshotServices) {
    this.#key = key;
    this.#services = services;
    this.#bytesMax = services.isDurable ? DATA_BYTES_MAX : IN_MEMORY_BYTES_MAX;
    this.spareBytes = this.#bytesMax;
    this.#version = services.code.machines.get(machineOf(key))?.version;
  }

  /** The version with which the actor is saved. */
  get version(): string | undefined {
    return this.#version;
  }

  /** Whether the last packed snapshot lacks values that the actor has in memory. */
  get hasLosses(): boolean {
    return this.#unpacked !== undefined;
  }

  /** Takes over the values that the activation before a supervised restart could not store. */
  inherit(previous: Snapshots): void {
    this.#unpacked = previous.#unpacked;
  }

  /** @throws Error if a codec is missing or throws. */
  unpack(bytes: Uint8Array): StoredSnapshot {
    const value = this.#unpacked ?? fromStored(this.#services.data.unpack(bytes));
    this.spareBytes = this.#bytesMax - bytes.byteLength;
    // A view would keep the whole frame in memory.
    if (bytes.byteLength >= PATCHED_BYTES_MIN)
      this.#patches = new PatchWriter({ bytes: new Uint8Array(bytes), value });
    return value;
  }

  /** @throws Error if the actor cannot continue with its current machine. */
  reconcile(
    stored: StoredSnapshot,
    options: Pick<ReconcileOptions, 'beforeAdapting' | 'skippedTimer'> = {},
  ): Reconciled {
    const [name] = this.#key;
    const { code, versions, logic, timeMs, deployedMs } = this.#services;
    const reconciled = reconcile(stored, {
      name,
      code,
      versions,
      logic,
      nowMs: timeMs(),
      deployedMs,
      ...options,
    });
    this.#version = reconciled.version;
    return reconciled;
  }

  /**
   * Returns the whole snapshot, or a patch for the previous result. The shard must therefore receive all results in order.
   * @param isLast False for a snapshot that only callers read, and from which the actor never resumes.
   */
  pack(saved: SavedInstance, isLast = true): Uint8Array {
    const { data, isDurable } = this.#services;
    const version = this.#version;
    const patches = this.#patches;
    let hasLosses = false;
    // A writer must not be used again after an error.
    this.#patches = undefined;
    const bytes = data.pack(
      this.#key,
      patches === undefined ? toStored(saved, version) : { ...saved, version },
      {
        pathOf: snapshotPath,
        isResult: isInEnding,
        isTolerant: !isDurable || !isLast,
        bytesMax: this.#bytesMax,
        onLoss: () => {
          hasLosses = true;
        },
        onGetter: (path) => this.#checkGetter(path),
        patches,
      },
    );
    const size = patches?.size ?? bytes.byteLength;
    if (isLast) this.spareBytes = this.#bytesMax - size;
    if (size >= PATCHED_BYTES_MIN) {
      this.#patches = patches ?? new PatchWriter();
      // Only a snapshot with a table of shapes can be patched.
      if (patches === undefined) return this.pack(saved, isLast);
    }
    if (isLast) this.#unpacked = hasLosses ? { ...detached(saved), version } : undefined;
    return bytes;
  }

  /** A getter in a context would keep its stored value once the actor is loaded again. */
  #checkGetter(path: DataLoss['path']): void {
    if (!isInContext(path)) return;
    const [machine, id] = this.#key;
    throw new DataLossError(
      `${machine} '${id}'`,
      formatPath(snapshotPath(path)),
      'is a getter, which cannot be stored',
      'Store its value, or compute the value in a function outside the context (docs/actors/machines.md#supported-values)',
    );
  }

  /** Makes the next result of {@link pack} a whole snapshot. */
  forgetPrevious(): void {
    this.#patches = undefined;
  }
}
