/**
 * The inspector: a web page that animates the statecharts of a running system and lets you inject faults.
 *
 * @module
 */

import type { AnyStateMachine } from 'xstate';
import { isAnyCluster } from '../../cluster/any-cluster.ts';
import { Cluster } from '../../cluster/cluster.ts';
import type { NodeGroup } from '../../cluster/node-group.ts';
import type { Actors } from '../../durable/references/actors.ts';
import { BaseActorSystem } from '../../durable/system/base-actor-system.ts';
import { BadOptionError } from '../../errors.ts';
import { actorPrompt } from '../shell/page-prompt.ts';
import { apiRoutesOf } from './api/routes.ts';
import { programViewOf } from './protocol-views.ts';
import { type InspectorOptions, InspectorServer } from './server.ts';
import { anyClusterSession, liveClusterSession } from './sessions/live-cluster-session.ts';
import { LiveSession } from './sessions/live-session.ts';

export type { ApiAction } from './api/routes.ts';
export { type ConsoleCall, type ConsoleHandlerOptions, createConsoleHandler } from './console-handler.ts';
export type { InspectorOptions, InspectorServer } from './server.ts';
export { type InspectionObserver, toStately } from './to-stately.ts';

const EXPECTED = 'the result of `startProgram`, `createCluster` or `createActorSystem`';

/** A system that {@link openInspector} can show: the result of `startProgram`, `createCluster` or `createActorSystem`. */
export type InspectedSystem =
  NodeGroup | Omit<NodeGroup, 'crashBefore' | 'crashAfter'> | { readonly cluster: Cluster };

/**
 * Starts a web server that shows the statecharts of a running system and lets you inject faults. Open the
 * `url` of the result in a browser. Closing the result stops the server and leaves the system running.
 * For an actor system, the page opens with a console for its actors, and the server also has the HTTP API that
 * `synod actors --url` uses.
 * @param system A cluster or an actor system.
 * @param options The address to listen on, by default a free port on 127.0.0.1, and who may use it.
 * @throws BadOptionError if `system` or an option is invalid.
 * @example
 * ```ts
 * await using inspector = await openInspector(system);
 * console.log(inspector.url);
 * ```
 */
export async function openInspector(
  system: InspectedSystem,
  options: InspectorOptions = {},
): Promise<InspectorServer> {
  if (!(system instanceof BaseActorSystem))
    return InspectorServer.open(await clusterSession(system), options);
  const routes = apiRoutesOf(system);
  return InspectorServer.open(await actorSession(system, BaseActorSystem.actorsOf(system)), options, routes);
}

async function actorSession(
  system: BaseActorSystem<Record<string, AnyStateMachine>, unknown>,
  actors: Actors,
): Promise<LiveSession> {
  const cluster = BaseActorSystem.groupOf(system);
  const prompt = actorPrompt(system);
  if (cluster instanceof Cluster) return liveClusterSession(cluster, prompt, actors);
  const introduction = { title: 'Actors', subtitle: 'live', view: programViewOf('Actors', []) };
  return new LiveSession({ introduction, cluster, prompt, actors });
}

async function clusterSession(system: InspectedSystem): Promise<LiveSession> {
  if (isAnyCluster(system)) return anyClusterSession(system);
  throw new BadOptionError('system', system, EXPECTED);
}
