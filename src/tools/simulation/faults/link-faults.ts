import { CLIENTS } from '../../../../actors/core/host.ts';
import { drawMagnitude, pick } from '../pick.ts';
import { type Fault, type Injector, OFTEN } from './fault.ts';

export const cut: Fault = {
  means: 'the link between two nodes is cut, in one or both directions',
  unit: OFTEN,
  strengthMax: 2,
  probability: 0.6,
  injections: (weight) => [
    [weight, cutPair],
    [weight, cutOneWay],
    [weight, healLinks],
  ],
  moves: () => ({ isolate: isolateOne, cut: cutOnlyOne, heal: healLinks }),
};

export const clientCut: Fault = {
  means: 'the link between the clients and a node is cut in one direction',
  unit: OFTEN,
  strengthMax: 2,
  probability: 0.4,
  injections: (weight) => [
    [weight, cutFromClients],
    [weight, healLinks],
  ],
};

export const disconnect: Fault = {
  means: 'clients lose their connection to a node that keeps running, and connect again',
  unit: 'ms',
  strengthMax: 500,
  probability: 0.4,
  injections: (ms) => [
    [2, async (injector) => injector.disconnect(injector.randomNode(), injector.random.next() * ms)],
  ],
};

/** The links of a small cluster without faults carry less than this. */
const BYTES_PER_MS_MAX = 500;

export const bandwidth: Fault = {
  means: 'the links to a node, and perhaps from it, have so little bandwidth that frames queue up',
  unit: 'ms per kB',
  strengthMax: 200,
  probability: 0.25,
  injections: (msPerKb) => [
    [1.5, (injector) => throttleNode(injector, 1000 / msPerKb)],
    [0.5, healLinks],
  ],
};

/** The experiment applies this fault after the others; see slow-world.ts. */
export const slowWorld: Fault = {
  means: 'links and disks stay slow, only a majority heals, and the system must make progress under load',
  unit: 'ms per round trip',
  strengthMax: 1500,
  probability: 0.08,
};

async function throttleNode(injector: Injector, bytesPerMsMin: number): Promise<void> {
  const { host, random } = injector;
  const name = injector.randomNode();
  const bytesPerMs = Math.ceil(
    drawMagnitude(random, bytesPerMsMin, Math.max(bytesPerMsMin, BYTES_PER_MS_MAX)),
  );
  const isBothWays = random.next() < 0.5;
  for (const other of injector.nodes.filter((node) => node !== name)) {
    host.throttle(other, name, bytesPerMs);
    if (isBothWays) host.throttle(name, other, bytesPerMs);
  }
}

async function cutPair(injector: Injector): Promise<void> {
  injector.cut(injector.randomNode(), injector.randomNode());
}

async function cutOneWay(injector: Injector): Promise<void> {
  injector.cutOneWay(injector.randomNode(), injector.randomNode());
}

async function cutFromClients(injector: Injector): Promise<void> {
  const name = injector.randomNode();
  if (injector.random.next() < 0.5) injector.cutOneWay(CLIENTS, name);
  else injector.cutOneWay(name, CLIENTS);
}

/** Returns whether two nodes stay connected, given their indexes in a random order of all `count` nodes. */
type Shape = (a: number, b: number, count: number) => boolean;

/** The topologies that a partition can produce. */
const SHAPES: Readonly<Record<string, Shape>> = {
  //  ∘─∘   ∘─∘─∘
  halves: (a, b, count) => a < count / 2 === b < count / 2,
  //  ∘   ∘─∘─∘─∘
  isolated: (a, b) => a > 0 && b > 0,
  // ∘─∘─(∘)─∘─∘   both sides reach the middle node, but not each other
  bridge: (a, b, count) => {
    const middle = Math.floor(count / 2);
    return a === middle || b === middle || a < middle === b < middle;
  },
  //  ∘─∘─∘─∘─∘
  chain: (a, b) => Math.abs(a - b) === 1,
  // A chain with its ends connected. Each of five nodes reaches a different majority.
  ring: (a, b, count) => Math.abs(a - b) === 1 || Math.abs(a - b) === count - 1,
  // Every node reaches only the central node.
  star: (a, b) => a === 0 || b === 0,
};
const SHAPE_NAMES = Object.keys(SHAPES);

export const partition: Fault = {
  means: `the network is partitioned: ${SHAPE_NAMES.join(', ')}`,
  unit: OFTEN,
  strengthMax: 3,
  probability: 0.6,
  injections: (weight) => [
    [weight, partitionNodes],
    [weight / 2, healLinks],
  ],
  moves: () => ({ isolate: isolateOne, cut: partitionAnew, heal: healLinks }),
};

/**
 * Partitions the network into a random topology. With probability 0.5, links that were already cut stay cut.
 */
async function partitionNodes(injector: Injector): Promise<void> {
  if (injector.random.next() < 0.5) injector.host.mendLinks();
  cutIntoShape(injector);
}

async function partitionAnew(injector: Injector): Promise<void> {
  injector.host.mendLinks();
  cutIntoShape(injector);
}

async function isolateOne(injector: Injector): Promise<void> {
  const name = injector.randomNode();
  injector.host.mendLinks();
  for (const other of injector.nodes) injector.cut(name, other);
}

/** Leaves one link cut, in one or both directions. */
async function cutOnlyOne(injector: Injector): Promise<void> {
  const [from = '', to = from] = injector.shuffled(injector.nodes);
  injector.host.mendLinks();
  injector.cutOneWay(from, to);
  if (injector.random.next() < 0.5) injector.cutOneWay(to, from);
}

function cutIntoShape(injector: Injector): void {
  const { random, nodes } = injector;
  const areConnected = SHAPES[pick(random, SHAPE_NAMES)]!;
  const order = injector.shuffled(nodes);
  order.forEach((name, a) => {
    order.forEach((other, b) => {
      if (a < b && !areConnected(a, b, order.length)) injector.cut(name, other);
    });
  });
}

async function healLinks({ host }: Injector): Promise<void> {
  host.mendLinks();
}
