// A planted bug: the view change adopts the longest log, whichever view it comes from.
import { defineProtocol } from 'synod/simulation';
import { assign } from 'xstate';
import type { Replica, Step } from './context.ts';
import { protocol as correct } from './protocol.ts';
import { programOf, replica } from './replica.ts';
import { candidatesOf } from './view-change.ts';

function adoptBestLog({ context }: Step): Partial<Replica> {
  const [longest] = candidatesOf(context).sort((a, b) => b.log.length - a.log.length);
  return { log: longest!.log, lastNormalView: context.view };
}

export const program = programOf(replica.provide({ actions: { adoptBestLog: assign(adoptBestLog) } }));

export const protocol = defineProtocol({ ...correct.definition, program: new URL(import.meta.url) });
