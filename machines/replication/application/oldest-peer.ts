import { SynodError } from '../../../actors/support/errors.ts';

/** The oldest release that may run beside a program. */
export interface OldestPeer {
  readonly release: string;
  /** The `journalVersion` that this release reports. */
  readonly level: number;
  /** The format of the data from which on no older release can run the program. */
  readonly format: number;
}

/** A member of the cluster is up, and runs a release that is too old. */
export class OldNodeError extends SynodError {
  constructor(node: string, { release }: OldestPeer) {
    super(
      'SYNOD_OLD_RELEASE',
      `node ${node} runs a release of Synod before ${release}, which cannot share actors with this one. ` +
        `Stop node ${node}, and upgrade Synod there before you start it again (docs/upgrading.md)`,
    );
  }
}
