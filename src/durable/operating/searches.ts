import type { Clock } from '../../../actors/core/world.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { BadOptionError } from '../../errors.ts';
import type { ActorPage } from '../messages/inquiries.ts';
import { mayHaveName, withNames } from '../messages/terms.ts';
import type { ActorFilter } from './types.ts';

const WARNINGS_KEPT_MAX = 100;
const DEPLOY_POLL_MS = 250;

const CAUSES = {
  indexing:
    'the actors are being reindexed after a deploy. Try again later, or raise timeoutMs. A stopped system must run to finish this',
  reloading: 'the actors are being reloaded after a start or a deploy. Try again later, or raise timeoutMs',
  mixed:
    'a deploy is changing the attributes function, or the version or migration of its machine. Try again when all processes run the same code, or raise timeoutMs',
};

/** A search was rejected, because its result could be incomplete. It is safe to repeat it. */
export class IndexNotReadyError extends SynodError {
  constructor(cause: keyof typeof CAUSES | { readonly unindexed: string }) {
    const reason =
      typeof cause === 'string'
        ? CAUSES[cause]
        : `the attributes of some actors, such as '${cause.unindexed}', could not be computed. They are stranded, or the attributes function fails, hangs or returns too many values (see the warning SYNOD_BAD_ATTRIBUTES). Deploy a fix, or delete these actors`;
    super('SYNOD_INDEX_NOT_READY', `the search cannot return a complete result, because ${reason}`);
  }
}

/** Not an error, because a function may return a name for only some actors. */
class UnknownAttributeError extends SynodError {
  constructor(machine: string, name: string, known: readonly string[]) {
    super(
      'SYNOD_UNKNOWN_ATTRIBUTE',
      `a search found nothing, because the deployed attributes.${machine} has never returned '${name}', only ` +
        `'${known.toSorted().join("', '")}'. Correct the name, or finish the deploy that adds it`,
    );
  }
}

/** Returns whether a shard may be able to answer a search if it is asked again. */
export function isPending({ search }: ActorPage): boolean {
  return search?.kind !== 'ready' && search?.kind !== 'noFunction';
}

/** Returns whether a page comes from another `attributes` function than an earlier one, or only one has a function. */
export function hasOtherCode({ search: earlier }: ActorPage, page: ActorPage): boolean {
  const signatureOf = (search: ActorPage['search']): string | undefined =>
    search?.kind === 'ready' ? search.signature : undefined;
  return !isPending(page) && signatureOf(page.search) !== signatureOf(earlier);
}

/**
 * Returns the first page of each shard, once all shards run the same `attributes` function.
 * @param clock Undefined if the shards are not running, so that waiting cannot help.
 * @throws IndexNotReadyError if a shard is not ready or has an unindexed actor, or the shards still differ after `timeoutMs`.
 */
export async function firstPagesOf(
  ask: () => Promise<ActorPage[]>,
  clock: Clock | undefined,
  timeoutMs: number,
): Promise<ActorPage[]> {
  const untilMs = (clock?.now() ?? 0) + timeoutMs;
  for (;;) {
    const pages = await ask();
    for (const page of pages) assertNotPending(page);
    if (!pages.some((page) => hasOtherCode(pages[0]!, page))) return pages.map(checkIndexed);
    if (clock === undefined || clock.now() >= untilMs) throw new IndexNotReadyError('mixed');
    await new Promise<void>((resolve) =>
      clock.after(Math.min(DEPLOY_POLL_MS, untilMs - clock.now()), resolve),
    );
  }
}

function checkIndexed(page: ActorPage): ActorPage {
  const unindexed = page.search?.kind === 'ready' ? page.search.unindexedId : undefined;
  if (unindexed !== undefined) throw new IndexNotReadyError({ unindexed });
  return page;
}

function assertNotPending({ search }: ActorPage): void {
  if (search === undefined) return;
  if (search.kind !== 'ready' && search.kind !== 'noFunction') throw new IndexNotReadyError(search.kind);
}

/** Checks that the pages of one search add up to a complete result, and warns of an attribute that no actor has had. */
export class SearchCheck {
  readonly #machine: string;
  readonly #attributes: readonly string[];
  readonly #warn: (warning: SynodError) => void;
  /** The attributes that the deployed function has returned for any actor. */
  #known: readonly string[] = [];

  constructor({ machine = '', attributes = {} }: ActorFilter, warn: (warning: SynodError) => void) {
    this.#machine = machine;
    this.#attributes = Object.keys(attributes);
    this.#warn = warn;
  }

  /** @throws IndexNotReadyError or BadOptionError if the page does not belong to the result. */
  add(page: ActorPage): void {
    assertNotPending(page);
    const { search } = page;
    const machine = this.#machine;
    if (search?.kind !== 'ready') {
      const message =
        `attributes: the deployed code has no attributes function for the machine '${machine}'. Export one as ` +
        `attributes.${machine} from the machines module (docs/actors/operating.md#search-by-attribute)`;
      throw new BadOptionError('attributes', undefined, '', message);
    }
    this.#known = withNames(this.#known, search.names ?? []);
  }

  /** Called after the last page of the last shard. */
  finish(): void {
    const unknown = this.#attributes.find((name) => !mayHaveName(this.#known, name));
    if (unknown !== undefined && this.#known.length > 0)
      this.#warn(new UnknownAttributeError(this.#machine, unknown, this.#known));
  }
}

/** Returns a function that passes on each distinct warning once, because an application may search all the time. */
export function withoutRepeats(warn: (warning: Error) => void): (warning: Error) => void {
  const messages = new Set<string>();
  return (warning) => {
    if (messages.has(warning.message)) return;
    if (messages.size === WARNINGS_KEPT_MAX) messages.clear();
    messages.add(warning.message);
    warn(warning);
  };
}
