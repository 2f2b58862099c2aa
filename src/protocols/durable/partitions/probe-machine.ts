import { assign, fromCallback, sendTo, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { actorOf } from '../../../durable/logic/index.ts';

export const PROBE = 'probe';
/** The probe to which the others report their visits. */
export const COLLECTOR = 'collector';

/** Says under which lease a transition was computed. */
export interface Stamp {
  readonly epoch: number;
  /** Whether the leader had already ended the lease. */
  readonly isLate: boolean;
}

export interface ProbeInput {
  readonly run: string;
  readonly id: string;
}

export interface ProbeContext extends ProbeInput {
  readonly visits: number;
  /** The stamp of the latest visit. */
  readonly stamp?: Stamp;
  /** The visits that other probes have reported. */
  readonly reported: readonly string[];
}

export type ProbeEvent = { readonly type: 'visit' | 'report'; readonly id: string };

/** Observes where the code of a probe runs. */
export interface ProbeEnvironment {
  stamp(): Stamp;
  noteVisit(probe: string, visit: string): void;
  /** Records the start of a probe's invocation. Returns a function that records its end. */
  noteInvocation(probe: string): () => void;
}

export type Probe = Statechart<ProbeContext, ProbeEvent, ProbeInput>;

/** Creates a machine whose invocation never ends, so that its actors are in memory whenever their partition runs. */
export function createProbe(environmentOf: (run: string) => ProbeEnvironment): Probe {
  return setup({
    types: {} as { context: ProbeContext; events: ProbeEvent; input: ProbeInput },
    actors: {
      presence: fromCallback<ProbeEvent, ProbeInput>(({ input: { run, id } }) =>
        environmentOf(run).noteInvocation(id),
      ),
    },
  }).createMachine({
    id: PROBE,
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
            ({ self }) => actorOf(self, PROBE, COLLECTOR),
            ({ event }) => ({ type: 'report', id: event.id }),
          ),
        ],
      },
      report: { actions: assign({ reported: ({ context, event }) => [...context.reported, event.id] }) },
    },
  });
}
