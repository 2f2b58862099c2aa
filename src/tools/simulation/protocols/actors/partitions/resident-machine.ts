import { assign, fromCallback, sendTo, setup } from 'xstate';
import { actorOf } from '../../../../../../machines/actor-system/index.ts';
import type { Statechart } from '../../../../../../machines/shared/statechart.ts';

export const RESIDENT = 'resident';
/** The resident to which the others report their visits. */
export const REGISTRAR = 'registrar';

/** Says under which lease a step was computed. */
export interface Stamp {
  readonly epoch: number;
  /** Whether the leader had already ended the lease. */
  readonly isLate: boolean;
}

export interface ResidentInput {
  readonly run: string;
  readonly id: string;
}

export interface ResidentContext extends ResidentInput {
  readonly visits: number;
  /** The stamp of the latest visit. */
  readonly stamp?: Stamp;
  /** The visits that other residents have reported. */
  readonly reported: readonly string[];
}

export type ResidentEvent = { readonly type: 'visit' | 'report'; readonly id: string };

/** Observes where the code of a resident runs. */
export interface ResidentEnvironment {
  stamp(): Stamp;
  noteVisit(resident: string, visit: string): void;
  /** Records the start of a resident's invocation. Returns a function that records its end. */
  noteInvocation(resident: string): () => void;
}

export type Resident = Statechart<ResidentContext, ResidentEvent, ResidentInput>;

/** Creates a machine whose invocation never ends, so that its actors are in memory whenever their partition runs. */
export function createResident(environmentOf: (run: string) => ResidentEnvironment): Resident {
  return setup({
    types: {} as { context: ResidentContext; events: ResidentEvent; input: ResidentInput },
    actors: {
      presence: fromCallback<ResidentEvent, ResidentInput>(({ input: { run, id } }) =>
        environmentOf(run).noteInvocation(id),
      ),
    },
  }).createMachine({
    id: RESIDENT,
    context: ({ input }) => ({ ...input, visits: 0, reported: [] }),
    invoke: { src: 'presence', input: ({ context: { run, id } }) => ({ run, id }) },
    on: {
      visit: {
        actions: [
          assign(({ context }) => ({
            visits: context.visits + 1,
            stamp: environmentOf(context.run).stamp(),
          })),
          ({ context, event }) => environmentOf(context.run).noteVisit(context.id, event.id),
          sendTo(
            ({ self }) => actorOf(self, RESIDENT, REGISTRAR),
            ({ event }) => ({ type: 'report', id: event.id }),
          ),
        ],
      },
      report: { actions: assign({ reported: ({ context, event }) => [...context.reported, event.id] }) },
    },
  });
}
