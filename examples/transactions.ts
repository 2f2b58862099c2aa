/**
 * An atomic transfer between two accounts, using two-phase commit.
 *
 * Run with: node examples/transactions.ts
 */
import { createCluster } from 'synod';

await using cluster = await createCluster({ protocol: '2pc', nodes: 4 });
const client = await cluster.client();

await client.put('anna', '10');
await client.put('ben', '0');

const transfer = client.begin();
const anna = Number(await transfer.get('anna'));
const ben = Number(await transfer.get('ben'));
transfer.put('anna', String(anna - 4));
transfer.put('ben', String(ben + 4));
console.log(`transfer: ${await transfer.commit()}`);
console.log(`anna has ${await client.get('anna')}, ben has ${await client.get('ben')}`);

// A commit rejects if another write changes a key that the transaction has read.
const late = client.begin();
const balance = Number(await late.get('anna'));
await client.put('anna', '100');
late.put('anna', String(balance - 1));
await late.commit().catch((error) => console.log(`late transaction: ${error.code}, reason: ${error.reason}`));

// A commit needs the vote of every follower, so writes fail while a follower is down.
await cluster.crash(2);
console.log(`without node 2: ${await client.put('anna', '0').catch((error) => error.code)}`);
await cluster.restart(2);
console.log(`with node 2: ${await client.put('anna', '0')}`);
