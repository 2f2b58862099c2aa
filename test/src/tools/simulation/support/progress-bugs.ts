import { Node } from '../../../../../actors/core/node.ts';
import { Releases } from '../../../../../actors/core/releases.ts';
import { ResponseTimes } from '../../../../../actors/core/response-times.ts';
import { SlowDisk } from '../../../../../actors/core/slow-disk.ts';
import { Timeouts } from '../../../../../actors/core/timeouts.ts';
import { LAG } from '../../../../../machines/paxos/replica/replica-catch-up.ts';
import { emptyTail } from '../../../../../machines/replication/snapshots/snapshot-tail.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { patch } from './actor-bugs.ts';
import type { FixedBug } from './fixed-bugs/fixed-bug.ts';

function patchGetter(prototype: object, name: string, change: (value: never) => unknown): Disposable {
  const original = Object.getOwnPropertyDescriptor(prototype, name)!;
  Object.defineProperty(prototype, name, {
    ...original,
    get() {
      return change(original.get!.call(this) as never);
    },
  });
  return { [Symbol.dispose]: () => void Object.defineProperty(prototype, name, original) };
}

/** Keeps the timers whose events contain one of these texts at the lengths of their settings. */
function fixTimers(...texts: readonly string[]): () => Disposable {
  const { dueMsOf } = Timeouts.prototype;
  return () =>
    patch(Timeouts.prototype, {
      dueMsOf(this: Timeouts, timer) {
        return texts.some((text) => timer.event.type.includes(text))
          ? timer.dueMs
          : dueMsOf.call(this, timer);
      },
    });
}

/** The node also keeps taking turns, because its silence would otherwise cause an election. */
function ignoreSlowDisk(): Disposable {
  const patches = new DisposableStack();
  patches.use(patchGetter(SlowDisk.prototype, 'successors', () => []));
  patches.use(patchGetter(Releases.prototype, 'waiting', (turns: number) => Math.min(turns, 1)));
  return patches;
}

const forgetProposed: Instrument = (program) => {
  for (const action of ['submit', 'answerInquiry'])
    replaceAction(program, 'replica', action, (args, original) => {
      args.context.proposed.clear();
      return original(args);
    });
};

const repeatVoteRequests: Instrument = (program) => {
  if (!('leader' in program.roles)) return;
  replaceAction(program, 'leader', 'requestVotes', (args, original) => {
    args.context.attempts = 0;
    return original(args);
  });
};

/** Faults that have stalled a cluster on slow links or disks, planted again. */
export const PROGRESS_BUGS: readonly FixedBug[] = [
  { what: 'a candidacy has a fixed length', protocol: 'raft', patch: fixTimers('candidacyMs') },
  { what: 'a pre-vote has a fixed length', protocol: 'paxos', patch: fixTimers('preVoteMs') },
  { what: 'phase 1 has a fixed length', protocol: 'paxos', patch: fixTimers('scoutingMs') },
  {
    what: 'phase 1 of the coordinator has a fixed length',
    protocol: 'paxos-commit',
    patch: fixTimers('scoutingMs'),
  },
  { what: 'the wait for a vote has a fixed length', protocol: '2pc', patch: fixTimers('voteTimeoutMs') },
  {
    what: 'one election timeout covers a whole transfer of the lead',
    protocol: 'raft',
    patch: fixTimers('toSuccessor'),
    instrument: (program) => replaceGuard(program, 'server', 'mayTransferSucceed', () => false),
  },
  { what: 'a client resends the writes that the leader has', protocol: 'raft', instrument: forgetProposed },
  { what: 'a vote request is repeated on a timer', protocol: '2pc', instrument: repeatVoteRequests },
  {
    what: 'a leader drops the entries that follow a snapshot in transit',
    protocol: 'raft',
    instrument: (program) =>
      replaceAction(program, 'server', 'compactLog', (args, original) => {
        const effects = original(args);
        args.context.tail = emptyTail();
        return effects;
      }),
  },
  {
    what: 'a steady stream of large frames postpones the request for decisions',
    protocol: 'paxos',
    patch() {
      const patches = new DisposableStack();
      patches.use(patch(ResponseTimes.prototype, { hasEchoed: () => false }));
      patches.use(patch(LAG, { awaitsTransfers: true }));
      return patches;
    },
  },
  { what: 'a Paxos leader keeps the lead with a stopped disk', protocol: 'paxos', patch: ignoreSlowDisk },
  { what: 'a Raft leader keeps the lead with a stopped disk', protocol: 'raft', patch: ignoreSlowDisk },
  {
    what: 'a follower does not relay responses',
    protocol: 'raft',
    instrument: (program) => replaceAction(program, 'replica', 'relay', () => undefined),
  },
  {
    what: 'a repaired node counts as one without files',
    protocol: 'raft',
    patch: () => patchGetter(Node.prototype, 'isRepairing', () => undefined),
    tuning: { faults: { amnesia: 2, 'slow-world': 0 } },
  },
];
