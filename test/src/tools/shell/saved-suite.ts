// Runs the scenarios that a test has saved.
import { scenarios } from 'synod/mocha';

scenarios(process.env.SAVED_FOLDER!);
