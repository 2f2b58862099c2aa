import { isDeepStrictEqual } from 'node:util';
import { compareKeys } from '../../../../../actors/storage/cache/key-order.ts';
import { SynodError } from '../../../../../actors/support/errors.ts';
import { TopicWarnings } from '../../../../../machines/shared/topic-warnings.ts';
import type { WorkerProfile } from '../../../messages/attempts/loans.ts';
import type { QueueLimits } from '../../../messages/queues.ts';
import type { Peer, Peers } from '../../../shard/backend.ts';
import type { View } from '../database.ts';
import type { Item } from '../exchange/exchange.ts';
import { isStaying } from '../leases/plan.ts';

class LimitRaisedError extends SynodError {
  constructor(queue: string, own: number, other: number) {
    super(
      'SYNOD_LIMIT_RAISED',
      `this process declares a perProcess limit of ${own} for the queue '${queue}', but code that has started later declares ` +
        `${Number.isFinite(other) ? other : 'none'}, which now applies here too. If that is not intended, pass this process's own limit ` +
        'in the option `perProcess` of createActorSystem (docs/actors/workers.md)',
    );
  }
}

interface PeerProfilesOptions {
  readonly member: string;
  readonly send: (member: string, item: Item) => void;
  readonly warn: (warning: Error) => void;
  readonly changed: () => void;
}

/** Exchanges profiles with the other members that run actors. A member repeats its request at each renewal, until it has a response. */
export class PeerProfiles implements Peers {
  all: readonly Peer[] = [];
  ownJobs: ReadonlyMap<string, string> | undefined;
  changes = 0;
  readonly #options: PeerProfilesOptions;
  readonly #profiles = new Map<string, WorkerProfile>();
  readonly warnings: TopicWarnings;
  #view: View = { members: [], shards: [] };

  constructor(options: PeerProfilesOptions) {
    this.#options = options;
    this.warnings = new TopicWarnings(options.warn);
  }

  noteOwn(profile: WorkerProfile): void {
    this.#profiles.set(this.#options.member, profile);
    this.ownJobs = new Map(profile.jobs);
    this.noteView(this.#view);
  }

  noteView(view: View): void {
    const live = new Set([this.#options.member, ...view.members.map(({ id }) => id)]);
    this.#view = view;
    for (const id of this.#profiles.keys()) if (!live.has(id)) this.#profiles.delete(id);
    for (const member of view.members) {
      if (member.release !== null && !this.#profiles.has(member.id)) this.#introduceTo(member.id, true);
    }
    this.#update();
  }

  receive({ member, profile, isRequest }: Extract<Item, { readonly kind: 'profile' }>): void {
    this.#profiles.set(member, profile);
    if (isRequest) this.#introduceTo(member, false);
    this.#update();
  }

  #introduceTo(other: string, isRequest: boolean): void {
    const { member, send } = this.#options;
    const profile = this.#profiles.get(member);
    if (profile !== undefined) send(other, { kind: 'profile', member, profile, isRequest });
  }

  #update(): void {
    const all = this.#view.members
      .filter(({ release }) => release !== null)
      .sort((a, b) => compareKeys(a.id, b.id))
      .map((member) => ({
        process: member.id,
        rank: member.rank ?? 0,
        isStaying: isStaying(member),
        profile: this.#profiles.get(member.id),
      }));
    if (isDeepStrictEqual(all, this.all)) return;
    this.all = all;
    this.changes += 1;
    this.#options.changed();
    this.#warnOfRaisedLimits();
  }

  #warnOfRaisedLimits(): void {
    const self = this.all.find(({ process }) => process === this.#options.member);
    if (self?.profile === undefined) return;
    const { queues, perProcess } = self.profile;
    const later = this.all.filter(({ rank }) => rank > self.rank).sort((a, b) => b.rank - a.rank);
    const declarations = later.flatMap(({ profile }) => profile?.queues ?? []);
    for (const [queue, limits] of queues) {
      const [, latest = limits] = declarations.find(([name]) => name === queue) ?? [];
      if (perProcess[queue] === undefined && perProcessOf(latest) > perProcessOf(limits))
        this.warnings.warnOnce(
          `raised ${queue}`,
          () => new LimitRaisedError(queue, perProcessOf(limits), perProcessOf(latest)),
        );
    }
  }
}

function perProcessOf({ perProcess }: QueueLimits): number {
  return perProcess?.concurrencyMax ?? Number.POSITIVE_INFINITY;
}
