import { type Fault, OFTEN } from './fault.ts';

export const halfFlush: Fault = {
  means: 'a crash during a flush leaves only the first of the transactions on disk',
  unit: 'probability per transaction',
  strengthMax: 1,
  probability: 0.5,
  world: (keptUnflushedProbability) => ({ disk: { keptUnflushedProbability } }),
};

export const slowDisk: Fault = {
  means: 'a node flushes slowly',
  unit: 'ms',
  strengthMax: 30,
  probability: 0.4,
  injections: (ms) => [
    [
      1,
      async (injector) => {
        const { host, random } = injector;
        const flushMsMax = 1 + (random.next() < 0.4 ? 0 : random.next() * ms);
        host.changePace(injector.randomNode(), { flushMsMax });
      },
    ],
  ],
};

export const amnesia: Fault = {
  means: 'a node loses its files; never a majority at the same time',
  unit: OFTEN,
  strengthMax: 2,
  probability: 0.15,
  injections: (weight) => [[weight, (injector) => injector.loseFiles(injector.randomNode())]],
};

export const repeatedAmnesia: Fault = {
  means: 'the same node loses its files again and again, also while it recovers',
  unit: OFTEN,
  strengthMax: 6,
  probability: 0.1,
  injections: (weight) => [
    [weight, (injector) => injector.loseFilesAgain()],
    [weight, (injector) => injector.interruptRecovery()],
  ],
};

export const torn: Fault = {
  means: 'a node crashes during a write, leaving a partial, corrupt transaction; never on a majority',
  unit: OFTEN,
  strengthMax: 2,
  probability: 0.15,
  injections: (weight) => [[weight, (injector) => injector.tearWrite(injector.randomNode())]],
};

export const rot: Fault = {
  means: 'a journal or store record of a running or stopped node is corrupted; never on a majority',
  unit: OFTEN,
  strengthMax: 2,
  probability: 0.15,
  injections: (weight) => [[weight, async (injector) => injector.corrupt(injector.randomNode())]],
};

export const volatile: Fault = {
  means: 'nodes run in memory and lose their state in a crash; never a majority at the same time',
  unit: 'on or off',
  strengthMax: 1,
  probability: 0.1,
  world: () => ({ journal: 'memory' }),
};

/** Each protocol provides its own injections for this fault, because its checks must go back too. */
export const restore: Fault = {
  means:
    'all disks are copied at one moment, and all nodes later restart from the copy while their clients live on',
  unit: OFTEN,
  strengthMax: 3,
  probability: 0.2,
};
