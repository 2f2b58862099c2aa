import { emitWarning } from '../../../actors/support/inert.ts';
import { isError } from '../../../actors/support/realms.ts';
import { NodeGroup } from '../../cluster/node-group.ts';
import { BaseActorSystem } from '../system/base-actor-system.ts';

/** An actor system of any backend and machines module. */
export type AnySystem = Pick<BaseActorSystem<never, unknown>, 'close'>;

/** Calls `cleanUp` when the system has closed, and emits its failure as a process warning. */
export function afterClose(system: AnySystem, cleanUp: () => unknown): void {
  NodeGroup.monitoringOf(BaseActorSystem.groupOf(system as BaseActorSystem<never, unknown>)).onClose(
    async () => {
      try {
        await cleanUp();
      } catch (error) {
        emitWarning(isError(error) ? error : new Error(String(error)));
      }
    },
  );
}
