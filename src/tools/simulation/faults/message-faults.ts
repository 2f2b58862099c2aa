import { CLIENTS } from '../../../../actors/core/host.ts';
import { CALM_NETWORK, type NetworkSettings } from '../../../../actors/hosts/simulated/index.ts';
import { drawMagnitude } from '../pick.ts';
import type { Fault, Injector } from './fault.ts';

/**
 * Creates a fault that occasionally changes a network setting, either to 0 or to a random value up to the
 * fault's strength.
 */
function networkFault(
  description: string,
  unit: string,
  strengthMax: number,
  changes: (strength: number) => Partial<NetworkSettings>,
): Fault {
  return {
    means: description,
    unit,
    strengthMax,
    probability: 0.6,
    injections: (strength) => [
      [
        0.5,
        async ({ host, random }) => {
          host.changeNetwork(changes(random.next() < 0.5 ? 0 : random.next() * strength));
        },
      ],
    ],
  };
}

const PROBABILITY = 'probability per frame';

export const loss: Fault = {
  ...networkFault('frames between nodes are lost', PROBABILITY, 0.2, (lossProbability) => ({
    lossProbability,
  })),
  moves: () => ({ drop: dropTypes, pass: async ({ host }) => host.dropMessages({ types: [] }) }),
};

/** Drops all messages of one or two types, to one node or to all. */
async function dropTypes(injector: Injector): Promise<void> {
  const { host, random } = injector;
  const receiver = injector.randomNode();
  const drawn = Array.from({ length: random.integer(1, 2) }, () => injector.randomStep() ?? []);
  host.dropMessages({ types: [...new Set(drawn.flat())], ...(random.next() < 0.5 && { receiver }) });
}

export const clientLoss = networkFault(
  'frames between clients and nodes are lost',
  PROBABILITY,
  0.2,
  (clientLossProbability) => ({ clientLossProbability }),
);

export const delay = networkFault('frames are delayed', 'ms', 10, (delayMs) => ({
  latencyMsMax: 0.5 + delayMs,
}));

export const duplication = networkFault('frames arrive twice', PROBABILITY, 0.2, (duplicateProbability) => ({
  duplicateProbability,
}));

export const reordering = networkFault(
  'frames are delayed so that later frames overtake them',
  PROBABILITY,
  0.3,
  (reorderProbability) => ({ reorderProbability }),
);

/**
 * Delivers a message, or a copy of it, long after later messages. Rare protocol bugs often depend on such a
 * delay.
 */
export const late: Fault = {
  means: 'individual messages, or all reordered and duplicated messages, arrive late',
  unit: 'ms',
  strengthMax: 2000,
  probability: 0.4,
  injections: (ms) => [
    [1, (injector) => delayOne(injector, injector.randomNode(), ms)],
    [0.5, (injector) => delayOne(injector, CLIENTS, ms)],
    // Has no effect on its own, but makes `duplication` and `reordering` more severe.
    [
      0.3,
      async ({ host, random }) =>
        host.changeNetwork({ reorderMsMax: CALM_NETWORK.reorderMsMax + random.next() ** 2 * ms }),
    ],
  ],
  moves: (ms) => ({ repeat: (injector) => repeatFrames(injector, ms) }),
};

const REPEATED_FRAMES_MAX = 48;

/** Repeats one old frame or many. A stale frame often does harm only in a state that another stale frame has caused. */
async function repeatFrames({ host, random }: Injector, ageMsMax: number): Promise<void> {
  host.repeatFrame(random, ageMsMax);
  const others = Math.floor(random.next() ** 2 * REPEATED_FRAMES_MAX);
  for (let count = 0; count < others; count++) host.repeatFrame(random, ageMsMax);
}

export const echo: Fault = {
  means: 'frames of every kind arrive again, up to seconds later',
  unit: 'ms',
  strengthMax: 2000,
  probability: 0.25,
  takesTime: true,
  world: (echoMsMax, random) => ({
    network: { echoMsMax, echoProbability: drawMagnitude(random, 0.03, 0.6) },
  }),
};

async function delayOne(injector: Injector, from: string, msMax: number): Promise<void> {
  const to = injector.randomNode();
  const isCopy = injector.random.next() < 0.5;
  // Favor short delays, which reveal as many bugs as long ones.
  const share = injector.random.next() ** 2;
  const type = from === CLIENTS ? injector.randomOrder() : injector.randomStep();
  injector.host.delayNext({ from, to, type, isCopy, delayMs: 1 + share * msMax });
}
