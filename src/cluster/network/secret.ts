import {
  closeSync,
  existsSync,
  fstatSync,
  linkSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { freshId } from '../../../actors/platform/real-time.ts';
import { messageOf } from '../../../actors/platform/thread-errors.ts';
import { isSynodError, SynodError } from '../../../actors/support/errors.ts';

const FILE = '.synod-secret';
/** A process that occupies the port of a stopped node receives a proof, and can test guesses against it. */
const LENGTH_MIN = 32;

const SET_VARIABLE =
  `set the environment variable SYNOD_SECRET to the same ${LENGTH_MIN} or more random characters for all nodes and ` +
  'clients, as from `openssl rand -hex 32`';

/** The secret with which processes without certificates authenticate each other cannot be read, created or trusted. */
export class NoSecretError extends SynodError {
  constructor(problem: string, remedy: string, cause?: unknown) {
    super(
      'SYNOD_NO_SECRET',
      `a cluster without certificates needs a secret, but ${problem}. ${remedy} (docs/protocols/hosts.md#on-one-host)`,
      { cause },
    );
  }
}

/** Returns a new secret with 244 random bits. */
export function freshSecret(): string {
  return (freshId() + freshId()).replaceAll('-', '');
}

/**
 * Returns the secret that the processes of this user share: the environment variable `SYNOD_SECRET`, or else the content
 * of a file in the home folder, which is created if it is missing.
 * @throws NoSecretError
 */
export function ownerSecret(): string {
  const given = process.env.SYNOD_SECRET?.trim();
  if (!given) return secretInHome();
  if (given.length >= LENGTH_MIN) return given;
  throw new NoSecretError('the given one is too short', `To continue, ${SET_VARIABLE}`);
}

function secretInHome(): string {
  let path = `~/${FILE}`;
  try {
    const home = homedir();
    if (!isAbsolute(home)) throw new Error('this user has no home folder');
    path = join(home, FILE);
    if (!existsSync(path)) createSecret(path);
    return readSecret(path);
  } catch (cause) {
    if (isSynodError(cause)) throw cause;
    const remedy = `Give this user a writable home folder, or ${SET_VARIABLE}`;
    throw new NoSecretError(`${path} cannot be read or created (${messageOf(cause)})`, remedy, cause);
  }
}

/** A link makes the complete file appear atomically. Unlike a rename, it never replaces the file of a faster process. */
function createSecret(path: string): void {
  const draft = `${path}.${freshId()}`;
  try {
    writeFileSync(draft, `${freshSecret()}\n`, { flag: 'wx', mode: 0o600, flush: true });
    linkSync(draft, path);
  } catch (error) {
    if (!existsSync(path)) throw error;
  } finally {
    if (existsSync(draft)) rmSync(draft);
  }
}

function readSecret(path: string): string {
  const remedy = `Delete the file and restart all nodes and clients, or ${SET_VARIABLE}`;
  const file = openSync(path, 'r');
  try {
    const { uid, mode } = fstatSync(file);
    // Windows has no such permissions. A file there inherits those of the user's profile.
    const user = process.geteuid?.();
    if (user !== undefined && uid !== user)
      throw new NoSecretError(`${path} belongs to another user`, remedy);
    if (user !== undefined && (mode & 0o077) !== 0)
      throw new NoSecretError(`other users have access to ${path}`, remedy);
    const secret = readFileSync(file, 'utf8').trim();
    if (secret.length < LENGTH_MIN)
      throw new NoSecretError(`${path} has fewer than ${LENGTH_MIN} characters`, remedy);
    return secret;
  } finally {
    closeSync(file);
  }
}
