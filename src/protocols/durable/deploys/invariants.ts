import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { ViolationRecorder } from '../../../tools/simulation/watch/violation-recorder.ts';
import type { ActorInvariant } from '../invariants/invariant.ts';
import { CHANGED_DELAY_MS, CONFIG, type MemberContext } from './member-machine.ts';

/** How late a changed delay may fire, counted from the end of the last deploy if it was overdue by then. */
const LATE_MS_MAX = 500;

export interface SentNote {
  readonly id: string;
  readonly member: string;
  /** Whether the note went through the courier. Notes keep their order only if they take the same route. */
  readonly isForwarded: boolean;
  /** The code of the error with which the call was rejected. */
  rejection?: string | undefined;
}

/** The state of the deploy workload's actors. */
export interface DeployEvidence {
  readonly members: ReadonlyMap<string, MemberContext>;
  /** The notes in call order. */
  readonly notes: readonly SentNote[];
  /** The ids of the notes that became dead letters because a mailbox was full. */
  readonly overflows: ReadonlySet<string | undefined>;
  /** The time from which all nodes were running the last release. */
  readonly deployedMs: number;
}

/** Returns the time by which the changed delay must have fired. */
export function dueByMs(enteredMs: number, deployedMs: number): number {
  return Math.max(enteredMs + CHANGED_DELAY_MS, deployedMs) + LATE_MS_MAX;
}

const aMigrationAppliesExactlyOnce: ActorInvariant<DeployEvidence> = {
  name: 'A migration applies exactly once',
  *violations({ members }) {
    for (const [id, { migrations }] of members)
      if (migrations !== 1) yield `${id} was migrated ${migrations} times`;
  },
};

const strandedActorsLoseNothing: ActorInvariant<DeployEvidence> = {
  name: 'Stranded actors lose nothing',
  *violations({ members, notes, overflows }) {
    const lastIndexes = new Map<string, number>();
    for (const { id, member, isForwarded, rejection } of notes) {
      const { log } = members.get(member)!;
      const times = log.filter((other) => other === id).length;
      const isAccepted = rejection === undefined && !overflows.has(id);
      if (times !== (isAccepted ? 1 : 0))
        yield `${member} processed the ${isAccepted ? 'accepted' : 'rejected'} ${id} ${times} times`;
      if (times === 0) continue;
      const route = `${member} ${isForwarded}`;
      if (log.indexOf(id) < (lastIndexes.get(route) ?? 0))
        yield `${member} processed ${id} before an earlier note`;
      lastIndexes.set(route, log.indexOf(id));
    }
  },
};

const aChangedDelayCountsFromTheEntry: ActorInvariant<DeployEvidence> = {
  name: 'A changed delay counts from the entry',
  *violations({ members, deployedMs }) {
    for (const [id, { kind, enteredMs, firedMs }] of members) {
      if (kind !== 'waiting') continue;
      const dueMs = enteredMs + CHANGED_DELAY_MS;
      const [atMs = 0] = firedMs;
      if (firedMs.length !== 1) yield `the delay of ${id} fired ${firedMs.length} times`;
      else if (atMs < Math.floor(dueMs) || atMs > dueByMs(enteredMs, deployedMs))
        yield `the delay of ${id} was due at ${dueMs} ms and deployed by ${deployedMs} ms, but fired at ${atMs} ms`;
    }
  },
};

export const DEPLOY_INVARIANTS: readonly ActorInvariant<DeployEvidence>[] = [
  aMigrationAppliesExactlyOnce,
  strandedActorsLoseNothing,
  aChangedDelayCountsFromTheEntry,
];

/** Records a violation as soon as the config appears in a frame or on a disk. */
export function watchForConfig(host: SimulatedHost, violations: ViolationRecorder): void {
  const check = ({ buffer, byteOffset, byteLength }: Uint8Array, where: string): void => {
    if (Buffer.from(buffer, byteOffset, byteLength).includes(CONFIG.token))
      violations.record(new Violation('The config stays in its process', `the config appears in ${where}`));
  };
  host.watchFrames((frame, from) => check(frame, `a frame from ${from}`));
  for (const node of host.nodes)
    for (const disk of [host.diskOf(node), host.storeDiskOf(node)])
      disk.watch({
        put: (_, value) => check(value, `a record of node ${node}`),
        deleted: () => {},
        erased: () => {},
      });
}
