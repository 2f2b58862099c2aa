import { SynodError } from '../support/errors.ts';

/** The version of the messages between processes. Processes connect only if they have the same one. */
export const WIRE_VERSION: number = 8;

/** The last wire version whose refusals do not state it. */
export const UNSTATED_VERSION: number = 2;

/** A node or a client was refused, because it has another wire version. Its own log may quote this message. */
export class OtherReleaseError extends SynodError {
  /** @param peer Its name and address. */
  constructor(peer: string, version: number) {
    const release =
      version <= UNSTATED_VERSION
        ? 'Synod 0.5.0 or earlier'
        : `a release of Synod with wire version ${version}`;
    super(
      'SYNOD_OLD_RELEASE',
      `${peer} runs ${release}, which cannot run beside a release with wire version ${WIRE_VERSION}. ` +
        'Stop all nodes and clients of the earlier release, and upgrade them (docs/upgrading.md)',
    );
  }
}
