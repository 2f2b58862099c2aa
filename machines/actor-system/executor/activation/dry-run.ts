import type { AnyActorRef, InspectionEvent } from 'xstate';
import { interceptActions, logicOf } from '../../../../actors/xstate/actors.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import type { StoredSnapshot } from '../../data/stored-snapshot.ts';
import { UserData } from '../../data/user-data.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { machineOf } from '../../messages/addresses.ts';
import { DeployedVersions } from '../definitions/deployed-versions.ts';
import { LogicLocator } from '../definitions/logic-locator.ts';
import { Instance } from '../instance/instance.ts';
import type { AttributeFunctions } from '../module/attributes.ts';
import type { UserCode } from '../module/machines-module.ts';
import { type SnapshotServices, Snapshots } from './snapshots.ts';
import { storedTermsOf } from './stored-terms.ts';

function ignore(): void {}

const NOWHERE = { sent: ignore };
const WITHOUT_EFFECTS = {
  inspect: disableEffects,
  outgoing: NOWHERE,
  alarm: () => ignore,
  arrived: ignore,
  observed: ignore,
  failed: ignore,
  emitted: ignore,
  logged: ignore,
};

/** Loads stored actors as an executor would, but without side effects. */
export class DryRun {
  readonly #services: SnapshotServices;

  constructor(code: UserCode, histories: Parameters<DeployedVersions['resume']>[0], nowMs: number) {
    const data = new UserData({ codecs: code.codecs, strictData: false, outgoing: NOWHERE, warn: ignore });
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
   * Computes the step with which an actor resumes, and describes its changes. Only machines take part, and only with
   * XState's built-in actions. Timers never fire, and nothing is sent.
   * @throws The error that would strand the actor.
   */
  load(key: ActorKey, incarnation: string, stored: StoredSnapshot): readonly string[] {
    const { code, logic, timeMs } = this.#services;
    const snapshots = new Snapshots(key, this.#services);
    const { saved, changes } = snapshots.reconcile(stored);
    if (changes.length === 0) return changes;
    const machine = code.machines.get(machineOf(key))!;
    const instance = new Instance(
      { ...WITHOUT_EFFECTS, key, incarnation, machine, logic, timeMs },
      { saved },
    );
    const { status, error } = instance.snapshot;
    if (status === 'error') throw error;
    // A migration or the step may have added a value that cannot be stored.
    snapshots.pack(instance.save());
    return changes;
  }
}

/** XState announces each actor before it computes the actor's initial snapshot. */
function disableEffects({ type, actorRef }: InspectionEvent): void {
  if (type !== '@xstate.actor') return;
  const actor = actorRef as AnyActorRef;
  if (!isMachine(logicOf(actor))) {
    actor.start = () => actor;
    return;
  }
  interceptActions(actor, (action, execute) => {
    if (action.type.startsWith('xstate.')) execute(action);
  });
}
