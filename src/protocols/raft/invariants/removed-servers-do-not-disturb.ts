import { isVoter } from '../../../../machines/raft/configuration.ts';
import { configurationIndex, configurationOf } from '../../../../machines/raft/log.ts';
import type { ServerContext } from '../../../../machines/raft/server-context.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * Checks that a server that has not been notified of its removal starts no election, which would raise the
 * terms of the other servers (Raft thesis, section 4.2.3). The exception is a server whose own log contains
 * the configuration that removes it, and that does not know whether this configuration is committed: it may
 * be the only electable server.
 */
export function checkRemoved({ node, member, term, log }: ServerContext): void {
  const mayBeNeeded = !isVoter(configurationOf(log), member) && configurationIndex(log) > log.commitIndex;
  if (!mayBeNeeded)
    throw new Violation('removed servers do not disturb', `${node} started an election for term ${term + 1}`);
}
