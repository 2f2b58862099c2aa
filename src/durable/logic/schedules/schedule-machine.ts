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
import { parseCron } from '../cron.ts';
import type { EventGate } from '../gated-machine.ts';
import { gates } from '../gated-machine.ts';
import { describeThrown } from '../thrown.ts';
import { misreadingOf } from './cron-dialects.ts';
import {
  CronMisreadError,
  ScheduleBlockedError,
  ScheduleRewoundError,
  ScheduleSkippingError,
} from './errors.ts';
import { hasGoneBack, returnedAt, withNext, withOccurrence } from './planning.ts';

/** A stored schedule may wait for a probe that was dropped, and another host may know a time zone. */
const RETRY_MS = 60_000;
/** Only `runNow` adds a run while another is open. */
const OPEN_RUNS_MAX = 100;
/** The numbers of skips in a row that cause a warning: 3, 30, 300 and so on. */
const WARNED_SKIPS = /^30*$/;
const DAY_MS = 86_400_000;

type Event =
  ScheduleEvent | { readonly type: 'deployed' } | { readonly type: 'missing' } | { readonly type: 'started' };

function gateOf(self: AnyActorRef): EventGate {
  return gates.get(self.system)!;
}

function planned(context: ScheduleContext, self: AnyActorRef, nowMs: number): ScheduleContext {
  const gate = gateOf(self);
  const { cron, timeZone } = context.definition;
  let result: ScheduleContext;
  try {
    result = withNext(context, parseCron(cron, timeZone), nowMs);
  } catch (error) {
    const clockError = describeThrown(error);
    gate.warnOnce(clockError, () => ScheduleBlockedError.ofClock(self.id, clockError));
    return { ...context, nextAt: undefined, clockError };
  }
  if (hasGoneBack(context, nowMs)) warnOfRewind(self, nowMs, result.nextAt!);
  return result;
}

function warnOfRewind(self: AnyActorRef, nowMs: number, nextAt: number): void {
  gateOf(self).warnOnce(
    `rewound ${self.id} ${nowMs}`,
    () => new ScheduleRewoundError(self.id, nowMs, nextAt),
  );
}

/** Makes the planned occurrence due, and plans the next one. */
function advanced(
  context: ScheduleContext,
  self: AnyActorRef,
  nowMs: number,
  definition: StoredDefinition,
): ScheduleContext {
  const fromMs = returnedAt(context, nowMs);
  if (fromMs !== undefined) return planned({ ...context, definition }, self, fromMs);
  return planned({ ...withOccurrence(context, nowMs), definition }, self, nowMs);
}

function definitionAfter(context: ScheduleContext, event: Event): StoredDefinition {
  assertEvent(event, ['set', 'update']);
  return event.type === 'set' ? event.definition : { ...context.definition, ...event.changes };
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
      planNext: assign(({ context, self }) => planned(context, self, gateOf(self).timeMs())),
      takeOccurrence: assign(({ context, self }) =>
        advanced(context, self, gateOf(self).timeMs(), context.definition),
      ),
      // One reading of the clock decides both what is overdue and what is next, so that no occurrence falls between.
      redefine: assign(({ context, event, self }) => {
        const definition = definitionAfter(context, event);
        const nowMs = gateOf(self).timeMs();
        const isOverdue = context.nextAt !== undefined && context.nextAt <= nowMs;
        return isOverdue
          ? advanced(context, self, nowMs, definition)
          : planned({ ...context, definition }, self, nowMs);
      }),
      storeDefinition: assign({ definition: ({ context, event }) => definitionAfter(context, event) }),
      replan: assign(({ context, self }) => {
        const { nextAt, plannedAt } = context;
        const nowMs = gateOf(self).timeMs();
        if (nextAt === undefined || nextAt <= nowMs) return {};
        const result = planned(context, self, nowMs);
        // Without `plannedAt`, only the result shows that the clock was ahead.
        if (plannedAt === undefined && (result.nextAt ?? nextAt) < nextAt)
          warnOfRewind(self, nowMs, result.nextAt!);
        return result;
      }),
      warnOfMisreading: ({ context: { definition }, self }) => {
        const { explanation } = misreadingOf(definition.cron, definition.timeZone) ?? {};
        if (explanation === undefined) return;
        const subject = `the schedule '${self.id}'`;
        gateOf(self).warnOnce(`${subject} ${explanation}`, () => new CronMisreadError(subject, explanation));
      },
      warnOfSkips: ({ context: { skipped }, self }) => {
        const { count, lastAt, activeRun } = skipped!;
        if (!WARNED_SKIPS.test(String(count))) return;
        // A frequent schedule may reach the same count with each of its runs.
        const topic = `skips ${self.id} ${count} ${Math.floor(lastAt / DAY_MS)}`;
        gateOf(self).warnOnce(topic, () => new ScheduleSkippingError(self.id, count, activeRun));
      },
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
            after: {
              next: { target: 'waiting', reenter: true, actions: ['takeOccurrence', 'warnOfMisreading'] },
            },
            on: {
              set: { target: 'waiting', reenter: true, actions: 'redefine' },
              update: { target: 'waiting', reenter: true, actions: 'redefine' },
              replan: { target: 'waiting', reenter: true, actions: 'replan' },
              pause: 'paused',
            },
          },
          paused: {
            entry: assign({ nextAt: undefined, clockError: undefined, due: undefined }),
            on: {
              set: { actions: 'storeDefinition' },
              update: { actions: 'storeDefinition' },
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
                {
                  guard: { type: 'isProbed', params: { isActive: true } },
                  target: 'idle',
                  actions: ['skip', 'warnOfSkips'],
                },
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
            on: { deployed: 'idle', set: 'idle', update: 'idle' },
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
