import { types } from 'node:util';
import { isError } from './realms.ts';
import { describeValue, nearestName } from './wording.ts';

/**
 * The base class of all errors that Synod reports to users. `code` is stable across releases; the message
 * describes the problem and its remedy.
 */
export class SynodError extends Error {
  /** Identifies the kind of error, such as `SYNOD_TIMEOUT`. Unlike the message, it is stable across releases. */
  readonly code: string;

  constructor(code: `SYNOD_${string}`, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = new.target.name;
    this.code = code;
  }
}

/**
 * Returns whether `error` is a {@link SynodError}. Unlike `instanceof`, this also recognizes errors from
 * another copy of this module.
 */
export function isSynodError(error: unknown): error is SynodError {
  return (
    isError(error) && 'code' in error && typeof error.code === 'string' && error.code.startsWith('SYNOD_')
  );
}

/** The argument of `onWarning`. */
export interface Warning extends Error {
  /** One of Synod's error codes, such as `SYNOD_LEASE_LOST`, or the code of a system error. */
  readonly code: string;
}

/** Gives a code to a warning that has none, such as an error of a dependency. */
export function asWarning(error: Error): Warning {
  const hasCode = typeof (error as Partial<Warning> | undefined)?.code === 'string';
  if (hasCode) return error as Warning;
  const message = [error?.message, error].find((text) => typeof text === 'string');
  return new SynodError('SYNOD_WARNING', message ?? 'the cause has no message', { cause: error });
}

/**
 * A message fragment that says which copies a node's files may be restored from. An older copy of a single
 * node would lack the promises that the node has made since.
 */
export const FROM_A_COPY =
  'from a copy made after the node last ran, or restore the whole data folder (all nodes and cluster.json) from a single copy';

/** An option or argument is invalid. The operation was not started. */
export class BadOptionError extends SynodError {
  constructor(
    option: string,
    value: unknown,
    expected: string,
    message = `${option}: expected ${expected}; received ${describeOption(value)}`,
  ) {
    super('SYNOD_BAD_OPTION', message);
  }
}

function describeOption(value: unknown): string {
  return types.isPromise(value) ? 'a promise. Is an `await` missing?' : describeValue(value);
}

/** An option is unknown: it is misspelled, or belongs to another protocol. The operation was not started. */
export class UnknownOptionError extends BadOptionError {
  /** @param known The valid option names at the same nesting level. */
  constructor(option: string, value: unknown, known: readonly string[]) {
    const nearest = nearestName(option.slice(option.lastIndexOf('.') + 1), known);
    const remedy =
      nearest === undefined ? `valid options are ${known.join(', ')}` : `did you mean ${nearest}?`;
    super(option, value, '', `${option}: unknown option; ${remedy}`);
  }
}

/** The client or cluster is closed. */
export class ClosedError extends SynodError {
  constructor(what: string) {
    super('SYNOD_CLOSED', `${what}: the client or its cluster is closed; open a new one`);
  }
}

/** The named node is not part of the cluster. The operation had no effect. */
export class NoSuchNodeError extends SynodError {
  constructor(
    node: unknown,
    nodes: readonly string[],
    message = `unknown node ${describeValue(node)}; the nodes are ${nodes.join(', ')}`,
  ) {
    super('SYNOD_NO_SUCH_NODE', message);
  }
}

/** The remedy for a damaged journal or store. */
export const REPAIR =
  `Restore the folder ${FROM_A_COPY}. Alternatively, if the protocol can recover a node that has lost its data, start the ` +
  'node while a majority of nodes have intact data: the damaged files are then set aside';

/** A frame exceeds `frameBytesMax` or cannot be decoded. The whole frame is dropped. */
export class BadFrameError extends SynodError {
  constructor(what: string, options?: ErrorOptions) {
    super('SYNOD_BAD_FRAME', `${what}; the frame was dropped`, options);
  }
}

/** A record on disk fails its checksum or cannot be decoded. The record is never returned to a reader. */
export class CorruptRecordError extends SynodError {
  constructor(journal: string, key: string) {
    super(
      'SYNOD_CORRUPT_RECORD',
      `record ${key} in ${journal} fails its checksum and was not used. ${REPAIR}`,
    );
  }
}

/** A node's journal or store cannot be opened, because the file is corrupt or has another format. */
export class CorruptJournalError extends SynodError {
  constructor(folder: string, cause: unknown) {
    super(
      'SYNOD_CORRUPT_JOURNAL',
      `the journal in ${folder} cannot be read (${isError(cause) ? cause.message : String(cause)}). ` +
        REPAIR,
      { cause },
    );
  }
}

