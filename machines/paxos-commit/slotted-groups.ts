import { PRIVATE_STATE } from '../../actors/support/private-state.ts';
import type { Ballot, Slot } from '../paxos/ballot.ts';
import type { TransactionId } from '../shared/transaction-id.ts';
import { type CoordinatedGroup, OpenGroups } from '../two-phase-commit/coordinator/open-groups.ts';
import type { IdRange } from './ids.ts';
import type { PaxosCommitSettings } from './settings.ts';
import { voteBytesMax } from './vote.ts';

/**
 * A leader assigns ("hands out") slots to participants at most this far beyond the first slot that is not
 * chosen. A later leader can therefore compute the last slot that an earlier leader could have assigned. Data
 * on disk depends on this number, so it must never change.
 */
export const HANDED_OUT_MAX = 32;

type SlotSettings = Pick<PaxosCommitSettings, 'groupsOpenMax' | 'acceptedSlotsMax'>;

/** The consensus instances for the votes on one group. */
export interface Instances {
  readonly ballot: Ballot;
  /** The slot of the first participant. The other participants use the following slots, in order. */
  readonly firstSlot: Slot;
}

/** The instances of an open group, and the size of all votes that were assigned to earlier slots. */
interface Assignment {
  readonly instances: Instances;
  readonly bytesBefore: number;
}

/** A group whose outcome is being chosen again in a later slot. See coordinator-slots.ts. */
interface CarriedGroup {
  readonly id: TransactionId;
  readonly slot: Slot;
  readonly bytesBefore: number;
}

/**
 * Tracks open groups whose votes are consensus instances. Each participant of each group gets its own slot.
 */
export class SlottedGroups extends OpenGroups {
  /** The assignments of the open groups, ordered by slot. */
  readonly #assignments = new Map<TransactionId, Assignment>();
  #ballot: Ballot;
  #nextSlot: Slot = 1;
  #idsBelow: TransactionId = 0;
  readonly #groupTransactionsMax: number;
  readonly #acceptedBytesMax: number;
  /** An upper bound for the size of all votes that have been assigned a slot. */
  #assignedBytes = 0;
  /** The floor that was last sent to the acceptors. */
  sentFloor: Slot = 1;
  /**
   * True while some groups of earlier ballots are not recovered yet, which leaves the low-water mark unknown.
   */
  isIncomplete = false;
  #carried: CarriedGroup | undefined;
  /** True while no new group may start, because a participant is not responding. */
  isPaused = false;

  constructor(
    ballot: Ballot,
    settings: Pick<PaxosCommitSettings, 'groupTransactionsMax' | 'acceptedBytesMax'>,
  ) {
    super(0);
    this.#ballot = ballot;
    this.#groupTransactionsMax = settings.groupTransactionsMax;
    this.#acceptedBytesMax = settings.acceptedBytesMax;
  }

  override get [PRIVATE_STATE](): unknown {
    return [
      super[PRIVATE_STATE],
      this.#assignments,
      this.#assignedBytes,
      this.#ballot,
      this.#nextSlot,
      this.#idsBelow,
      this.#carried,
    ];
  }

  /** The next free slot. Every lower slot is either chosen or belongs to an undecided group. */
  get nextSlot(): Slot {
    return this.#nextSlot;
  }

