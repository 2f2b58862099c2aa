// The machines module with which nodes start if the experiment has deploys.
import type { AnyStateMachine } from 'xstate';
import { createMember } from './member-machine.ts';

export * from '../simulated-machines.ts';
export { courier, provide } from './member-machine.ts';

export const member: AnyStateMachine = createMember(1);
