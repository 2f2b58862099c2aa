import type { AnyStateMachine } from 'xstate';
import { assign, createMachine } from '../../../../actors/xstate/library.ts';
import { actorOf } from '../../../durable/logic/index.ts';
import { clockOf } from '../simulated-machines.ts';

/** The state in which a member stays. Version 2 cannot read `legacy` members. */
export type MemberKind = 'plain' | 'legacy' | 'waiting';

export interface MemberInput {
  readonly run: string;
  readonly kind: MemberKind;
}

export interface MemberContext extends MemberInput {
  /** The ids of the processed notes. */
  readonly log: readonly string[];
  readonly migrations: number;
  readonly enteredMs: number;
  /** The times at which the delay of `waiting` has fired. */
  readonly firedMs: readonly number[];
}

export interface Note {
  readonly type: 'note';
  readonly id: string;
  readonly member: string;
}

/** The config of every release. */
export const CONFIG = { token: 'a token that must stay in its process' } as const;
/** The delay of `waiting` in version 3. In earlier versions, it outlasts the experiment. */
export const CHANGED_DELAY_MS = 2000;
const FIRST_DELAY_MS = 3_600_000;

export function createMember(version: 1 | 2 | 3): AnyStateMachine {
  const legacy = version === 1 ? 'legacy' : 'archived';
  return createMachine({
    types: {} as { context: MemberContext; events: Note; input: MemberInput },
    id: 'member',
    version: String(version),
    context: ({ input }) => ({
      ...input,
      log: [],
      migrations: 0,
      enteredMs: clockOf(input.run).now(),
      firedMs: [],
    }),
    initial: 'new',
    states: {
      new: {
        always: [
          { guard: ({ context }) => context.kind === 'legacy', target: legacy },
          { guard: ({ context }) => context.kind === 'waiting', target: 'waiting' },
          { target: 'plain' },
        ],
      },
      plain: {},
      [legacy]: {},
      waiting: {
        after: {
          [version === 3 ? CHANGED_DELAY_MS : FIRST_DELAY_MS]: {
            actions: assign({ firedMs: ({ context }) => [...context.firedMs, clockOf(context.run).now()] }),
          },
        },
      },
    },
    on: { note: { actions: 'append' } },
  });
}

/** Forwards notes, because a stranded member rejects callers but keeps the events of other actors. */
export const courier: AnyStateMachine = createMachine({
  types: {} as { events: Note },
  id: 'courier',
  on: { note: { actions: ({ self, event }) => actorOf(self, 'member', event.member).send(event) } },
});

/** Implements `append`. A member that lacks the implementation or the config loses its notes. */
export function provide({ token }: { readonly token: string }): object {
  const log = ({ context, event }: { context: MemberContext; event: Note }): readonly string[] =>
    token === CONFIG.token ? [...context.log, event.id] : context.log;
  return { member: { actions: { append: assign({ log }) } } };
}

/** Converts a snapshot of version 1 or 2, and counts how often it was applied. */
export function migrateMember(snapshot: unknown): unknown {
  const { value, context } = snapshot as { readonly value: string; readonly context: MemberContext };
  return {
    ...(snapshot as object),
    value: value === 'legacy' ? 'archived' : value,
    context: { ...context, migrations: context.migrations + 1 },
  };
}
