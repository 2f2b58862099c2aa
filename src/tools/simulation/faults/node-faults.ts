import { type Fault, type Injector, OFTEN } from './fault.ts';

export const crash: Fault = {
  means: 'one node or all nodes crash between two events, and restart',
  unit: OFTEN,
  strengthMax: 3,
  probability: 0.8,
  injections: (weight) => [
    [2 * weight, crashOne],
    [weight / 2, crashAll],
    [weight, crashAndRestartOne],
    [2 * weight, restartOne],
    [2 * weight, restartAll],
  ],
  moves: () => ({ crash: crashOne, reboot: crashAndRestartOne, restart: restartAll }),
};

export const midTurn: Fault = {
  means: 'a node crashes mid-turn: after it receives frames, runs actors, starts a flush or completes it',
  unit: 'turns before the crash',
  strengthMax: 8,
  probability: 0.5,
  injections: (turns) => [
    [2, async (injector) => injector.crashInTurn(injector.randomNode(), upTo(injector, turns))],
    [2, restartOne],
    [1, restartAll],
  ],
};

export const bomb: Fault = {
  means: 'a node crashes immediately after sending a few more protocol messages',
  unit: 'messages',
  strengthMax: 8,
  probability: 0.6,
  injections: (messages) => [
    [2, async (injector) => injector.crashAfter(injector.randomNode(), upTo(injector, messages))],
    [2, restartOne],
    [1, restartAll],
  ],
};

export const slowNode: Fault = {
  means: 'a node runs its turns slowly',
  unit: 'ms per turn',
  strengthMax: 20,
  probability: 0.4,
  injections: (ms) => [
    [
      1,
      async (injector) => {
        const { host, random } = injector;
        const turnMsMax = random.next() < 0.5 ? 0 : random.next() * ms;
        host.changePace(injector.randomNode(), { turnMsMax });
      },
    ],
  ],
};

export const pause: Fault = {
  means: 'a node pauses for a while, then resumes',
  unit: 'ms',
  strengthMax: 400,
  probability: 0.4,
  injections: (ms) => [
    [1, async (injector) => injector.host.pause(injector.randomNode(), injector.random.next() * ms)],
  ],
};

export const longPause: Fault = {
  ...pause,
  means: 'a node pauses for seconds, then resumes',
  strengthMax: 3000,
  probability: 0.12,
  takesTime: true,
};

/** An upper bound on the number of nodes in any experiment. */
const NODES_MAX = 64;

export const drift: Fault = {
  means: 'the clock of each node runs fast or slow at its own rate',
  unit: 'deviation of the clock rate from 1',
  strengthMax: 0.1,
  probability: 0.4,
  world: (deviation, random) => ({
    clockRates: Object.fromEntries(
      Array.from({ length: NODES_MAX }, (_, node) => [node, 1 + (2 * random.next() - 1) * deviation]),
    ),
  }),
};

/** Membership changes. Each protocol provides its own injections for this fault. */
export const members: Fault = {
  means:
    'members are added, removed and replaced, and leadership is transferred; some removed nodes keep running',
  unit: 'frequency relative to other faults',
  strengthMax: 1,
  probability: 0.3,
};

function upTo({ random }: Injector, max: number): number {
  return random.integer(1, Math.max(1, Math.round(max)));
}

async function crashOne(injector: Injector): Promise<void> {
  await injector.crash(injector.randomNode());
}

async function crashAll(injector: Injector): Promise<void> {
  for (const name of injector.nodes) await injector.crash(name);
}

async function crashAndRestartOne(injector: Injector): Promise<void> {
  const name = injector.randomNode();
  await injector.crash(name);
  await injector.restart(name);
}

async function restartOne(injector: Injector): Promise<void> {
  await injector.restart(injector.randomNode());
}

async function restartAll(injector: Injector): Promise<void> {
  for (const name of injector.nodes) await injector.restart(name);
}
