import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { BadRequestError } from '../../durable/web/requests.ts';
import { BadOptionError } from '../../errors.ts';

const TOKEN = /^[\w-]{32,256}$/;

/** Decides which requests the inspector accepts. */
export class Access {
  readonly token: string;
  readonly #hosts: readonly string[];

  /** @throws BadOptionError if the token is invalid. The message does not contain it. */
  constructor(token: unknown = randomBytes(16).toString('hex'), allowedHosts: readonly string[] = []) {
    if (typeof token !== 'string' || !TOKEN.test(token)) {
      const expected = '32 to 256 letters, digits, hyphens and underscores, as from `openssl rand -hex 16`';
      throw new BadOptionError('token', undefined, '', `token: expected ${expected}`);
    }
    this.token = token;
    this.#hosts = ['localhost', ...allowedHosts.map((name) => name.toLowerCase())];
  }

  /**
   * Returns the path and query of a request, without the token.
   * @throws BadRequestError if the token is wrong or the request comes from another site.
   */
  targetOf({ url = '', headers: { host = '', origin, authorization = '' } }: IncomingMessage): string {
    if (!this.#isOwnHost(host))
      throw new BadRequestError(403, 'the Host header must be localhost, an IP address or in allowedHosts');
    if (origin !== undefined && origin !== `http://${host}` && origin !== `https://${host}`)
      throw new BadRequestError(403, 'requests from pages of another origin are not allowed');
    const [, first = '', ...path] = url.split('/');
    if (this.#isToken(first)) return path.join('/');
    if (this.#isToken(/^Bearer +(\S+)$/i.exec(authorization)?.[1] ?? '')) return url.slice(1);
    throw new BadRequestError(401, "the token is missing or wrong. Use the inspector's current URL");
  }

  #isToken(text: string): boolean {
    const [given, expected] = [Buffer.from(text), Buffer.from(this.token)];
    return given.length === expected.length && timingSafeEqual(given, expected);
  }

  /** Prevents DNS rebinding, in which another site points its own name at this server to become same-origin. */
  #isOwnHost(host: string): boolean {
    const name = host.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
    return this.#hosts.includes(name.toLowerCase()) || isIP(name) !== 0;
  }
}