  /** The lowest slot that is still needed. All lower slots belong to groups that have ended. */
  get floor(): Slot {
    const carried = this.#carried?.slot ?? this.#nextSlot;
    for (const { instances } of this.#assignments.values()) return Math.min(instances.firstSlot, carried);
    return carried;
  }

  /** The remaining reserved ids. */
  get ids(): IdRange {
    return { first: this.next, below: this.#idsBelow };
  }

  /** True if too few reserved ids remain for a group of the maximum size. */
  get lackIds(): boolean {
    return this.next + this.#groupTransactionsMax > this.#idsBelow;
  }

  override get mark(): TransactionId {
    return this.isIncomplete ? 0 : super.mark;
  }

  /**
   * Switches to a new ballot. New groups get slots from `nextSlot` and ids from the given range, which must
   * both be higher than all earlier ones.
   */
  beginBallot(ballot: Ballot, nextSlot: Slot, { first, below }: IdRange): void {
    this.#ballot = ballot;
    this.#nextSlot = nextSlot;
    this.#carried = undefined;
    this.#idsBelow = below;
    this.continueFrom(first);
  }

  /** Records that a recovery has chosen a value in every slot below `slot`. No group may span that slot. */
  skipTo(slot: Slot): void {
    this.#nextSlot = Math.max(this.#nextSlot, slot);
    if (this.#carried !== undefined && this.#carried.slot < slot) this.#carried = undefined;
  }

  override hasRoom(settings: SlotSettings): boolean {
    return super.hasRoom(settings) && this.#nextSlot < this.floor + settings.acceptedSlotsMax / 2;
  }

  /**
   * Returns the group to carry over to a later slot, if any. The candidate is the group with the lowest
   * slots. It qualifies if it makes the acceptors retain many slots, it has committed, and exactly one
   * participant has not acknowledged it. A carried group becomes a yes vote, and an aborted one ends anyway.
   * No group qualifies if most retained slots belong to open groups,
   * because carrying would then never finish.
   */
  toCarry({ acceptedSlotsMax }: SlotSettings): CoordinatedGroup | undefined {
    const held = this.#nextSlot - this.floor;
    if (this.#carried !== undefined || held < acceptedSlotsMax / 4 || this.size > held / 2) return undefined;
    const [id] = this.#assignments.keys();
    const group = id === undefined ? undefined : this.get(id);
    const isCarried =
      group?.decision?.commits === true && unacknowledgedBy(group).length === 1 && this.#isInReach(1);
    return isCarried ? group : undefined;
  }

  beginCarrying(group: CoordinatedGroup): Slot {
    const slot = this.#nextSlot;
    this.#carried = { id: group.id, slot, bytesBefore: this.#countVotes(group, 1) };
    this.#nextSlot += 1;
    return slot;
  }

  /**
   * Moves the carried group to its new slot once the outcome is chosen there. Its earlier slots are no longer
   * needed.
   */
  endCarrying(): void {
    const { id, slot, bytesBefore } = this.#carried!;
    this.#carried = undefined;
    const instances = this.#assignments.get(id)?.instances;
    if (instances !== undefined)
      this.#assign(id, { instances: { ...instances, firstSlot: slot }, bytesBefore });
  }

  override mayBegin(participants: number): boolean {
    if (this.isPaused || this.lackIds) return false;
    return this.#isInReach(participants) && this.#heldBytes() < this.#acceptedBytesMax;
  }

  override add(group: CoordinatedGroup): void {
    super.add(group);
    if (this.#assignments.has(group.id)) return;
    this.#assignments.set(group.id, this.#newAssignment(group, this.#nextSlot));
    this.#nextSlot += group.participants.length;
  }

  /** Adds a group that started in an earlier ballot. */
  inherit(group: CoordinatedGroup, firstSlot: Slot): void {
    this.#assign(group.id, this.#newAssignment(group, firstSlot));
    this.insert(group);
  }

  override end(id: TransactionId): void {
    super.end(id);
    this.#assignments.delete(id);
  }

  instancesOf(id: TransactionId): Instances {
    const instances = this.#assignments.get(id)?.instances;
    if (instances === undefined) throw new Error(`group ${id} is not open`);
    return instances;
  }

  /** Returns the slots of all undecided groups. */
  undecidedSlots(): Slot[] {
    const slots: Slot[] = [];
    for (const { id, decision, participants } of this.values()) {
      if (decision !== undefined) continue;
      const { firstSlot } = this.instancesOf(id);
      for (let index = 0; index < participants.length; index++) slots.push(firstSlot + index);
    }
    if (this.#carried !== undefined) slots.push(this.#carried.slot);
    return slots;
  }

  #isInReach(slots: number): boolean {
    return this.#nextSlot + slots <= this.#firstUnchosen() + HANDED_OUT_MAX;
  }

  #firstUnchosen(): Slot {
    const carried = this.#carried?.slot ?? this.#nextSlot;
    for (const { id, decision } of this.values()) {
      if (decision === undefined) return Math.min(carried, this.instancesOf(id).firstSlot);
    }
    return carried;
  }

  /** Returns an upper bound for the size of the votes from the oldest open group onward. */
  #heldBytes(): number {
    for (const { bytesBefore } of this.#assignments.values()) return this.#assignedBytes - bytesBefore;
    return 0;
  }

  /** Counts the size of some votes on a group. Returns the size of all earlier votes. */
  #countVotes(group: CoordinatedGroup, votes: number): number {
    const bytesBefore = this.#assignedBytes;
    this.#assignedBytes += votes * voteBytesMax(group);
    return bytesBefore;
  }

  #newAssignment(group: CoordinatedGroup, firstSlot: Slot): Assignment {
    const bytesBefore = this.#countVotes(group, group.participants.length);
    return { instances: { ballot: this.#ballot, firstSlot }, bytesBefore };
  }

  /** Sets a group's assignment, keeping the map ordered by slot. */
  #assign(id: TransactionId, assignment: Assignment): void {
    this.#assignments.delete(id);
    const { firstSlot } = assignment.instances;
    const later = [...this.#assignments].filter(([, { instances }]) => instances.firstSlot > firstSlot);
    this.#assignments.set(id, assignment);
    for (const [other, otherAssignment] of later) {
      this.#assignments.delete(other);
      this.#assignments.set(other, otherAssignment);
    }
  }
}

/** Returns the participants that have not acknowledged the decision. */
export function unacknowledgedBy({ participants, acknowledged }: CoordinatedGroup): string[] {
  return participants.filter((node) => !acknowledged.has(node));
}
