import { randomBytes } from 'node:crypto';

/** Gives all tests and their child processes one secret, so that none of them creates one in the home folder. */
process.env.SYNOD_SECRET ||= randomBytes(32).toString('hex');
