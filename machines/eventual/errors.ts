import { SynodError } from '../../actors/support/errors.ts';

/** A client's write or read is invalid. */
export class BadOperationError extends SynodError {
  constructor(
    what: string,
    code: 'SYNOD_BAD_OPERATION' | 'SYNOD_KEY_TOO_LARGE' | 'SYNOD_VALUE_TOO_LARGE' = 'SYNOD_BAD_OPERATION',
    options?: ErrorOptions,
  ) {
    super(code, `${what}; the request had no effect`, options);
  }
}

/** A server rejects a write of a session that is ahead of it, because the write could leave another tombstone for good. */
export class TooManyTombstonesError extends SynodError {
  constructor(server: number, tombstonesMax: number) {
    super(
      'SYNOD_DEPENDENCY',
      `the write had no effect: server ${server} lacks writes that this session has read or made, and keeps more than ` +
        `${tombstonesMax} tombstones (tombstonesMax) for missing writes. Try again later. If the writes are lost, create a new client`,
    );
  }
}

/** A server rejects a write of a session that has seen writes of a server that this one does not know yet. */
export class UnmetServerError extends SynodError {
  constructor(server: number, unknown: number) {
    super(
      'SYNOD_DEPENDENCY',
      `the write had no effect: this session has seen writes of server ${unknown}, which server ${server} does not know yet. ` +
        'Try again when the servers are connected, or move the client to another server',
    );
  }
}

/** Reported as a warning when a clock refers to a server that is not a known member. */
export class UnknownMemberError extends SynodError {
  constructor(server: number, what: string) {
    super(
      'SYNOD_UNKNOWN_MEMBER',
      `${what} refers to server ${server}, which is not a member; the message was ignored. ` +
        'Send the member list to all servers before any of them accepts writes',
    );
  }
}

/**
 * Reported as a warning when a message from another server is invalid. The message is ignored and will be
 * resent.
 */
export class BadGossipError extends SynodError {
  constructor(what: string, options?: ErrorOptions) {
    super('SYNOD_BAD_GOSSIP', `${what}; the message was ignored and will be resent`, options);
  }
}

/** The name of a node is not a valid server id. */
export class BadServerIdError extends SynodError {
  constructor(node: string) {
    super(
      'SYNOD_BAD_OPTION',
      `node name "${node}" is not a valid server id; use an integer from 0 to 2^32 - 1`,
    );
  }
}
