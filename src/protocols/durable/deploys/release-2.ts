// Renames a state without a migration, which strands the members that are in it.
import type { AnyStateMachine } from 'xstate';
import { createMember } from './member-machine.ts';

export * from '../simulated-machines.ts';
export { courier, provide } from './member-machine.ts';

export const member: AnyStateMachine = createMember(2);
