import type { AnyActorRef, AnyStateMachine } from 'xstate';
import {
  assertEvent,
  assign,
  enqueueActions,
  fromCallback,
  setup,
} from '../../../../actors/xstate/library.ts';
import type { ScheduleContext, ScheduleEvent, StoredDefinition } from '../../messages/schedules.ts';
import { runIdOf } from '../../messages/schedules.ts';
import { startActor } from '../addressing.ts';
import { PackedInput, sendCommand } from '../commands.ts';
import { cron } from '../cron.ts';
import type { EventGate } from '../gated-machine.ts';
import { gates } from '../gated-machine.ts';
import { scheduleOf } from '../schedule.ts';
import { describeThrown } from '../thrown.ts';
import { ScheduleBlockedError } from './errors.ts';

/** An earlier release drops a probe, and another host may know a time zone. */
const RETRY_MS = 60_000;
/** Only `runNow` adds a run while another is open. */
const OPEN_RUNS_MAX = 100;

type Event =
  | ScheduleEvent
  | { readonly type: 'deployed' }
  | { readonly type: 'missing' }
  | { readonly type: 'started' };

function gateOf(self: AnyActorRef): EventGate {
  return gates.get(self.system)!;
}

/** An occurrence that has not started yet stands for all later ones. */
function withOccurrence(context: ScheduleContext): ScheduleContext {
  const { definition, nextAt } = context;
  if (nextAt === undefined) return context;
  const { due = { machine: definition.machine, input: definition.input, at: nextAt } } = context;
  return { ...context, due, lastDueAt: nextAt };
}

function withNext(
  context: ScheduleContext,
  self: AnyActorRef,
  nowMs: number = gateOf(self).timeMs(),
): ScheduleContext {
  const { definition, lastDueAt } = context;
  try {
    const { nextMs } = scheduleOf(cron(definition.cron, { timeZone: definition.timeZone }))!;
    return { ...context, nextAt: nextMs(Math.max(nowMs, lastDueAt)), clockError: undefined };
  } catch (error) {
    const clockError = describeThrown(error);
    gateOf(self).warnOnce(clockError, () => ScheduleBlockedError.ofClock(self.id, clockError));
    return { ...context, nextAt: undefined, clockError };
  }
}

/**
 * The statechart of every schedule. `clock` makes an occurrence due, and `run` starts or skips it. The start is stored with the
 * transition that ends the occurrence, so it happens exactly once. Stored schedules depend on the names of these states.
 */
