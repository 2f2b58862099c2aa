// Runs the scenarios that a test has written, with a stub of the application.
import { scenarios } from 'synod/mocha';
import { bank } from './bank.ts';

scenarios(process.env.FOLDER!, { application: { ...bank, apply: () => 42 } });
