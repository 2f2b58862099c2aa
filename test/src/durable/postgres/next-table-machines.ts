import { accountOf, asOwner } from '../operating/search-machines.ts';

export const account = accountOf();
export const attributes = { account: asOwner };
