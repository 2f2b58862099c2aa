import { type Effect, type Effects, send } from '../../../../../../actors/core/effects.ts';
import type {
  Presume,
  TwoPhaseCommitSettings,
} from '../../../../../../machines/two-phase-commit/settings.ts';
import {
  forTwoPhaseCommit,
  type OpenTwoPhaseCommit,
} from '../../../../../../src/protocols/shared/instruments.ts';
import type { Strengths } from '../../../../../../src/tools/simulation/faults/index.ts';
import {
  type Instrument,
  replaceAction,
  watchActions,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';

/** An injected bug, with the presumption under which it causes a violation. */
export interface TwoPhaseBug {
  readonly what: string;
  readonly presume: Presume;
  readonly instrument: Instrument;
  readonly settings?: Partial<TwoPhaseCommitSettings>;
  /** The faults that are required to expose the bug, or that expose it soonest. */
  readonly faults?: Strengths;
}

function bug(what: string, presume: Presume, plant: (program: OpenTwoPhaseCommit) => void): TwoPhaseBug {
  return { what, presume, instrument: forTwoPhaseCommit(plant) };
}

/**
 * Defines a bug that appears when followers ask each other for the decision because the leader is
 * unreachable.
 */
function inquiryBug(what: string, plant: (program: OpenTwoPhaseCommit) => void): TwoPhaseBug {
  return { ...bug(what, 'nothing', plant), settings: { decisionTimeoutMs: 10, retryMs: 5, retryMsMax: 20 } };
}

/** Defines a bug that appears while followers join or lose their disks. */
function joinBug(what: string, faults: Strengths, plant: (program: OpenTwoPhaseCommit) => void): TwoPhaseBug {
  return { ...bug(what, 'nothing', plant), faults, settings: { pageBytesMax: 100 } };
}

function toArray(effects: Effects): readonly Effect[] {
  if (effects === undefined) return [];
  return 'effect' in effects ? [effects] : effects;
}

function withoutRecords(effects: Effects): Effect[] {
  return toArray(effects).filter(({ effect }) => effect !== 'persist');
}

/** Returns a function that drops all journal writes of an action. */
function unrecorded(role: string, action: string): (program: OpenTwoPhaseCommit) => void {
  return (program) => {
    if (program.roles[role] === undefined) return;
    replaceAction(program, role, action, (args, original) => withoutRecords(original(args)));
  };
}

const JOIN_FAULTS: Strengths = { members: 1, volatile: 0 };
const DISK_LOSS_FAULTS: Strengths = { volatile: 1, crash: 3 };

export const TWO_PHASE_BUGS: readonly TwoPhaseBug[] = [
  bug('the leader sends a decision without recording it', 'nothing', unrecorded('leader', 'decide')),
  bug('the leader sends a decision without recording it', 'abort', unrecorded('leader', 'decide')),
  bug('the leader requests votes without recording BEGIN', 'commit', unrecorded('leader', 'recordBegin')),
  bug('the leader does not record its incarnation', 'nothing', unrecorded('coordinator', 'recover')),
  bug('a follower votes yes without recording READY', 'nothing', unrecorded('follower', 'recordReady')),
  bug(
    'a follower acknowledges a commit without recording it',
    'nothing',
    unrecorded('follower', 'recordCommit'),
  ),
  inquiryBug('a follower promises to abort without recording it', (program) => {
    if (program.roles.participant === undefined) return;
    unrecorded('follower', 'recordPromisedAbort')(program);
    replaceAction(program, 'participant', 'answerDecisionReq', (args, original) => {
      const { kept } = args.context;
      const wasKnown = kept.has(args.event.group);
      const effects = withoutRecords(original(args));
      if (!wasKnown) kept.delete(args.event.group);
      return effects;
    });
  }),
  inquiryBug('a follower in doubt responds with ABORT', (program) => {
    if (program.roles.follower === undefined) return;
    replaceAction(program, 'follower', 'replyUncertain', ({ context, event }) =>
      send(event.asker, { type: 'ABORT', group: context.group.id, mark: 0 }),
    );
  }),
  bug('a follower votes yes without checking its store', 'nothing', (program) => {
    if (program.roles.follower === undefined) return;
    replaceAction(program, 'follower', 'vote', (args, original) => {
      original(args);
      args.context.group.vote = [];
      return undefined;
    });
  }),
  bug('a follower locks nothing', 'nothing', (program) => {
    const { participant } = program.inputs;
    if (participant === undefined) return;
    const { locks } = participant.state;
    locks.request = (owner) => {
      owner.missing = 0;
      return true;
    };
    locks.release = () => [];
  }),
  bug('the leader locks nothing', 'nothing', (program) => {
    if (program.roles.coordinator === undefined) return;
    watchActions(program, 'coordinator', ['admitTransactions'], ({ context }) => {
      context.locks.request = () => true;
      context.locks.release = () => [];
    });
  }),
  bug('the leader reports open groups as ended', 'abort', (program) => {
    if (program.roles.coordinator === undefined) return;
    replaceAction(program, 'coordinator', 'answerEndReq', ({ context, event }) =>
      send(event.from, { type: 'END', mark: context.groups.mark + 2 }),
    );
  }),
  bug('a follower forgets its low-water mark', 'commit', (program) => {
    const { participant } = program.inputs;
    if (participant === undefined) return;
    const { journal } = participant.state;
    participant.state.mark = 0;
    journal.raiseMark = () => {};
    watchActions(program, 'participant', ['startGroup'], ({ context }) => {
      context.state.mark = 0;
    });
  }),
  bug('a follower serves reads of locked keys', 'nothing', (program) => {
    const { participant } = program.inputs;
    if (participant !== undefined) participant.state.locks.areReadable = () => true;
  }),
  bug('the leader ends a group before all have acknowledged', 'nothing', (program) => {
    if (program.roles.leader === undefined) return;
    watchActions(program, 'leader', ['sendDecision'], ({ context }) => {
      for (const node of context.group.participants.slice(1)) context.group.acknowledged.add(node);
    });
  }),
  joinBug('the leader sends no commits to a joining node', JOIN_FAULTS, (program) => {
    if (program.roles.coordinator === undefined) return;
    watchActions(program, 'coordinator', ['beginGroups'], ({ context }) => {
      if (context.learner !== undefined) context.learner.isActive = false;
    });
  }),
  joinBug('a follower sends its store before earlier groups have ended', JOIN_FAULTS, (program) => {
    if (program.roles.participant === undefined) return;
    replaceAction(program, 'participant', 'sendRecords', (args, original) => {
      const { state } = args.context;
      const { mark } = state;
      state.mark = Number.MAX_SAFE_INTEGER;
      const effects = original(args);
      state.mark = mark;
      return effects;
    });
  }),
  joinBug('a joining node overwrites a newer value with an older one', JOIN_FAULTS, (program) => {
    if (program.roles.newcomer === undefined) return;
    replaceAction(program, 'newcomer', 'storeFetched', (args, original) => {
      for (const [key, version, value] of args.event.entries)
        args.context.state.store.put(key, version, value);
      return original(args);
    });
  }),
  joinBug('a follower keeps voting after losing its journal', DISK_LOSS_FAULTS, (program) => {
    const { participant } = program.inputs;
    if (participant === undefined) return;
    participant.state.membership = { state: 'member', attempt: 0, first: 0 };
    delete (program.inputs as Record<string, unknown>).newcomer;
  }),
  joinBug('the leader admits a node while groups are open', JOIN_FAULTS, (program) => {
    if (program.roles.coordinator === undefined) return;
    watchActions(program, 'coordinator', ['pauseGroups'], ({ context }) => {
      for (const { id } of context.groups.describe().map(({ group }: { group: number }) => ({ id: group })))
        context.groups.get(id).learner = undefined;
      Object.defineProperty(context.groups, 'size', { get: () => 0, configurable: true });
    });
    watchActions(program, 'coordinator', ['addParticipant', 'abandonLearner'], ({ context }) => {
      delete context.groups.size;
    });
  }),
];
