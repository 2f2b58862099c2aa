import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { overrideSnapshot } from '../../../../actors/xstate/overrides.ts';
import { GuardUnavailableError } from './errors.ts';

/**
 * The names of the guards that `provide` supplied, by machine. They are saved with each snapshot, because a
 * caller does not run `provide` and cannot otherwise distinguish a guard's placeholder from its implementation.
 */
export const providedGuards = new WeakMap<AnyStateMachine, readonly string[]>();

/** Makes `snapshot.can` throw if its result depends on one of these guards, instead of using a placeholder. */
export function rejectGuardsInCan(snapshot: AnyMachineSnapshot, names: readonly string[]): void {
  const { can, machine } = snapshot;
  const checkedCan: typeof can = (event) => {
    let evaluated: string | undefined;
    const guards = { ...machine.implementations.guards };
    // XState wraps an error that a guard throws, which would lose the error's code.
    for (const name of names)
      guards[name] = () => {
        evaluated ??= name;
        return true;
      };
    const probe = Object.create(machine, {
      implementations: { value: { ...machine.implementations, guards } },
    });
    const result = can.call({ ...snapshot, machine: probe }, event);
    if (evaluated !== undefined) throw new GuardUnavailableError(evaluated, event.type);
    return result;
  };
  overrideSnapshot(snapshot, { can: checkedCan });
}
