import type { Command } from 'commander';
import { parseAddress } from '../../actors/network/tls/credentials.ts';
import { nats } from '../cluster/network/nats.ts';
import { checkDistinct, type Members, type NetworkOptions } from '../cluster/network/network-options.ts';
import { BadOptionError } from '../errors.ts';
import { UsageError } from '../support/exit-status.ts';
import { withoutCredentials } from './output/usage-errors.ts';

/** The arguments shared by all commands that connect to other machines. */
export interface NetworkArguments {
  readonly cluster?: string;
  readonly tls?: string;
  readonly insecure?: boolean;
  readonly nats?: string;
  readonly natsCredentials?: string;
}

export function withTlsOptions(command: Command): Command {
  return command
    .option('--tls <folder>', 'folder that contains ca.pem, cert.pem and key.pem')
    .option('--insecure', 'allow any user and machine to connect without TLS');
}

export function withNetworkOptions(command: Command): Command {
  command.option('--cluster <name>', 'cluster name, to distinguish several clusters (default: synod)');
  return withTlsOptions(command)
    .option(
      '--nats <servers>',
      'connect through NATS (nats://host:4222); list nodes by id, without addresses',
    )
    .option('--nats-credentials <file>', 'the .creds file of a NATS user');
}

export function networkOptionsOf({
  cluster,
  tls,
  insecure,
  nats: servers,
  natsCredentials: credentials,
}: NetworkArguments): NetworkOptions {
  if (credentials !== undefined && servers === undefined)
    throw new BadOptionError('--nats', servers, 'set when --nats-credentials is used');
  const certificates = tls !== undefined && { tls };
  const account = credentials !== undefined && { credentials };
  return {
    ...(cluster !== undefined && { cluster }),
    ...(insecure !== undefined && { insecure }),
    ...(servers === undefined
      ? certificates
      : { transport: nats({ servers: servers.split(','), ...account, ...certificates }) }),
  };
}

/** Parses `0=host0:7400,1=host1:7400`, or `0,1` for NATS. */
export function memberList(text: string): Members {
  if (isNumbers(text)) {
    checkDistinct(numbersIn(text), '--members');
    return numbersIn(text);
  }
  const entries = text.split(',').map((part) => /^\s*(\d{1,9})=(\S+)\s*$/.exec(part)?.slice(1) ?? []);
  if (entries.some(([, address]) => parseAddress(address ?? '') === undefined))
    throw new UsageError(`--members must have the form 0=host0:7400,1=host1:7400, not "${text}"`);
  checkDistinct(
    entries.map(([node]) => node!),
    '--members',
  );
  return Object.fromEntries(entries.map(([node, address]) => [Number(node), address!]));
}

/** Parses `host0:7400,host1:7400`, or `0,1` for NATS. */
export function addressList(text: string): Members | readonly string[] {
  if (isNumbers(text)) return numbersIn(text);
  const addresses = text.split(',').map((address) => address.trim());
  if (addresses.some((address) => parseAddress(address) === undefined))
    throw new UsageError(
      `"${withoutCredentials(text)}" must be a list of addresses such as host0:7400,host1:7400`,
    );
  return addresses;
}

function isNumbers(text: string): boolean {
  return /^\d{1,9}(,\d{1,9})*$/.test(text);
}

function numbersIn(text: string): readonly number[] {
  return text.split(',').map(Number);
}
