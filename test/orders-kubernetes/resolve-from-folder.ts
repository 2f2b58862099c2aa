// Preloaded into each thread of a pod, in place of the cluster's DNS. Each file in the folder `DNS_RECORDS`
// has the name of a host, and contains its address. No other name resolves.
import dns from 'node:dns';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';

const { lookup } = dns;

function lookUpInFolder(host: string, ...rest: unknown[]): void {
  const record = join(process.env.DNS_RECORDS!, host);
  if (isIP(host) !== 0 || existsSync(record)) {
    Reflect.apply(lookup, dns, [isIP(host) === 0 ? readFileSync(record, 'utf8') : host, ...rest]);
    return;
  }
  const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' });
  setImmediate(rest.at(-1) as (error: Error) => void, error);
}

Object.assign(dns, { lookup: lookUpInFolder });
