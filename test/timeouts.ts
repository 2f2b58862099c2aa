/*
 * Every real-time limit of the tests. A limit only turns a hang into a failure, so it is far above what a slow and
 * busy machine needs. A test that takes too long needs less work, not a limit of its own.
 */
import { isLong } from './long.ts';

const MINUTE_MS = 60_000;

/** The limit for one thing that a test expects to happen, such as a response or an election. */
export const WAIT_MS_MAX = 3 * MINUTE_MS;
/** The options of a call that is expected to succeed. */
export const PATIENT = { timeoutMs: WAIT_MS_MAX };

/** The limit for a wait that a planted bug is expected to block. */
export const EXPECTED_HANG_MS = 30_000;

/** The limit for a program that a test runs to its end. */
export const PROGRAM_MS_MAX = 10 * MINUTE_MS;

/** The limit for a test or a hook. */
export const TEST_MS_MAX = (isLong || process.env.SYNOD_RUNS ? 300 : 15) * MINUTE_MS;
/** The same at a low priority, with which a test may get only a few percent of a core. */
export const BACKGROUND_TEST_MS_MAX = 4 * TEST_MS_MAX;

/** How long after its last test a file may take to close what it has opened. The tests of that check shorten it. */
export const CLOSING_MS_MAX = Number(process.env.SYNOD_CLOSING_MS ?? 20_000);