/** Warning: a node's journal or store was corrupt and has been renamed. The node starts with an empty one. */
export class SetAsideError extends SynodError {
  constructor(path: string, aside: string, cause: Error) {
    super(
      'SYNOD_SET_ASIDE',
      `${path} is damaged or is an older copy, and was set aside as ${aside}; the node starts without this data and must ` +
        `recover it from the other nodes. Delete the set-aside files after you have inspected them. (${cause.message})`,
      { cause },
    );
  }
}

/**
 * Warning: the journal or store of a node that has run before is missing. The node starts with an empty one.
 */
export class FilesMissingError extends SynodError {
  constructor(path: string) {
    super(
      'SYNOD_FILES_MISSING',
      `${path} is missing, although the node has run before; the node starts without this data and must recover it from the other nodes`,
    );
  }
}

/** A key or record exceeds the journal's size limit. */
export class RecordTooLargeError extends SynodError {
  constructor(what: 'key' | 'record', bytes: number, bytesMax: number) {
    super(
      'SYNOD_RECORD_TOO_LARGE',
      `a ${what} of ${bytes} bytes exceeds the journal's limit (${bytesMax} bytes); its transaction was not written. ` +
        'Split the data, or reject it before it enters the cluster',
    );
  }
}

/**
 * The disk is full, or the journal has reached `journalBytesMax`. The node stops; acknowledged writes are
 * safe.
 */
export class DiskFullError extends SynodError {
  constructor(path: string, cause: unknown) {
    super(
      'SYNOD_DISK_FULL',
      `no space for ${path} (${isError(cause) ? cause.message : String(cause)}). ` +
        'Free space or raise journalBytesMax, then restart the node; every acknowledged write is kept',
      { cause },
    );
  }
}

/**
 * A role threw an exception, which indicates a broken invariant. The node stops immediately and sends no
 * output of that turn.
 */
export class RoleFailedError extends SynodError {
  constructor(address: string, state: string, cause: unknown) {
    super(
      'SYNOD_ROLE_FAILED',
      `${address} failed in state ${state}: ${isError(cause) ? (cause.stack ?? cause.message) : String(cause)}`,
      { cause },
    );
  }
}

/** Thrown by a role to stop its node for a reason that an operator must resolve. Not wrapped in a {@link RoleFailedError}. */
export class NodeRefusesError extends SynodError {}

/** A role uses a feature of XState that a node cannot run. */
export class RoleUnsupportedError extends SynodError {
  /** @param problem The reason and the remedy. */
  constructor(role: string, problem: string) {
    super('SYNOD_ROLE_UNSUPPORTED', `role "${role}": ${problem}`);
  }
}

/** A copy of XState lacks something that Synod depends on. */
export class XStateUnsupportedError extends SynodError {
  constructor(source: string, problem: string, range: string) {
    super(
      'SYNOD_XSTATE_UNSUPPORTED',
      `Synod cannot run ${source}: ${problem}. Synod supports xstate ${range}. Run \`npm install "xstate@${range}"\`, ` +
        'and check with `npm ls xstate` that your machines and Synod use that version',
    );
  }
}

/** A module that the nodes or a test need cannot be imported. */
export class ModuleFailedError extends SynodError {
  /** @param diagnosis The problem and its remedy, if they are known. */
  constructor(module: string, cause: unknown, diagnosis?: string) {
    const general =
      `${isError(cause) ? cause.message : String(cause)}. Every node imports it on its own thread: check that ` +
      'its top-level code can run on each thread';
    super('SYNOD_MODULE_FAILED', `${module} cannot be loaded: ${diagnosis ?? general}`, { cause });
  }
}

/** A module cannot be loaded because a bundler has included this package. */
export class BundledPackageError extends ModuleFailedError {
  constructor(module: string, cause?: unknown) {
    super(
      module,
      cause,
      "a bundler has included Synod's code, but Synod's threads need its own files. Keep the package `synod` " +
        'external: use `withSynod` from synod/next, the plugin from synod/vite, or `--external:synod` for esbuild, and ' +
        'list it under `dependencies` in package.json (docs/actors/toolchains.md#frameworks)',
    );
  }
}

// A CommonJS bundle has no `import.meta`. This module loads before those that would fail less clearly.
try {
  new URL(import.meta.url);
} catch (cause) {
  throw new BundledPackageError('synod', cause);
}

