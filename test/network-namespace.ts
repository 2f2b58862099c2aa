import { spawnSync } from 'node:child_process';
import { needs } from './requirements.ts';

/**
 * Returns the program and arguments that run a command in a new network namespace, where only loopback exists.
 * Third-party tools run there, so that they cannot reach another host. The command keeps the process id of
 * the child, and has every port to itself. Its clients must therefore run in the namespace too.
 *
 * @example
 * spawnSync(...withOnlyLoopback('bun', 'server.ts'), { cwd: project });
 */
export function withOnlyLoopback(...command: readonly string[]): [program: string, args: string[]] {
  return ['unshare', ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...command]];
}

/** Skips the current test or suite if this process cannot create a network namespace. */
export function needsNetworkNamespace(context: Mocha.Context): void {
  needs(context, 'network namespaces and `ip`', spawnSync(...withOnlyLoopback('true')).status === 0);
}
