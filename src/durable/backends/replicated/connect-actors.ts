import type { Message } from '../../../../actors/core/address.ts';
import { Client } from '../../../client/client.ts';
import { CallScope } from '../../../cluster/call-scope.ts';
import { REPLY, SHARD, type ToShard } from '../../messages/client-messages.ts';
import { isReadOnly, OPERATION } from '../../messages/operations.ts';
import type { ActorsApplication } from '../../programs/replicated.ts';
import { Actors } from '../../references/actors.ts';
import type { ClientOptions } from '../../system/backend.ts';

export interface ConnectOptions extends ClientOptions {
  /** The name of the application. */
  readonly application: string;
}

/**
 * Connects to the actors of an application, which run on the leader. The connection closes when the client
 * does.
 */
export function connectActors<Module>(client: Client, options: ConnectOptions): Actors<Module> {
  const { application } = options;
  const queried = { name: application } as Pick<ActorsApplication, 'name' | 'query'>;
  const calls = new CallScope();
  const link = { application, clientRole: SHARD, isRead };
  const { gateway, name } = Client.connect(client, link, () => {
    calls.close();
    actors.close();
    calls.failAll();
  });
  const actors = new Actors<Module>({
    ...options,
    gateway,
    name,
    nodes: gateway.nodes,
    calls,
    readStale: async (actor, wait) =>
      REPLY.decode(await client.query(queried, ['look', actor], { ...wait, consistency: 'stale' })),
  });
  return actors;
}

/**
 * Returns whether a shard may respond to the message without a commit. The node must then first confirm that
 * it is still the leader.
 */
function isRead(sent: Message): boolean {
  const message = sent as ToShard;
  if (message.type === 'submit')
    return message.operations.every((operation) => isReadOnly(OPERATION.decode(operation)));
  return ['poll', 'inquire', 'readEvents', 'count'].includes(message.type);
}