/** A node's thread exited or hung while loading its program. */
export class StartFailedError extends SynodError {
  constructor(node: string, cause: unknown) {
    super(
      'SYNOD_START_FAILED',
      `node ${node} did not start: ${isError(cause) ? cause.message : String(cause)}. Its thread was loading the ` +
        'program: check that loading does not throw, exit the thread or hang',
      { cause },
    );
  }
}

/** Code on a node's thread tried to start a cluster. The cluster was not started. */
export class NestedHostError extends SynodError {
  constructor() {
    super(
      'SYNOD_NESTED_CLUSTER',
      "cannot start a cluster on a node's thread. Every node imports the module of each application, so a module that starts " +
        'a cluster on import would start another one on every node. Move the application to its own module, ' +
        "or start the cluster only `if (isMainThread)` (from 'node:worker_threads')",
    );
  }
}

/** A node stopped unexpectedly: its thread exited, ran out of memory or failed. */
export class NodeDiedError extends SynodError {
  constructor(node: string, cause: unknown) {
    const why = isError(cause) ? cause.message : String(cause);
    const remedy = isOutOfMemory(cause)
      ? 'Raise memoryMbMax'
      : 'Restart the node, unless the cluster restarts it automatically';
    super('SYNOD_NODE_DIED', `node ${node} stopped unexpectedly: ${why}. ${remedy}`, { cause });
  }
}

/** One side rejected a connection between two processes. The connection is retried. */
export class PeerRefusedError extends SynodError {
  constructor(peer: string, address: string, reason: string) {
    super('SYNOD_PEER_REFUSED', `the connection between ${peer} and ${address} was rejected: ${reason}`);
  }
}

/** The caller tried to stop, start or disconnect a node that runs in another process. */
export class NotHereError extends SynodError {
  constructor(node: string, what: string) {
    super('SYNOD_NOT_HERE', `node ${node} runs in another process: ${what} there`);
  }
}

/**
 * A node in another process is unreachable: the node has stopped, or the network is down. Synod keeps retrying.
 *
 * Connecting to a cluster rejects with this error if no node responds in time. For a node that is lost later, the error
 * goes to `onNodeEnded` instead of `onWarning`.
 */
export class NotReachedError extends SynodError {
  constructor(what: string, remedy = 'the connection will be retried', cause?: Error) {
    const reason = cause === undefined ? '' : ` (${cause.message})`;
    super('SYNOD_NOT_REACHED', `${what} is unreachable${reason}: ${remedy}`, { cause });
  }
}

/** A node cannot listen on its address. */
export class AddressError extends SynodError {
  constructor(
    address: string,
    cause: Error,
    remedy = 'Free the port or choose another one, and check that the host name refers to this machine',
  ) {
    super('SYNOD_ADDRESS', `cannot listen at ${address}: ${cause.message}. ${remedy}`, { cause });
  }
}

/**
 * A user-supplied callback threw. The exception is ignored, and the code that invoked the callback continues.
 */
export class CallbackFailedError extends SynodError {
  /** The stack of the original exception. Node.js prints `detail` below the message of a warning. */
  readonly detail: string | undefined;

  constructor(name: string, cause: unknown) {
    super(
      'SYNOD_CALLBACK_FAILED',
      `the ${name} callback threw an exception, which was ignored: ${isError(cause) ? cause.message : String(cause)}. ` +
        'Catch errors inside the callback',
      { cause },
    );
    this.detail = isError(cause) ? cause.stack : undefined;
  }
}

/** Returns whether `cause` reports that a worker thread ran out of heap memory. */
export function isOutOfMemory(cause: unknown): boolean {
  return isError(cause) && 'code' in cause && cause.code === 'ERR_WORKER_OUT_OF_MEMORY';
}

/** Returns whether the permission model of Node.js has caused an error. */
export function isAccessDenied(cause: unknown): cause is Error {
  return isError(cause) && 'code' in cause && cause.code === 'ERR_ACCESS_DENIED';
}

/** A warning: messages queue up on the link between two nodes, so the receiver falls behind. */
export class CongestedLinkError extends SynodError {
  constructor(node: string, peer: string, roundTripMs: number) {
    super(
      'SYNOD_CANNOT_CATCH_UP',
      `a round trip between the nodes ${node} and ${peer} takes ${Math.round(roundTripMs / 1000)} s, because their link ` +
        'carries less than the cluster sends. The node behind it cannot catch up until the link is faster or clients write less',
    );
  }
}
