import { createActorSystem } from 'synod';
import { createMachine } from 'xstate';

export const machine = createMachine({});

/** Reproduces the mistake of defining the machines and starting the system in the same module. */
export const started = (async () => createActorSystem({ machines: new URL(import.meta.url), threads: 1 }))();
