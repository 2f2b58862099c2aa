import type { ActorInvariant } from '../invariant.ts';

/** The most processes that one event, load or promise may kill in a simulated run. */
export const KILLS_MAX = 12;

export interface FleetEvidence {
  readonly leaseMs: number;
  /** The calls to healthy actors. */
  readonly calls: { readonly id: string; readonly startMs: number; readonly endMs: number }[];
  /** When the delays of an actor have ended, between two marks for the start and the end of the observation. */
  readonly beatsMs: number[];
  /** The actors that have failed by the end. */
  readonly failed: string[];
  /** The number of processes that an actor has killed, and the code of the error with which it has then failed. */
  kills: number;
  verdict?: string;
  /** Set if no process could commit for some actors for a while. */
  outage?: {
    readonly ids: readonly string[];
    readonly endMs: number;
    readonly moves: number;
    readonly movesMax: number;
  };
  /** From when the other processes must have noticed a crash loop. */
  loopKnownMs?: number;
  /** How often an event was applied whose call was repeated with its key. */
  keyedCount?: number;
  hasWarnedOfClock?: boolean;
}

/** Allows for consecutive takeovers, and for the trials that follow them. */
function answerMsMax({ leaseMs }: FleetEvidence): number {
  return 6 * leaseMs + 2000;
}

export const FLEET_INVARIANTS: readonly ActorInvariant<FleetEvidence>[] = [
  {
    name: 'Code that kills its process is set aside',
    *violations({ kills, verdict }) {
      if (kills > 0 && verdict !== 'SYNOD_POISONOUS_EVENT')
        yield `an actor has ${verdict} after ${kills} deaths`;
    },
  },
  {
    name: 'Only its own deaths count against an actor',
    *violations({ failed }) {
      for (const id of failed) yield `${id} has failed`;
    },
  },
  {
    name: 'Healthy actors answer while one process is healthy',
    *violations(evidence) {
      for (const { id, startMs, endMs } of evidence.calls) {
        const waitMs =
          endMs - Math.max(startMs, evidence.outage?.ids.includes(id) ? evidence.outage.endMs : 0);
        if (waitMs > answerMsMax(evidence)) yield `a call to ${id} at ${startMs} ms took ${waitMs} ms`;
      }
    },
  },
  {
    name: 'Shards do not circulate',
    *violations({ outage }) {
      if (outage && outage.moves > outage.movesMax)
        yield `shards moved ${outage.moves} times while none could commit`;
    },
  },
  {
    name: 'A crash loop takes no shards from healthy processes',
    *violations({ calls, leaseMs, loopKnownMs = Number.POSITIVE_INFINITY }) {
      const slow = calls.filter(
        ({ startMs, endMs }) => startMs > loopKnownMs && endMs - startMs > leaseMs / 2,
      );
      // The process may still get a shard that has no owner.
      for (const { id } of slow) {
        const count = slow.filter((call) => call.id === id).length;
        if (count > 2) yield `${count} calls to ${id} waited for a takeover`;
      }
    },
  },
  {
    name: 'A wrong clock stays with its process',
    *violations(evidence) {
      const { beatsMs, keyedCount = 1, hasWarnedOfClock = true } = evidence;
      for (const [index, atMs] of beatsMs.slice(1).entries())
        if (atMs - beatsMs[index]! > answerMsMax(evidence) - 1000)
          yield `no delay ended between ${beatsMs[index]} and ${atMs} ms`;
      if (keyedCount !== 1) yield 'an idempotency key expired early';
      if (!hasWarnedOfClock) yield 'no process has warned of its clock';
    },
  },
];
