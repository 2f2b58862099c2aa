import type { Clock } from '../../../../../actors/core/world.ts';
import type { View } from '../database.ts';
import { isStaying } from './plan.ts';

/** A member has died young if it vanishes unannounced after fewer leases than this. */
const YOUNG_LEASES = 10;
/** A death is remembered for this many leases, which outlasts the pauses of a supervisor. */
const MEMORY_LEASES = 100;
const DEATHS_MIN = 2;

interface Death {
  readonly member: string;
  readonly atMs: number;
  readonly ageMs: number;
}

/**
 * Notices that members keep dying soon after they have joined. A restarted process has a new id, so every newcomer must
 * then outlast its predecessors before this member leaves a shard to it.
 */
export class Newcomers {
  readonly #self: string;
  readonly #leaseMs: number;
  readonly #clock: Clock;
  /** When each staying member of the last view has joined. Undefined if this member has not seen that. */
  #joinedMs = new Map<string, number | undefined>();
  #deaths: Death[] = [];

  constructor(self: string, leaseMs: number, clock: Clock) {
    this.#self = self;
    this.#leaseMs = leaseMs;
    this.#clock = clock;
  }

  /** @param isJoining Whether this member has had no lease, and so may have missed changes. */
  note({ members }: View, isJoining: boolean): void {
    const nowMs = this.#clock.now();
    const live = new Set(members.map(({ id }) => id));
    for (const [member, joinedMs] of isJoining ? [] : this.#joinedMs) {
      if (live.has(member) || joinedMs === undefined) continue;
      const ageMs = nowMs - joinedMs;
      if (ageMs < YOUNG_LEASES * this.#leaseMs) this.#deaths.push({ member, atMs: nowMs, ageMs });
    }
    this.#deaths = this.#deaths
      .filter(({ member, atMs }) => !live.has(member) && nowMs - atMs < MEMORY_LEASES * this.#leaseMs)
      .slice(-DEATHS_MIN);
    const known = this.#joinedMs;
    this.#joinedMs = new Map(
      members.filter(isStaying).map(({ id }) => [id, known.has(id) || isJoining ? known.get(id) : nowMs]),
    );
  }

  isUnproven(member: string | undefined): boolean {
    const joinedMs = member === this.#self ? undefined : this.#joinedMs.get(member!);
    return joinedMs !== undefined && this.#clock.now() - joinedMs < this.#waitMs;
  }

  /** An age includes the lease that has outlived the member. */
  get #waitMs(): number {
    if (this.#deaths.length < DEATHS_MIN) return 0;
    return 2 * Math.max(...this.#deaths.map(({ ageMs }) => ageMs)) - this.#leaseMs / 2;
  }
}
