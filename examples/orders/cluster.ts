// Runs server.ts in several processes that share one port. They coordinate only through PostgreSQL.
import cluster from 'node:cluster';
import { fileURLToPath } from 'node:url';
import { startDemoProvider } from './demo-provider.ts';

const { DATABASE_URL, PAYMENTS_URL, WORKERS = '2' } = process.env;
/** A worker exits if it cannot reach the database at its start, so its replacement must not follow immediately. */
const REPLACE_MS = 1000;

if (!DATABASE_URL) throw new Error('Set DATABASE_URL, because processes cannot share a data folder');

// One demo provider knows the idempotency keys of all workers.
const provider = PAYMENTS_URL === undefined ? await startDemoProvider() : { url: PAYMENTS_URL };
if ('server' in provider) provider.server.unref();

let isStopping = false;

function startWorker(): void {
  if (isStopping) return;
  const worker = cluster.fork({ PAYMENTS_URL: provider.url });
  console.error(`worker ${worker.process.pid} has started`);
  worker.once('exit', (code, signal) => {
    console.error(`worker ${worker.process.pid} has exited with ${signal ?? code}`);
    if (!isStopping) setTimeout(startWorker, REPLACE_MS);
  });
}

/** Lets each worker finish its requests. This process exits after the last worker. */
function stop(): void {
  isStopping = true;
  for (const worker of Object.values(cluster.workers ?? {})) worker?.process.kill('SIGTERM');
}

process.once('SIGINT', stop).on('SIGTERM', stop);
cluster.setupPrimary({ exec: fileURLToPath(new URL('./server.ts', import.meta.url)) });
for (let count = 0; count < Number(WORKERS); count++) startWorker();
