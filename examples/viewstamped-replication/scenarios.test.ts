import { scenarios } from 'synod/mocha';

const folder = new URL('./scenarios/', import.meta.url);

scenarios(folder);
scenarios(folder, { hosts: true });
