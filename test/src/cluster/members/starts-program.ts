import type { LoadProgram } from '../../../../actors/core/program.ts';

/** Fails with the `starts` that it receives, as JSON. */
export const program: LoadProgram = ({ starts }) => {
  throw new Error(`starts: ${JSON.stringify(starts ?? null)}`);
};
