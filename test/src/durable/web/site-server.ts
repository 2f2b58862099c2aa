/* One replica of the site in site.slow.test.ts. It serves a handler with `multiplex` at /actors, and one without at /plain. */

import { createActorSystem } from 'synod';
import { getRequestListener } from '../../../../fixtures/servers/index.ts';
import { moduleBeside } from '../../../files.ts';
import { listening } from './listening.ts';
import { type Machines, serve } from './served.ts';

const system = await createActorSystem<Machines>({
  machines: moduleBeside('./machines', import.meta.url),
  postgres: process.argv[2]!,
  threads: 1,
  emitted: { eventsMax: 100 },
  onWarning() {},
});
const multiplexing = serve(system, { basePath: '/actors', multiplex: true });
const plain = serve(system, { basePath: '/plain' });
const { url } = await listening(
  getRequestListener((request) => (request.url.includes('/plain/') ? plain : multiplexing)(request)),
);
console.log(url);
