import { jobsAndTicks } from '../../../../actors/platform/real-time.ts';
import type { SavedMachine } from '../../data/saved-machine.ts';
import type { StoredSnapshot } from '../../data/stored-snapshot.ts';
import { UserData } from '../../data/user-data.ts';
import { RefusedLoadError } from '../../logic/errors.ts';
import type { Change } from '../../logic/steps/host.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { machineOf } from '../../messages/addresses.ts';
import type { Refusal } from '../../messages/executor-messages.ts';
import { DeployedVersions } from '../definitions/deployed-versions.ts';
import { LogicLocator } from '../definitions/logic-locator.ts';
import type { InstanceFunctions } from '../instance/instance-functions.ts';
import type { AttributeFunctions } from '../module/attributes.ts';
import type { UserCode } from '../module/machines-module.ts';
import { dryInstance } from './dry-instance.ts';
import { type SnapshotServices, Snapshots } from './snapshots.ts';
import { storedTermsOf } from './stored-terms.ts';

function ignore(): void {}

export interface DryLoad {
  readonly changes: readonly string[];
  /** Whether only the result of a new step can show that a durable function still reaches its stored steps. */
  readonly isUndecided: boolean;
}

/** Loads stored actors as an executor would, but without side effects. */
export class DryRun {
  readonly #services: SnapshotServices;

  constructor(code: UserCode, histories: Parameters<DeployedVersions['resume']>[0], nowMs: number) {
    const data = new UserData({ codecs: code.codecs, outgoing: { sent: ignore } });
    const logic = new LogicLocator(code.exported);
    const versions = new DeployedVersions(code);
    versions.resume(histories);
    this.#services = { code, data, logic, versions, isDurable: true, timeMs: () => nowMs };
  }

  /** @throws Error if a codec is missing or throws. */
  unpack(key: ActorKey, bytes: Uint8Array): StoredSnapshot {
    return new Snapshots(key, this.#services).unpack(bytes);
  }

  /** Computes the attributes of an actor, for the warnings that this causes. */
  index(key: ActorKey, bytes: Uint8Array, attributes: AttributeFunctions): void {
    if (attributes.has(machineOf(key))) storedTermsOf(key, bytes, attributes, this.#services);
  }

  /**
   * Computes the macrostep with which an actor resumes, and describes its changes.
   * @param previous Receives the functions that keep the code of an earlier version, even if the load then fails.
   * @throws The error that would strand the actor.
   */
  async load(
    key: ActorKey,
    incarnation: string,
    stored: StoredSnapshot,
    refusal: Refusal | undefined,
    previous: InstanceFunctions['previous'],
  ): Promise<DryLoad> {
    const snapshots = new Snapshots(key, this.#services);
    const beginAdapting = (): Error | undefined => refusal && new RefusedLoadError(refusal);
    const beforeAdapting = (): void => {
      if (refusal !== undefined) throw beginAdapting();
    };
    const { saved, changes, hasFunctions } = snapshots.reconcile(stored, { beforeAdapting });
    // A child with `withRetry` may name a missing queue.
    const hasChildren = Object.keys((saved.snapshot as SavedMachine).children ?? {}).length > 0;
    if (changes.length === 0 && !hasFunctions && !hasChildren) return { changes, isUndecided: false };
    const instance = dryInstance({ key, incarnation, saved, beginAdapting }, this.#services);
    previous.push(...(instance.functions?.previous ?? []));
    while (instance.isMacrostepOpen) {
      await jobsAndTicks();
      instance.continueMacrostep();
    }
    const { refusal: refused, changes: ofFunctions = [] } = instance.functions ?? {};
    const { status, error } = instance.snapshot;
    if (refused !== undefined || status === 'error') throw refused === undefined ? error : refused.error;
    const obstacle = instance.attempts?.obstacle;
    if (obstacle !== undefined) throw obstacle;
    // A migration or the macrostep may have added a value that cannot be stored.
    snapshots.pack(instance.save());
    const texts = ofFunctions.map(({ kind, name, isRoot, text }) => {
      const subject = isRoot ? '' : `the function '${name}' `;
      return `${isUndecided(kind) ? 'undecided: ' : ''}${subject}${text}`;
    });
    return {
      changes: [...changes, ...texts],
      isUndecided: ofFunctions.some(({ kind }) => isUndecided(kind)),
    };
  }
}

function isUndecided(kind: Change['kind']): boolean {
  return kind !== 'added';
}
