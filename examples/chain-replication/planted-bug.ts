// The protocol with the bug of the tutorial: an old update shortens the log.
import type { LoadProgram } from 'synod/runtime';
import { defineProtocol } from 'synod/simulation';
import { assign } from 'xstate';
import { program as correctProgram } from './chain.ts';
import { protocol as correct } from './protocol.ts';

const merge = assign(({ context, event }) => ({
  log: [...context.log.slice(0, event.start), ...event.entries],
}));

export const program: LoadProgram = async (context, options) => {
  const { roles, start } = await correctProgram(context, options);
  return { roles: { replica: roles.replica!.provide({ actions: { merge } }) }, start };
};

export const protocol = defineProtocol({ ...correct.definition, program: new URL(import.meta.url) });
