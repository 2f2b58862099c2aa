import { countUpTo } from '../../../../../actors/support/binary-search.ts';
import type { HistoryRecord } from '../../messages.ts';
import { Situation } from '../../situation.ts';

type Of<Event extends HistoryRecord['event']> = Extract<HistoryRecord, { readonly event: Event }>;

/** The record number and time of a change. */
interface Change {
  readonly at: number;
  readonly atMs: number;
}

/** A state change of an actor. */
export interface StateChange extends Change {
  readonly on: string;
  readonly before: unknown;
  /** Null if the actor has stopped. */
  readonly after: unknown;
  readonly outlivesNode?: true;
}

/** An actor and all its state changes. */
export interface ActorTrack {
  readonly address: string;
  readonly node: string;
  readonly role: string;
  /** Distinguishes actors with the same role. Empty if the role has one actor per node. */
  readonly key: string;
  readonly changes: StateChange[];
}

export interface ShownActor {
  readonly track: ActorTrack;
  readonly change: StateChange;
  readonly isFinished?: true;
}

export interface NodeChange extends Change {
  /** Undefined if the node was removed from the cluster. */
  readonly isUp: boolean | undefined;
}

export interface LinkChange extends Change {
  readonly connected: boolean;
  readonly lossProbability: number;
}

/** A frame, from its send to its delivery or loss. */
export interface MessageTrack extends Change {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly types: readonly string[];
  /** Whether the receiver was down or the link was cut when the frame was sent. */
  readonly isFutile: boolean;
  /** Undefined while the frame is in flight. */
  end: (Change & { readonly isLost: boolean }) | undefined;
}

/**
 * The history, indexed by node, actor and link for fast lookup at any moment. A moment is the number of
 * records so far.
 */
export class Timeline {
  /** The number of the first record. */
  first = 0;
  records: HistoryRecord[] = [];
  /** How often the run has been rewound. */
  cuts = 0;
  /** In a simulation, the step of each record. */
  #steps: number[] = [];
  readonly nodes = new Map<string, NodeChange[]>();
  readonly actors = new Map<string, ActorTrack>();
  /** Keyed by `${from} ${to}`, so each direction has its own entry. */
  readonly links = new Map<string, LinkChange[]>();
  messages: MessageTrack[] = [];
  /** The orders, their outcomes and the narration, which are rare among the records. */
  remarks: (Change & Of<'order' | 'outcome' | 'narration'>)[] = [];
  /** The state before the first record. */
  #summary: readonly HistoryRecord[] = [];
  /** In-flight messages, by id. */
  readonly #inFlight = new Map<string, MessageTrack>();

  get end(): number {
    return this.first + this.records.length;
  }

  /** Returns the time of the last record before a moment. */
  timeOf(moment: number): number {
    return this.records[Math.min(moment, this.end) - this.first - 1]?.atMs ?? this.records[0]?.atMs ?? 0;
  }

  /** Returns the moment just after the last record at or before `atMs`. */
  momentAt(atMs: number): number {
    return this.first + countUpTo(this.records, (record) => record.atMs <= atMs);
  }

