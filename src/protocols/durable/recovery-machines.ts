// The machines module of runs with chains or restores. A shard stores a record for each exported machine, so adding
// these machines to the usual module would change the frames of all other runs, and so their recorded traces.
import { createLink, type Link } from './chains/link-machine.ts';
import { createWallet, type Wallet } from './restores/wallet-machine.ts';
import { environmentsOf } from './simulated-machines.ts';

export * from './simulated-machines.ts';

export const RECOVERY_MACHINES_URL: string = import.meta.url;

export const link: Link = createLink((run) => environmentsOf(run).links());

export const wallet: Wallet = createWallet((run) => environmentsOf(run).wallets());
