import { isIPv6 } from 'node:net';
import { homedir } from 'node:os';
import { flag, type Rule, type Rules, text } from '../../../actors/support/options.ts';
import { BadOptionError } from '../../errors.ts';
import { type NetworkOptions, transportOf, warnOfInsecurity } from '../network/network-options.ts';
import { freshSecret } from '../network/secret.ts';

/** Options that run the nodes on other machines. See docs/protocols/testbed.md. */
export interface TestbedOptions {
  /**
   * The hosts, to which the nodes are dealt in turn: an array, or a list with commas. Each is written
   * `[user@]host[:port]`, where `user` may contain `@`. The ports of a host's nodes count from that port, by default 7400.
   * Put an IPv6 address in brackets. The master and all hosts must be able to resolve each name.
   */
  readonly on?: string | readonly string[] | undefined;
  /**
   * The command that runs a program on a host, as words or as one string. Defaults to `ssh`. The master appends the host and
   * `sh`, and the command must forward its standard input to that shell.
   */
  readonly via?: string | readonly string[] | undefined;
  /**
   * A folder with `ca.pem`, `cert.pem` and `key.pem`. It has the same path here and on every host. With certificates, a host
   * that is given by name listens on all interfaces. Without them, it listens only on the IP address of its name.
   */
  readonly tls?: string | undefined;
  /** Allows connections without certificates. Anyone who can reach a node's port can then read and change all data. */
  readonly insecure?: boolean | undefined;
}

export interface TestbedHost {
  /** The host name or IP address. */
  readonly name: string;
  /** The argument of `via`, which may include a user. */
  readonly login: string;
  readonly firstPort: number;
}

/** The machines on which a master runs nodes. */
export interface Testbed {
  readonly hosts: readonly TestbedHost[];
  readonly via: readonly string[];
  readonly network: Pick<NetworkOptions, 'tls' | 'insecure'>;
  /** The folder in which each host creates its temporary one. Defaults to that of its system. */
  readonly disk?: string | undefined;
  /** Reports a login that takes long. */
  readonly note?: (line: string) => void;
}

const FIRST_PORT = 7400;
export const PORT_MAX = 65_535;

/** No part begins with a hyphen or has a character that a shell interprets, so a host is safe as any command's argument. */
const HOST = /^((?:\w[\w.-]*@)*)(?:(\w[\w.-]*)|\[([\da-f:.]+)\])(?::(\d{1,5}))?$/i;
const WORD = /(?:[^\s'"\\]|\\.|'[^']*'|"[^"]*")+/gs;

const WORDS: Rule = {
  expected: 'a non-empty string, or an array of such strings',
  accepts: (value) => [value].flat().length > 0 && [value].flat().every(text.accepts),
};

export const TESTBED_RULES: Rules<TestbedOptions> = { on: WORDS, via: WORDS, tls: text, insecure: flag };

/**
 * Returns the testbed that the options describe, or undefined without `on`.
 * @param prefix What precedes the name of an option in an error.
 * @throws BadOptionError if an option is invalid; CertificateError if the certificates cannot be used.
 */
export function testbedOf(options: TestbedOptions, prefix: '' | '--' = ''): Testbed | undefined {
  const { on, via = 'ssh', tls, insecure = false } = options;
  if (on === undefined) {
    const unused = (['via', 'tls', 'insecure'] as const).find((name) => options[name] !== undefined);
    if (unused === undefined) return undefined;
    throw new BadOptionError(
      unused,
      options[unused],
      '',
      `${prefix}${unused} requires ${prefix}on, which lists the hosts`,
    );
  }
  const hosts = (typeof on === 'string' ? on.split(',') : on).map((host) =>
    hostOf(host.trim(), `${prefix}on`),
  );
  const words = typeof via === 'string' ? wordsOf(via, `${prefix}via`) : via;
  const network = { insecure, ...(tls !== undefined && { tls }) };
  transportOf(
    network,
    hosts.map((host) => addressOn(host.name, host.firstPort)),
    prefix,
    freshSecret,
  );
  warnOfInsecurity(network);
  return { hosts, via: words, network };
}

export function addressOn(host: string, port: number): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

function hostOf(written: string, option: string): TestbedHost {
  const [, user = '', plain, inBrackets = '', port = FIRST_PORT] = HOST.exec(written) ?? [];
  const name = plain ?? (isIPv6(inBrackets) ? inBrackets : undefined);
  const firstPort = Number(port);
  if (name === undefined || firstPort < 1 || firstPort > PORT_MAX)
    throw new BadOptionError(
      option,
      written,
      'a list of hosts such as host0,ann@host1,192.0.2.1:7500,[2001:db8::1]',
    );
  return { name, login: user + name, firstPort };
}

/** Splits a command as a shell does. Only a leading `~/` is expanded. */
function wordsOf(command: string, option: string): string[] {
  const words = command.match(WORD);
  if (words === null || command.replace(WORD, '').trim() !== '')
    throw new BadOptionError(
      option,
      command,
      'a command such as "ssh -i testbed.key", with all its quotes closed',
    );
  return words.map((word) => {
    const plain = word.replace(/\\(.)|'([^']*)'|"([^"]*)"/gs, '$1$2$3');
    return word.startsWith('~/') ? homedir() + plain.slice(1) : plain;
  });
}
