import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { readClusterFile } from '../../../actors/storage/folder/cluster-file.ts';
import { BadOptionError } from '../../errors.ts';
import { checkOutput } from '../../support/output-file.ts';
import { BACKUP_FILE } from './backup-file.ts';

/** The names that a data folder uses or may use later. Some file systems ignore case. */
const OWN_NAME = /^(cluster\.json(\.draft)?|in-use\.lock|in-use-by-.*|\d+(\.damaged-\d+)?)$/i;

/**
 * Checks the path of a backup before any data is read.
 * @throws BadOptionError if the path cannot name a file, belongs to any data folder, or names a file that is no backup.
 */
export function checkTarget(file: string): void {
  if (file.endsWith('/') || file.endsWith(sep) || isFolder(file))
    throw new BadOptionError('file', file, 'the path of a file, not of a folder');
  // The finished backup is renamed to this path, which would remove a device or a pipe.
  if (existsSync(file) && !statSync(file).isFile())
    throw new BadOptionError('file', file, 'the path of a regular file, not of a device or a pipe');
  const parent = dirname(file);
  if (!isFolder(parent)) throw new BadOptionError('file', file, 'a path in a folder that exists');
  // A symbolic link can lead into a data folder, or out of one to a node's files on another disk.
  const paths = [resolve(file), join(realpathSync.native(parent), basename(file))];
  if (existsSync(file)) paths.push(realpathSync.native(file));
  if (paths.some((path) => isInDataFolder(path) || isBesideDatabase(path)))
    throw new BadOptionError('file', file, "a path that is not among a data folder's own files");
  checkOutput('file', file, BACKUP_FILE);
}

function isInDataFolder(path: string): boolean {
  for (let entry = path; entry !== dirname(entry); entry = dirname(entry))
    if (OWN_NAME.test(basename(entry)) && isDataFolder(dirname(entry))) return true;
  return false;
}

function isBesideDatabase(path: string): boolean {
  const folder = dirname(path);
  const isDatabase = ['journal', 'store'].includes(basename(folder)) && existsSync(join(folder, 'data.mdb'));
  return isDatabase || existsSync(join(folder, 'journal', 'data.mdb'));
}

function isDataFolder(folder: string): boolean {
  try {
    return readClusterFile(folder) !== undefined;
  } catch {
    // The file is damaged, or belongs to another program.
    return existsSync(join(folder, 'in-use.lock'));
  }
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
