import type { Rule } from '../../../actors/support/options.ts';

const STATELY_URL = 'https://stately.ai/inspect';

export const STATELY_RULE: Rule = {
  expected: 'true, false, or a URL that begins with http:// or https://',
  accepts: (value) =>
    typeof value === 'boolean' ||
    (typeof value === 'string' && /^https?:\/\//.test(value) && URL.canParse(value)),
};

/** Returns undefined if the button is hidden. */
export function statelyUrlOf(option: boolean | string): string | undefined {
  return option === true ? STATELY_URL : option || undefined;
}
