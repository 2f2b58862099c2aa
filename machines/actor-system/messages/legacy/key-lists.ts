/* Needed by the clients of `bbbca7f`, which list only the keys of actors, and send no inquiries. */

import { keyOf, namesOf, uniqueName } from '../addresses.ts';
import type { List, Listed } from '../client-messages.ts';
import type { ActorPage, Inquiry } from '../inquiries.ts';

const PAGE_ACTORS = 1000;

export function inquiryFor({ after }: List): Inquiry {
  return {
    kind: 'list',
    filter: {},
    from: after && { kind: 'id', ...namesOf(after) },
    countMax: PAGE_ACTORS,
  };
}

export function listedFrom({ id, after }: List, page: ActorPage): Listed {
  const actors = page.actors
    .map(keyOf)
    .filter((key) => after === undefined || uniqueName(key) !== uniqueName(after));
  return { type: 'listed', id, actors, isLast: page.next === undefined };
}
