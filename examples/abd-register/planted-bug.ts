// The register with a classic bug: a read returns the newest version without storing it on a majority.
import type { LoadProgram } from 'synod/runtime';
import { defineProtocol } from 'synod/simulation';
import { program as correctProgram, operation } from './abd.ts';
import { protocol as correct } from './protocol.ts';

export const program: LoadProgram = async (context, options) => {
  const { roles, start } = await correctProgram(context, options);
  const hasty = operation.provide({
    guards: { maySkipStore: ({ context }) => context.request.type === 'read' },
  });
  return { roles: { ...roles, operation: hasty }, start };
};

export const protocol = defineProtocol({ ...correct.definition, program: new URL(import.meta.url) });
