import type { AnyStateMachine, EventObject } from 'xstate';
import type { Alarm } from '../../../../actors/core/world.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import type { Outgoing } from '../../logic/remote-actor.ts';
import type { ActorKey, ChildPath } from '../../messages/addresses.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { Report } from '../../messages/executor-messages.ts';
import type { ResolvedSettings } from '../../settings.ts';
import type { CallerLink } from '../caller/caller-link.ts';
import type { PureEvents } from '../definitions/pure-events.ts';
import type { Interception } from '../instance/interception.ts';
import type { Successors } from '../instance/successors.ts';
import type { AttributeFunctions } from '../module/attributes.ts';
import type { MonitorHost } from '../monitoring/activation-monitor.ts';
import type { HeldEmits } from './held-emits.ts';
import type { SnapshotServices } from './snapshots.ts';

/** A machine that the user's module exports. */
export interface MachineEntry {
  readonly machine: AnyStateMachine;
  readonly pureEvents: PureEvents;
  /** The topics of the warnings already emitted for this machine. */
  readonly warned: Set<string>;
  /** The machines of its children that `checkSpawnedCopy` has seen. */
  readonly checkedChildren: WeakSet<AnyStateMachine>;
}

/** The services that an executor provides to its activations. */
export interface ActivationHost extends Outgoing, MonitorHost, SnapshotServices {
  readonly settings: ResolvedSettings;
  readonly interception: Interception | undefined;
  readonly caller: CallerLink | undefined;
  readonly successors: Successors;
  readonly heldEmits: HeldEmits;
  readonly attributes: AttributeFunctions;
  readonly alarm: Alarm;
  /** Returns whether an activation must start no further attempt without a permit. */
  holdsAttempts(activation: number): boolean;
  machineNamed(name: string): MachineEntry | undefined;
  /** Runs code that strands the actor, instead of failing it, if the code hangs or crashes the thread. */
  adapt<Result>(activation: number, run: () => Result): Result;
  /** Calls `Activation.save` after a delay, and after the tasks that have arrived by then. */
  saveLater(activation: { readonly number: number; readonly isOver: boolean }, delayMs: number): void;
  report(report: Report): void;
  /** See `StartReporter`. */
  reportNow(report: Report): void;
  /** Reports an event that the current macrostep has dropped. Has no effect between macrosteps. */
  dropped(key: ActorKey, path: ChildPath, event: EventObject, reason: DeadLetterReason): void;
  warn(warning: SynodError): void;
}
