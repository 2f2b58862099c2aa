import type { AnyStateMachine } from 'xstate';
import type { UserData } from '../../data/user-data.ts';
import { DeployedVersions } from '../definitions/deployed-versions.ts';
import { LogicLocator } from '../definitions/logic-locator.ts';
import { PureEvents } from '../definitions/pure-events.ts';
import { AttributeFunctions } from '../module/attributes.ts';
import { machineIn, type UserCode } from '../module/machines-module.ts';
import type { Outbox } from './outbox.ts';
import type { SnapshotServices } from './snapshots.ts';

/** A machine that the user's module exports. */
export interface MachineEntry {
  readonly machine: AnyStateMachine;
  readonly pureEvents: PureEvents;
  /** The topics of the warnings already emitted for this machine. */
  readonly warned: Set<string>;
}

interface DeployedCodeOptions extends Pick<SnapshotServices, 'code' | 'data' | 'isDurable' | 'timeMs'> {
  readonly outbox: Pick<Outbox, 'report' | 'warn'>;
}

/** The user's module on one executor: its machines, and what fits stored actors to them. */
export class DeployedCode implements SnapshotServices {
  readonly code: UserCode;
  readonly data: UserData;
  readonly logic: LogicLocator;
  readonly versions: DeployedVersions;
  readonly attributes: AttributeFunctions;
  readonly isDurable: boolean;
  readonly timeMs: () => number;
  readonly #machines = new Map<string, MachineEntry>();
  #deployedMs: number | undefined;

  constructor({ code, data, isDurable, timeMs, outbox }: DeployedCodeOptions) {
    this.code = code;
    this.data = data;
    this.isDurable = isDurable;
    this.timeMs = timeMs;
    this.logic = new LogicLocator(code.exported);
    this.versions = new DeployedVersions(code, (machine, version) =>
      outbox.report({ kind: 'earlierVersion', machine, version }),
    );
    this.attributes = new AttributeFunctions(
      code,
      (warning) => outbox.warn(warning),
      (machine, names) => outbox.report({ kind: 'attributeNames', machine, names }),
    );
  }

  /** When the first frame of the current epoch arrived. */
  get deployedMs(): number | undefined {
    return this.#deployedMs;
  }

  /** Makes the next call of {@link noteFrame} set {@link deployedMs}. */
  beginEpoch(): void {
    this.#deployedMs = undefined;
  }

  noteFrame(): void {
    this.#deployedMs ??= this.timeMs();
  }

  machineNamed(name: string): MachineEntry | undefined {
    const machine = machineIn(this.code, name);
    if (machine !== undefined && !this.#machines.has(name))
      this.#machines.set(name, {
        machine,
        pureEvents: new PureEvents(machine),
        warned: new Set(),
      });
    return this.#machines.get(name);
  }
}
