/**
 * Whether this is a long run (`npm run test:long`). A long run has the same tests as any other, with more seeds
 * and larger sizes. Never use this flag to decide whether a test or one of its variants runs.
 */
export const isLong = process.env.SYNOD_LONG === '1';
