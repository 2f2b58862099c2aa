import { isWellFormedString } from '../../../actors/encoding/plain-data.ts';
import { type Rule, required } from '../../../actors/support/options.ts';

/** Ids are limited in length because they are part of journal keys. */
const ID_BYTES_MAX = 512;

export const ACTOR_ID: Rule = required({
  expected: `a string of 1 to ${ID_BYTES_MAX} bytes in UTF-8`,
  accepts: (value) => isWellFormedString(value) && value !== '' && Buffer.byteLength(value) <= ID_BYTES_MAX,
});
