import { NodeRefusesError } from '../../../actors/support/errors.ts';
import type { Version } from './application-versions.ts';

const MANUAL = 'docs/protocols/operating.md#if-a-node-refuses-to-start';

function describe(version: Version): string {
  return version === null ? 'the code without a version' : `version "${version}"`;
}

/** The remedy for each reason why a node needs a version. */
const REMEDIES = {
  unsaved:
    'The log has operations of that version, and no node has sent their results. Pass that version as `previous`, or ' +
    'start the nodes with it once and close them normally. To apply those operations with the new code, although their ' +
    'results may change, use the setting `replayWithVersion`',
  running:
    'Other nodes are running that version. Start this node with it, or pass it as `previous`. To change the version ' +
    'without `previous`, stop all nodes first',
  deferred:
    'The node has deferred operations of that version. Pass that version as `previous`, or rebuild the node from the others',
};

/** A node lacks the code with which the cluster applies an application's operations. */
export class VersionMissingError extends NodeRefusesError {
  constructor(
    application: string,
    needed: Version,
    available: readonly Version[],
    reason: keyof typeof REMEDIES,
  ) {
    super(
      'SYNOD_VERSION_MISSING',
      `the node needs ${describe(needed)} of application "${application}", but has only ` +
        `${available.map(describe).join(' and ')}. ${REMEDIES[reason]}. Nothing is lost (${MANUAL})`,
    );
  }
}

const REPLAY_REMEDY =
  'Start the old code once and close it normally, or pass its unchanged files as `previous` of a new `version`. To accept the results of ' +
  `the new code, give the application a \`version\`, and use the setting \`replayWithVersion\` (${MANUAL})`;

/** A restarted node has applied operations again, and has got other results than before. */
export class ReplayDiffersError extends NodeRefusesError {
  constructor(application: string, position: number) {
    super(
      'SYNOD_REPLAY_DIFFERS',
      `application "${application}" gave other results than before the restart for the operations up to log position ` +
        `${position}, so its \`apply\` has changed, or is not deterministic. The node has saved none of them. ${REPLAY_REMEDY}`,
    );
  }
}

/** A node has other code than the one that may have acknowledged operations, and cannot check their results. */
export class CodeChangedError extends NodeRefusesError {
  constructor(application: string, position: number) {
    super(
      'SYNOD_REPLAY_DIFFERS',
      `the module of application "${application}", or a file that it imports, has changed since the operations from log ` +
        `position ${position} on were written. Their results may have been acknowledged, but no running node has them, ` +
        `so the new code could change them. If other nodes are down, start them. ${REPLAY_REMEDY}`,
    );
  }
}