  /** Returns the first moment, from this one on in a direction, at which a simulation is between two of its steps. */
  betweenSteps(moment: number, by: 1 | -1 = 1): number {
    let index = moment - this.first;
    while (this.#steps[index] !== undefined && this.#steps[index] === this.#steps[index - 1]) index += by;
    return this.first + index;
  }

  /** Replaces all records from number `from` onwards. */
  take(
    from: number,
    records: readonly HistoryRecord[],
    summary: readonly HistoryRecord[] | undefined,
    steps: readonly number[] = [],
  ): void {
    if (summary !== undefined) this.#clear(from);
    else if (from < this.end) this.#cut(from);
    this.#summary = summary ?? this.#summary;
    this.#steps.push(...steps);
    for (const record of summary ?? []) this.#index(record, from - 1);
    for (const record of records) {
      this.#index(record, this.end);
      this.records.push(record);
    }
  }

  /** Replaces all but the last `count` records with their summary. */
  compact(count: number): void {
    const kept = this.records.slice(-count);
    const situation = new Situation();
    for (const record of [...this.#summary, ...this.records.slice(0, -count)]) situation.take(record);
    this.take(this.end - kept.length, kept, situation.toRecords(kept[0]!.atMs));
  }

  /** Returns the nodes that exist at a moment, and whether each is up. */
  nodesAt(moment: number): { readonly node: string; readonly isUp: boolean }[] {
    const found = [...this.nodes].map(([node, changes]) => ({
      node,
      isUp: lastBefore(changes, moment)?.isUp,
    }));
    return found
      .filter((one): one is { node: string; isUp: boolean } => one.isUp !== undefined)
      .sort((one, other) => one.node.localeCompare(other.node, 'en', { numeric: true }));
  }

  /** Returns the last change of an actor before a moment, or undefined if the actor is not running then. */
  stateAt({ node, changes }: ActorTrack, moment: number): StateChange | undefined {
    const change = lastBefore(changes, moment);
    if (change === undefined || change.after === null) return undefined;
    const nodeState = lastBefore(this.nodes.get(node) ?? [], moment);
    const isRemoved = nodeState !== undefined && nodeState.isUp === undefined;
    if (change.outlivesNode) return isRemoved ? undefined : change;
    return nodeState?.isUp === true && nodeState.at <= change.at ? change : undefined;
  }

  /** Returns the running actors of a role. A node that has none has the one that has finished last, in its last state. */
  latestOf(role: string, moment: number): ShownActor[] {
    const running: ShownActor[] = [];
    const finished = new Map<string, ShownActor>();
    for (const track of this.actors.values()) {
      if (track.role !== role) continue;
      const change = this.stateAt(track, moment);
      if (change !== undefined) running.push({ track, change });
      const stop = lastBefore(track.changes, moment);
      const last = stop?.after === null ? lastBefore(track.changes, stop.at) : undefined;
      if (last !== undefined && last.at > (finished.get(track.node)?.change.at ?? -1))
        finished.set(track.node, { track, change: last, isFinished: true });
    }
    for (const { track } of running) finished.delete(track.node);
    const hasSurvived = ({ track, change }: ShownActor): boolean =>
      (lastBefore(this.nodes.get(track.node) ?? [], moment)?.at ?? -1) <= change.at;
    return [...running, ...[...finished.values()].filter(hasSurvived)];
  }

  /** Returns the state of one direction of a link at a moment. */
  linkAt(from: string, to: string, moment: number): { connected: boolean; lossProbability: number } {
    return (
      lastBefore(this.links.get(`${from} ${to}`) ?? [], moment) ?? { connected: true, lossProbability: 0 }
    );
  }

  /** Returns whether a message sent at this moment can arrive. */
  isReachable(from: string, to: string, moment: number): boolean {
    const isUp = lastBefore(this.nodes.get(to) ?? [], moment)?.isUp !== false;
    return isUp && this.linkAt(from, to, moment).connected;
  }

  #clear(first: number): void {
    this.first = first;
    this.records = [];
    this.#steps = [];
    this.messages = [];
    this.remarks = [];
    for (const all of [this.nodes, this.actors, this.links, this.#inFlight]) all.clear();
  }

  #cut(end: number): void {
    this.records.length = Math.max(0, end - this.first);
    this.#steps.splice(this.records.length);
    const cutTracks = <Track extends Change>(tracks: Map<string, { changes: Track[] } | Track[]>) => {
      for (const [name, track] of tracks) {
        const changes = Array.isArray(track) ? track : track.changes;
        while (changes.length > 0 && changes.at(-1)!.at >= end) changes.pop();
        if (changes.length === 0) tracks.delete(name);
      }
    };
    cutTracks(this.nodes);
    cutTracks(this.actors);
    cutTracks(this.links);
    this.messages = this.messages.filter(({ at }) => at < end);
    this.remarks = this.remarks.filter(({ at }) => at < end);
    this.#inFlight.clear();
    for (const message of this.messages) {
      if (message.end !== undefined && message.end.at >= end) message.end = undefined;
      if (message.end === undefined) this.#inFlight.set(message.id, message);
    }
  }

  #index(record: HistoryRecord, at: number): void {
    const when = { at, atMs: record.atMs };
    switch (record.event) {
      case 'start':
      case 'crash':
        listIn(this.nodes, record.node).push({ ...when, isUp: record.event === 'start' });
        return;
      case 'member':
        if (!record.present) listIn(this.nodes, record.node).push({ ...when, isUp: undefined });
        return;
      case 'state':
        this.#trackOf(record).changes.push({
          ...when,
          on: record.on,
          before: record.before,
          after: record.after,
          ...(record.outlivesNode && { outlivesNode: true }),
        });
        return;
      case 'link':
      case 'degrade': {
        const { from, to } = record;
        const { connected, lossProbability } = this.linkAt(from, to, Number.POSITIVE_INFINITY);
        listIn(this.links, `${from} ${to}`).push({
          ...when,
          connected: record.event === 'link' ? record.connected : connected,
          lossProbability: record.event === 'link' ? lossProbability : record.lossProbability,
        });
        return;
      }
      case 'order':
      case 'outcome':
      case 'narration':
        this.remarks.push({ ...record, at });
        return;
      case 'send':
        this.#send(record, when);
        return;
      case 'deliver':
      case 'drop': {
        const message = this.#inFlight.get(record.id);
        // Ignore a duplicate of a message that has already arrived.
        if (message === undefined) return;
        message.end = { ...when, isLost: record.event === 'drop' };
        this.#inFlight.delete(record.id);
      }
    }
  }

  #send({ id, from, to, messages: types }: Of<'send'>, when: Change): void {
    const message: MessageTrack = {
      ...when,
      id,
      from,
      to,
      types,
      isFutile: !this.isReachable(from, to, when.at),
      end: undefined,
    };
    this.messages.push(message);
    this.#inFlight.set(id, message);
  }

  #trackOf({ actor: address, node }: Of<'state'>): ActorTrack {
    const known = this.actors.get(address);
    if (known !== undefined) return known;
    const [, role = '', ...key] = address.split('/');
    const track: ActorTrack = { address, node, role, key: key.join('/'), changes: [] };
    this.actors.set(address, track);
    return track;
  }
}

export function lastBefore<Track extends Change>(
  changes: readonly Track[],
  moment: number,
): Track | undefined {
  return changes[countUpTo(changes, ({ at }) => at < moment) - 1];
}

function listIn<Item>(lists: Map<string, Item[]>, name: string): Item[] {
  const list = lists.get(name) ?? [];
  lists.set(name, list);
  return list;
}