function createScheduleMachine(): AnyStateMachine {
  return setup({
    types: {} as { context: ScheduleContext; events: Event; input: StoredDefinition },
    delays: {
      next: ({ context: { nextAt }, self }) =>
        nextAt === undefined ? RETRY_MS : nextAt - gateOf(self).timeMs(),
    },
    actors: {
      // The code changes only with the executor, and each new executor starts a callback again.
      awaitMachine: fromCallback<Event, { schedule: string; machine: string }>(
        ({ input: { schedule, machine }, self, sendBack }) => {
          const gate = gateOf(self);
          if (gate.hasMachine(machine)) sendBack({ type: 'deployed' });
          else gate.warnOnce(`missing ${machine}`, () => ScheduleBlockedError.ofMachine(schedule, machine));
        },
      ),
    },
    guards: {
      isDue: ({ context }) => context.due !== undefined,
      mayStart: ({ context }) => context.definition.overlaps || context.openRuns.length === 0,
      isProbed: ({ context, event }, { isActive }: { isActive: boolean }) => {
        assertEvent(event, 'probed');
        const isCurrent =
          event.dueAt === context.due!.at && context.openRuns.some(({ id }) => id === event.run);
        return isCurrent && event.isActive === isActive;
      },
    },
    actions: {
      planNext: assign(({ context, self }) => withNext(context, self)),
      takeOccurrence: assign(({ context, self }) => withNext(withOccurrence(context), self)),
      // One reading of the clock decides both what is overdue and what is next, so that no occurrence falls between.
      redefine: assign(({ context, event, self }) => {
        assertEvent(event, 'set');
        const nowMs = gateOf(self).timeMs();
        const isOverdue = context.nextAt !== undefined && context.nextAt <= nowMs;
        const taken = isOverdue ? withOccurrence(context) : context;
        return withNext({ ...taken, definition: event.definition }, self, nowMs);
      }),
      probe: ({ context: { definition, openRuns, due }, self }) => {
        const gate = gateOf(self);
        for (const { machine, id } of definition.overlaps ? [] : openRuns)
          sendCommand(gate.referenceTo(machine, id), {
            type: 'synod.probe',
            by: gate.addressOf(self),
            dueAt: due!.at,
          });
      },
      start: enqueueActions(({ context: { due, definition }, self, enqueue }) => {
        // A deploy that renames the machine sets the schedule too.
        const template = [due!, definition].find(({ machine }) => gateOf(self).hasMachine(machine));
        if (template === undefined) return enqueue.raise({ type: 'missing' });
        const run = { machine: template.machine, id: runIdOf(self.id, due!.at), at: due!.at };
        startActor(self, run.machine, { id: run.id, input: new PackedInput(template.input) });
        enqueue.assign({ due: undefined, skipped: undefined, lastRun: run, openRuns: [run] });
        enqueue.raise({ type: 'started' });
      }),
      skip: assign(({ context: { skipped, openRuns, lastDueAt }, event }) => {
        assertEvent(event, 'probed');
        const activeRun = openRuns.find(({ id }) => id === event.run)!;
        return {
          due: undefined,
          skipped: { count: (skipped?.count ?? 0) + 1, lastAt: lastDueAt, activeRun },
        };
      }),
      noteEnded: assign(({ context, event }) => {
        assertEvent(event, 'probed');
        return { openRuns: context.openRuns.filter(({ id }) => id !== event.run) };
      }),
      noteDriver: assign(({ context, event, self }) => {
        assertEvent(event, 'ran');
        const run = { machine: event.machine, id: event.id, at: Math.floor(gateOf(self).timeMs()) };
        return { lastRun: run, openRuns: [...context.openRuns, run].slice(-OPEN_RUNS_MAX) };
      }),
    },
  }).createMachine({
    id: 'schedule',
    context: ({ input }) => ({
      definition: input,
      nextAt: undefined,
      clockError: undefined,
      lastDueAt: 0,
      due: undefined,
      openRuns: [],
      lastRun: undefined,
      skipped: undefined,
    }),
    type: 'parallel',
    states: {
      clock: {
        entry: 'planNext',
        initial: 'waiting',
        on: { ran: { actions: 'noteDriver' } },
        states: {
          waiting: {
            after: { next: { target: 'waiting', reenter: true, actions: 'takeOccurrence' } },
            on: { set: { target: 'waiting', reenter: true, actions: 'redefine' }, pause: 'paused' },
          },
          paused: {
            entry: assign({ nextAt: undefined, clockError: undefined, due: undefined }),
            on: {
              set: { actions: assign({ definition: ({ event }) => event.definition }) },
              resume: { target: 'waiting', actions: 'planNext' },
            },
          },
        },
      },
      run: {
        initial: 'idle',
        on: { pause: '.idle' },
        states: {
          idle: { always: { guard: 'isDue', target: 'probing' } },
          probing: {
            entry: 'probe',
            always: { guard: 'mayStart', target: 'starting' },
            after: { [RETRY_MS]: 'idle' },
            on: {
              probed: [
                { guard: { type: 'isProbed', params: { isActive: true } }, target: 'idle', actions: 'skip' },
                { guard: { type: 'isProbed', params: { isActive: false } }, actions: 'noteEnded' },
              ],
              ran: 'idle',
            },
          },
          starting: { entry: 'start', on: { started: 'idle', missing: 'blocked' } },
          blocked: {
            invoke: {
              id: 'awaitMachine',
              src: 'awaitMachine',
              input: ({ context, self }) => ({ schedule: self.id, machine: context.definition.machine }),
            },
            on: { deployed: 'idle', set: 'idle' },
          },
        },
      },
    },
  });
}

let created: AnyStateMachine | undefined;

export function scheduleMachine(): AnyStateMachine {
  created ??= createScheduleMachine();
  return created;
}
