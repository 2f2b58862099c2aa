import type { LoadProgram } from 'synod/runtime';
import { type DefinedProtocol, defineProtocol, type ProtocolDefinition } from 'synod/simulation';

// A loader may give the test and the nodes separate copies of this module.
const shared = globalThis as { givenPrograms?: LoadProgram[] };
shared.givenPrograms ??= [];
const programs = shared.givenPrograms;

export const program: LoadProgram = (context, index) => programs[index as number]!(context, undefined);

/** Defines a protocol whose program is a function of the test. It runs only on this thread. */
export function protocolOf(load: LoadProgram, changes: Partial<ProtocolDefinition> = {}): DefinedProtocol {
  return defineProtocol({
    name: 'given',
    program: import.meta.url,
    options: programs.push(load) - 1,
    messages: ['go'],
    sizes: [2],
    faults: [],
    workload: ({ request }) => request('0/peer', { type: 'go' }),
    operations: [{ to: '0/peer', message: { type: 'go' } }],
    ...changes,
  });
}
