// Adds the missing migration, and shortens a delay.
import type { AnyStateMachine } from 'xstate';
import type { Migrate } from '../../../durable/executor/module/machines-module.ts';
import { createMember, migrateMember } from './member-machine.ts';

export * from '../simulated-machines.ts';
export { courier, provide } from './member-machine.ts';

export const member: AnyStateMachine = createMember(3);
export const migrations: Readonly<Record<string, Migrate>> = { member: migrateMember };
