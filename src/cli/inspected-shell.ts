import type { AnyCluster } from '../cluster/any-cluster.ts';
import { anyClusterSession } from '../tools/inspector/live-cluster-session.ts';
import type { InspectorServer } from '../tools/inspector/server.ts';
import { runClusterShell } from '../tools/shell/cluster-shell.ts';
import type { ShellOptions } from '../tools/shell/shell.ts';
import type { InspectArguments } from './inspect-option.ts';
import { startPage } from './inspect-option.ts';

/** Runs a shell that has the command `inspect`. */
export async function runInspectedShell(
  cluster: AnyCluster,
  shell: ShellOptions,
  inspect: InspectArguments,
): Promise<number> {
  let server: InspectorServer | undefined;
  const open = async (): Promise<string> => {
    server ??= await startPage(await anyClusterSession(cluster), inspect);
    return server.url;
  };
  try {
    // Standard output has only the results of commands.
    if (inspect.inspect) process.stderr.write(`${await open()}\n`);
    return await runClusterShell(cluster, { ...shell, inspect: open });
  } finally {
    await server?.[Symbol.asyncDispose]();
  }
}
