import type { Host } from '../../../actors/core/host.ts';
import type { Gateway } from '../../client/gateway.ts';
import type { BackupDescription } from '../../cluster/backup/backup-file.ts';
import type { CallScope } from '../../cluster/call-scope.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Actors } from '../actors.ts';
import type { WaitOptions } from '../types.ts';

export type BackUpOptions = WaitOptions;
export type ActorBackup = BackupDescription;

export interface Backups {
  backUp(file: string, options?: BackUpOptions): Promise<ActorBackup>;
}

export function backUpThreads(
  _system: {
    readonly host: Host;
    readonly gateway: Gateway;
    readonly calls: CallScope;
    readonly actors: Actors;
  },
  _file: string,
  _options?: BackUpOptions,
): Promise<ActorBackup> {
  throw new Error('not implemented');
}

export function backUpReplicated(
  { cluster }: { readonly cluster: Cluster; readonly actors: Actors },
  file: string,
  _options?: BackUpOptions,
): Promise<ActorBackup> {
  return cluster.backUp(file);
}
