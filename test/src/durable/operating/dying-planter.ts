// Plants markers and dies before it can acknowledge its last reply: `node dying-planter.js JOB`, where JOB is JSON.
import { createActorSystem } from 'synod';
import { MARKER_MACHINES, MARKER_OPTIONS, plantMarkers } from './markers.ts';

const { options, secret, plantings } = JSON.parse(process.argv[2]!);
const system = await createActorSystem({ machines: MARKER_MACHINES, ...MARKER_OPTIONS, ...options });
await plantMarkers(system as never, secret, plantings);
process.kill(process.pid, 'SIGKILL');
