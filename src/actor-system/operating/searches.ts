import { SynodError } from '../../../actors/support/errors.ts';
import type { ActorPage } from '../../../machines/actor-system/messages/inquiries.ts';
import type { SummaryFilter } from '../../../machines/actor-system/messages/summary.ts';
import { BadOptionError } from '../../errors.ts';

const CAUSES = {
  indexing:
    'the actors are being reindexed after a deploy. Try again later, or raise timeoutMs. A stopped system must run to finish this',
  reloading: 'the actors are being reloaded after a start or a deploy. Try again later, or raise timeoutMs',
  upgrading:
    'a member runs an earlier release of Synod, or has not responded yet. Start and upgrade all members',
  mixed: 'a deploy is changing the attributes function. Try again when all processes run the same code',
};

/** A search was rejected, because its result could be incomplete. It is safe to repeat it. */
export class IndexNotReadyError extends SynodError {
  constructor(cause: keyof typeof CAUSES) {
    super('SYNOD_INDEX_NOT_READY', `the search cannot return a complete result, because ${CAUSES[cause]}`);
  }
}

class UnindexedActorsError extends SynodError {
  constructor(machine: string, id: string) {
    super(
      'SYNOD_ACTORS_UNINDEXED',
      `searches by attribute may miss actors of ${machine}, such as '${id}', whose attributes could not be computed. ` +
        'They are stranded, or the function fails or hangs: see SYNOD_BAD_ATTRIBUTES, and deploy a fix',
    );
  }
}

/** Returns whether a shard may be able to answer a search if it is asked again. */
export function isPending({ search }: ActorPage): boolean {
  return search?.kind !== 'ready' && search?.kind !== 'noFunction';
}

/** Checks that the pages of searches add up to complete results. */
export class Searches {
  readonly #warn: (warning: Error) => void;
  /** For each machine, the actor that the last warning has named. */
  readonly #warned = new Map<string, string>();

  constructor(warn: (warning: Error) => void) {
    this.#warn = warn;
  }

  /** Returns a function to call with each page of one search. It throws unless the page belongs to the result. */
  begin({ machine = '' }: SummaryFilter): (page: ActorPage) => void {
    let signature: string | undefined;
    let hasUnindexed = false;
    return ({ search = { kind: 'upgrading' } }) => {
      if (search.kind === 'noFunction' && signature === undefined)
        throw new BadOptionError(
          'attributes',
          undefined,
          '',
          `attributes: the deployed code has no attributes function for the machine '${machine}'. Export one as ` +
            `attributes.${machine} from the machines module (docs/operating-actors.md#search-by-attribute)`,
        );
      if (search.kind !== 'ready')
        throw new IndexNotReadyError(search.kind === 'noFunction' ? 'mixed' : search.kind);
      signature ??= search.signature;
      if (search.signature !== signature) throw new IndexNotReadyError('mixed');
      if (search.unindexedId === undefined || hasUnindexed) return;
      hasUnindexed = true;
      if (this.#warned.get(machine) !== search.unindexedId)
        this.#warn(new UnindexedActorsError(machine, search.unindexedId));
      this.#warned.set(machine, search.unindexedId);
    };
  }
}
