import type { AnyStateMachine } from 'xstate';
import type { NodeGroup } from '../../cluster/node-group.ts';
import type { Actors } from '../references/actors.ts';
import type { Backend } from './backend.ts';
import { type ActorSystemStatus, BaseActorSystem, type SystemOptions } from './base-actor-system.ts';

/**
 * Runs XState machines as actors on worker threads. Each actor is identified by the name of its machine and
 * an id. Create a system with `createActorSystem`, and close it with `await using` or {@link close}. The methods for
 * inspection and faults treat each thread as a node.
 */
export class ActorSystem<Module = Record<string, AnyStateMachine>, Status = ActorSystemStatus>
  extends BaseActorSystem<Module, Status>
  implements Omit<NodeGroup, 'crashBefore' | 'crashAfter'>
{
  /** Not for direct use. */
  static open<Module, Status>(
    backend: Backend<Status>,
    options: SystemOptions,
  ): Promise<ActorSystem<Module, Status>> {
    return BaseActorSystem.openOn(
      backend,
      options,
      (actors: Actors<Module>) => new ActorSystem(backend, actors),
    );
  }

  get #group(): NodeGroup {
    return BaseActorSystem.groupOf<Module>(this);
  }

  get nodes(): NodeGroup['nodes'] {
    return this.#group.nodes;
  }

  get id(): NodeGroup['id'] {
    return this.#group.id;
  }

  /** Restarts every thread that is down. `createActorSystem` has started them already. */
  async startThreads(): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.restart(node)));
  }

  crash(...args: Parameters<NodeGroup['crash']>): ReturnType<NodeGroup['crash']> {
    return this.#group.crash(...args);
  }

  fail(...args: Parameters<NodeGroup['fail']>): ReturnType<NodeGroup['fail']> {
    return this.#group.fail(...args);
  }

  restart(...args: Parameters<NodeGroup['restart']>): ReturnType<NodeGroup['restart']> {
    return this.#group.restart(...args);
  }

  disconnect(...args: Parameters<NodeGroup['disconnect']>): ReturnType<NodeGroup['disconnect']> {
    return this.#group.disconnect(...args);
  }

  connect(...args: Parameters<NodeGroup['connect']>): ReturnType<NodeGroup['connect']> {
    return this.#group.connect(...args);
  }

  degrade(...args: Parameters<NodeGroup['degrade']>): ReturnType<NodeGroup['degrade']> {
    return this.#group.degrade(...args);
  }

  isUp(...args: Parameters<NodeGroup['isUp']>): ReturnType<NodeGroup['isUp']> {
    return this.#group.isUp(...args);
  }

  whenUp(...args: Parameters<NodeGroup['whenUp']>): ReturnType<NodeGroup['whenUp']> {
    return this.#group.whenUp(...args);
  }

  whyDown(...args: Parameters<NodeGroup['whyDown']>): ReturnType<NodeGroup['whyDown']> {
    return this.#group.whyDown(...args);
  }

  finalErrorOf(...args: Parameters<NodeGroup['finalErrorOf']>): ReturnType<NodeGroup['finalErrorOf']> {
    return this.#group.finalErrorOf(...args);
  }

  onNodeAdded(...args: Parameters<NodeGroup['onNodeAdded']>): ReturnType<NodeGroup['onNodeAdded']> {
    return this.#group.onNodeAdded(...args);
  }

  tally(...args: Parameters<NodeGroup['tally']>): ReturnType<NodeGroup['tally']> {
    return this.#group.tally(...args);
  }

  inspect(...args: Parameters<NodeGroup['inspect']>): ReturnType<NodeGroup['inspect']> {
    return this.#group.inspect(...args);
  }

  trace(...args: Parameters<NodeGroup['trace']>): ReturnType<NodeGroup['trace']> {
    return this.#group.trace(...args);
  }

  charts(...args: Parameters<NodeGroup['charts']>): ReturnType<NodeGroup['charts']> {
    return this.#group.charts(...args);
  }

  actors(...args: Parameters<NodeGroup['actors']>): ReturnType<NodeGroup['actors']> {
    return this.#group.actors(...args);
  }
}
