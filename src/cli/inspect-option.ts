import type { Command } from 'commander';
import { InspectorServer } from '../tools/inspector/server.ts';
import type { Session } from '../tools/inspector/sessions/session.ts';
import { integer } from './option-values.ts';
import { writeError, writeOut } from './output/streams.ts';

const PORT_MAX = 65_535;

/** The arguments of commands that can open the inspector. */
export interface InspectArguments {
  readonly inspect?: boolean;
  readonly port?: number;
  readonly host?: string;
  readonly stately?: boolean | string;
}

/** Adds the `--inspect`, `--port` and `--host` options. */
export function withInspect(command: Command, description: string): Command {
  return command
    .option('--inspect', description)
    .option(
      '--port <number>',
      'with --inspect: port to listen on (default: a free port)',
      integer('--port', 1, PORT_MAX),
    )
    .option(
      '--host <address>',
      'with --inspect: address to listen on; anyone with access can inject faults (default: 127.0.0.1)',
    )
    .option('--stately <url>', 'with --inspect: the page that "Open in Stately" opens')
    .option('--no-stately', 'with --inspect: hide that button');
}

export function startPage(
  session: Session,
  { port, host, stately }: InspectArguments,
): Promise<InspectorServer> {
  return InspectorServer.open(session, {
    ...(port !== undefined && { port }),
    ...(host !== undefined && { host }),
    ...(stately !== undefined && { stately }),
  });
}

/** Serves the inspector until `signal` is aborted. */
export async function showPage(
  session: Session,
  options: InspectArguments,
  signal: AbortSignal,
): Promise<void> {
  await using server = await startPage(session, options);
  writeOut(`${server.url}\n`);
  writeError('synod: open this URL in a browser. Press Ctrl-C to stop\n');
  if (signal.aborted) return;
  await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
}
