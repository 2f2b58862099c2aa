import { SynodError } from '../../../actors/support/errors.ts';

const COPY =
  "Copy the master's project, with its node_modules, to the same path on that host (docs/protocols/testbed.md)";

/** The command that runs programs on a host has not started a shell there. */
export class LoginFailedError extends SynodError {
  constructor(host: string, reason: string, command: string) {
    super(
      'SYNOD_LOGIN_FAILED',
      `cannot log in to ${host}: ${reason}. Make \`${command} true\` work without a prompt, or pass another command with --via`,
    );
  }
}

/** A host or its gateway has closed the connection before the watchdog started. Another attempt may succeed. */
export class LoginDroppedError extends SynodError {
  constructor(host: string, reason: string, command: string) {
    super(
      'SYNOD_LOGIN_FAILED',
      `cannot log in to ${host}, because the connection keeps being dropped: ${reason}. Check that \`${command} true\` works, ` +
        'and that the host and its gateway allow enough connections (MaxStartups in sshd_config)',
    );
  }
}

/** A host has no address at which the master and the other hosts could reach its nodes. */
export class UnknownHostError extends SynodError {
  constructor(host: string, reason: string) {
    super(
      'SYNOD_UNKNOWN_HOST',
      `the name ${host} has no usable address (${reason}). Use an IP address, or a name that the master and all hosts can resolve. An alias of SSH is not enough`,
    );
  }
}

/** The watchdog cannot start on a host. */
export class NotInstalledError extends SynodError {
  constructor(host: string, reason: string) {
    super(
      'SYNOD_NOT_INSTALLED',
      `Synod does not start on ${host}: ${reason}. Install Node.js there. ${COPY}`,
    );
  }
}

/** A host has other code than the master. */
export class HostDiffersError extends SynodError {
  constructor(difference: string) {
    super('SYNOD_HOST_DIFFERS', `${difference}. ${COPY}`);
  }
}

/** The master no longer controls the nodes of a host. */
export class HostLostError extends SynodError {
  constructor(host: string, reason: string) {
    super(
      'SYNOD_HOST_LOST',
      `the watchdog on ${host} ${reason}. Its nodes stay down for the rest of this run. Check that host and its network, and run again`,
    );
  }
}
