import type { AnyCluster } from '../cluster/any-cluster.ts';
import type { InspectorServer } from '../tools/inspector/server.ts';
import { anyClusterSession } from '../tools/inspector/sessions/live-cluster-session.ts';
import { ClusterShell, type ClusterShellOptions } from '../tools/shell/cluster-shell.ts';
import { runShell, type ShellOptions } from '../tools/shell/shell.ts';
import type { InspectArguments } from './inspect-option.ts';
import { startPage } from './inspect-option.ts';
import { writeError } from './output/streams.ts';

/** Runs a shell that has the command `inspect`. */
export async function runInspectedShell(
  cluster: AnyCluster,
  shell: Omit<ShellOptions, 'suggestions'> & Pick<ClusterShellOptions, 'module' | 'user'>,
  inspect: InspectArguments,
): Promise<number> {
  let server: InspectorServer | undefined;
  const open = async (): Promise<string> => {
    server ??= await startPage(
      await anyClusterSession(cluster, shell.module, shell.user?.applications),
      inspect,
    );
    return server.url;
  };
  try {
    // Standard output has only the results of commands.
    if (inspect.inspect) writeError(`${await open()}\n`);
    const interpreter = await ClusterShell.open(cluster, {
      inspect: open,
      module: shell.module,
      user: shell.user,
    });
    return await runShell(interpreter, { ...shell, suggestions: interpreter.suggestions });
  } finally {
    await server?.[Symbol.asyncDispose]();
  }
}
