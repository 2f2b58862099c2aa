import { CLIENTS, type Host, type LinkDirection } from '../../actors/core/host.ts';
import type { LinkQuality } from '../../actors/core/inspection/trace.ts';
import { BadOptionError, NotHereError } from '../../actors/support/errors.ts';
import { checkOptions, flag, milliseconds, number, optionsOf } from '../../actors/support/options.ts';
import type { Topology } from './topology.ts';

/** One end of a link: a node, or all of the cluster's clients together. */
export type LinkEndpoint = number | typeof CLIENTS;

/** Selects the directions of a link that a call affects. */
export interface LinkOptions {
  /**
   * If true, affects only messages from the first endpoint to the second. By default both directions are
   * affected.
   */
  readonly oneWay?: boolean;
}

const LINK_RULES = { oneWay: flag };
const LINK_OPTIONS = optionsOf<LinkOptions>(LINK_RULES);

/** The loss and delay to apply to a link, and the directions to apply them to. */
export type BadLinkOptions = Partial<LinkQuality> & LinkOptions;

/** The longest delay that a Node.js timer supports. */
const DELAY_MS_MAX = 2 ** 31 - 1;
const BAD_LINK_OPTIONS = optionsOf<BadLinkOptions>({
  ...LINK_RULES,
  lossProbability: number(0, 1),
  delayMs: milliseconds(0, DELAY_MS_MAX),
});

/** Cuts, restores and degrades the links of a cluster. */
export class LinkControls {
  readonly #host: Host;
  readonly #topology: Topology;
  readonly #nameOf: (node: number) => string;

  /** @param nameOf Returns a node's name, and throws if the node does not exist. */
  constructor(host: Host, topology: Topology, nameOf: (node: number) => string) {
    this.#host = host;
    this.#topology = topology;
    this.#nameOf = nameOf;
  }

  /** Cuts or restores a link. */
  async connect(a: LinkEndpoint, b: LinkEndpoint, connected: boolean, options: LinkOptions): Promise<void> {
    checkOptions(LINK_OPTIONS, options);
    const [from, to] = [this.#endOf(a), this.#endOf(b)];
    if (from === to) return;
    // A link that cannot be cut from here must not be listed as cut.
    const { own } = this.#host;
    if (own?.every((node) => node !== from && node !== to)) throw new NotHereError(from, 'change its links');
    if (from !== CLIENTS && to !== CLIENTS) {
      if (options.oneWay) this.#topology.setDirection(from, to, connected);
      else this.#topology.setLink(from, to, connected);
    }
    await this.#change(from, to, { connected }, options);
  }

  async degrade(a: LinkEndpoint, b: LinkEndpoint, options: BadLinkOptions, surplus: unknown): Promise<void> {
    // `disconnect` takes `oneWay` in an object of its own, which invites the same here.
    if (surplus !== undefined)
      throw new BadOptionError('the fourth argument', surplus, 'none, because `oneWay` belongs in the third');
    checkOptions(BAD_LINK_OPTIONS, options);
    const { lossProbability = 0, delayMs = 0, ...direction } = options;
    await this.#change(this.#endOf(a), this.#endOf(b), { lossProbability, delayMs }, direction);
  }

  async #change(
    from: string,
    to: string,
    changes: Partial<LinkDirection>,
    { oneWay = false }: LinkOptions,
  ): Promise<void> {
    if (from === to) return;
    const forward = this.#host.changeLink(from, to, changes);
    await Promise.all([forward, ...(oneWay ? [] : [this.#host.changeLink(to, from, changes)])]);
  }

  #endOf(end: LinkEndpoint): string {
    return end === CLIENTS ? CLIENTS : this.#nameOf(end);
  }
}
