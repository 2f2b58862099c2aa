// A process that runs its share of the actors until its parent disconnects. It answers each message with its memory.

import { once } from 'node:events';
import { createActorSystem } from '../../../../durable/create-actor-system.ts';
import { SYSTEM_SETTINGS } from '../runtime.ts';

// Ctrl-C reaches the whole process group, and the parent then ends its replicas in order.
process.on('SIGINT', () => {});
const disconnected = once(process, 'disconnect');
const [options] = await once(process, 'message');
await using _system = await createActorSystem({ ...SYSTEM_SETTINGS, ...options, onWarning() {} });
const report = (): unknown => process.connected && process.send!(process.memoryUsage.rss());
process.on('message', report);
report();
await disconnected;
