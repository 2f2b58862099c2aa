import type { AnyStateMachine } from 'xstate';
import { UnsafeEditError } from '../../logic/errors.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import type { MachineHistory, MachineSummary } from '../../messages/executor-messages.ts';
import type { DeployedVersion } from '../../messages/versions.ts';
import {
  ageOf,
  type SnapshotAge,
  type VersionHistory,
  versionsBetween,
  withDeployed,
  withEarlier,
} from '../../messages/versions.ts';
import { attributesSignatureOf } from '../module/attributes.ts';
import type { UserCode } from '../module/machines-module.ts';
import { fingerprintOf } from './declarations.ts';

type EarlierListener = (machine: string, version: string | undefined) => void;

/** Places the machines of a module among the versions that have run before. */
export class DeployedVersions {
  readonly #code: UserCode;
  readonly #onEarlier: EarlierListener | undefined;
  readonly #histories = new Map<string, VersionHistory>();

  /** @param onEarlier Called once for each version of a snapshot that precedes the history of its machine. */
  constructor(code: UserCode, onEarlier?: EarlierListener) {
    this.#code = code;
    this.#onEarlier = onEarlier;
  }

  /** Continues the stored histories with the module's machines, and describes these machines. */
  resume(histories: readonly MachineHistory[]): MachineSummary[] {
    const stored = new Map(histories.map(({ machine, history }) => [machine, history]));
    // A child's machine may be exported only by other versions of the module.
    for (const [name, history] of stored) this.#histories.set(name, history);
    const { machines, migrations } = this.#code;
    return Array.from(machines, ([name, machine]) => {
      const deployed = this.resumeOne(name, stored.get(name) ?? []);
      const attributes = attributesSignatureOf(this.#code, name);
      return {
        machine: name,
        version: deployed,
        fingerprint: `${fingerprintOf(machine)} ${migrations.has(name)}`,
        ...(attributes && { attributes }),
        ...(functionOf(machine) && { isFunction: true }),
      };
    });
  }

  /** Continues the stored history of one machine, and returns its last entry. */
  resumeOne(name: string, history: VersionHistory): DeployedVersion {
    const { machines, migrations } = this.#code;
    const deployed = { version: machines.get(name)?.version, hasMigration: migrations.has(name) };
    this.#histories.set(name, withDeployed(history, deployed));
    return deployed;
  }

  /** Returns an export name of a machine. If one of its names has a migration, all of them have. */
  nameOf({ config }: AnyStateMachine): string | undefined {
    // `provide` creates a new machine with the same config.
    for (const [name, machine] of this.#code.machines) if (machine.config === config) return name;
    return undefined;
  }

  /** Returns whether a version has run under an export name. */
  hasRun(machine: string, version: string | undefined): boolean {
    return this.#histories.get(machine)?.some((other) => other.version === version) === true;
  }

  /**
   * Checks that an older snapshot can continue without a migration, by the history of an export name.
   * @throws UnsafeEditError if a version that the snapshot has missed had a migration.
   */
  checkNeedsNoMigration(machine: string, stored: string | undefined, current: string | undefined): void {
    const missed = versionsBetween(this.#histories.get(machine) ?? [], stored, current).find(
      ({ hasMigration }) => hasMigration === true,
    );
    if (missed === undefined) return;
    throw new UnsafeEditError(
      `it has missed the migration of version ${missed.version ?? 'none'}: export \`migrations.${machine}\` again. ` +
        'If the snapshot needs no conversion, export a migration that returns it unchanged',
    );
  }

  /**
   * Compares the version of a snapshot with the version of a machine, by the history of an export name.
   * @throws NewerVersionError if a migration of a later version may have converted the snapshot.
   */
  ageOf(machine: string, stored: string | undefined, current: string | undefined): SnapshotAge {
    const history = this.#histories.get(machine) ?? [];
    const age = ageOf(history, stored, current);
    const extended = age === 'older' ? withEarlier(history, stored) : history;
    if (extended === history) return age;
    this.#histories.set(machine, extended);
    this.#onEarlier?.(machine, stored);
    return age;
  }
}
