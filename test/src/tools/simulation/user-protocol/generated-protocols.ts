/* Generates finite protocols whose contexts record all that they process, and runs them in the simulator. */
import {
  type Address,
  decode,
  encode,
  type LoadProgram,
  persist,
  persistBehind,
  send,
  sendEarly,
  sendLazily,
} from 'synod/runtime';
import type { ClientOperation, ClusterState, DefinedProtocol } from 'synod/simulation';
import { createMachine, enqueueActions } from 'xstate';
import { CLIENTS } from '../../../../../actors/core/host.ts';
import type { TraceRecord } from '../../../../../actors/core/inspection/trace.ts';
import { type Random, TURN_STEPS } from '../../../../../actors/core/world.ts';
import { pick } from '../../../../../src/tools/simulation/pick.ts';
import { ProgramSystem } from '../../../../../src/tools/simulation/user-protocol/program-system.ts';
import { protocolOf } from './given-program.ts';

const NODES = ['0', '1'];
const ROLES = ['a', 'b'];
const SENDS = { send, early: sendEarly, lazy: sendLazily };
export const CAUSES = ['send', 'early', 'lazy', 'local', 'timer', 'behind', 'start'] as const;
export const FEATURES = [
  'draws',
  'persists',
  'slowTurns',
  'slowDisks',
  'crash',
  'clientLoss',
  'loss',
  'reordering',
  'duplication',
] as const;

export interface Profile {
  readonly causes: readonly (typeof CAUSES)[number][];
  readonly features: readonly (typeof FEATURES)[number][];
}

/** What a role does for one event. The reactions form trees, so every run ends. */
interface Reaction {
  readonly cause: Profile['causes'][number] | 'request';
  readonly parent?: number;
  readonly to: Address;
  readonly delayMs: number;
  readonly draws: boolean;
  readonly persists: boolean;
}

function reactionsFor(random: Random, { causes, features }: Profile): Reaction[] {
  const reactions: Reaction[] = [];
  for (let count = random.integer(4, 5); count > 0; count--) {
    const cause = reactions.length < 2 ? 'request' : pick(random, causes);
    const parent =
      cause === 'request' || cause === 'start' ? undefined : random.integer(0, reactions.length - 1);
    const from = reactions[parent!]?.to;
    const node = cause === 'local' ? from![0] : pick(random, NODES);
    reactions.push({
      cause,
      ...(parent !== undefined && { parent }),
      to: cause === 'timer' || cause === 'behind' ? from! : `${node}/${pick(random, ['a', ...ROLES])}`,
      delayMs: random.integer(1, 6),
      draws: features.includes('draws') && random.next() < 0.3,
      persists: features.includes('persists') && random.next() < 0.6,
    });
  }
  return reactions;
}

function programOf(reactions: readonly Reaction[], onReaction: (reaction: Reaction) => void): LoadProgram {
  const react = enqueueActions(({ context, event, enqueue, self }) => {
    const reaction = reactions[event.token]!;
    onReaction(reaction);
    const log = `${context.log}${event.token}${reaction.draws ? 'xy'[context.random.integer(0, 1)] : ''}`;
    const record = { key: [self.id], value: encode(log) };
    enqueue.assign({ log });
    if (reaction.persists) enqueue(() => persist(record));
    if (reaction.cause === 'request') enqueue(() => send(event.from, { type: 'ok' }));
    for (const [token, { parent, cause, to, delayMs }] of reactions.entries()) {
      if (parent !== event.token) continue;
      if (cause === 'timer') enqueue.raise({ type: 'go', token }, { delay: delayMs });
      else if (cause === 'behind') enqueue(() => persistBehind(token, [record]));
      else enqueue(() => (SENDS[cause as 'send'] ?? send)(to, { type: 'go', token }));
    }
  });
  const role = createMachine({
    context: ({ input }) => ({ ...input }),
    entry: ({ self }) =>
      reactions.flatMap(({ cause, to }, token) =>
        cause === 'start' && to === self.id ? [send(to, { type: 'go', token })] : [],
      ),
    initial: 'even',
    states: {
      even: { on: { '*': { target: 'odd', actions: react } } },
      odd: { on: { '*': { target: 'even', actions: react } } },
    },
  });
  return ({ node, random, journal, store }) => ({
    roles: { a: role, b: role },
    start: ROLES.map((name) => {
      const stored = [journal, store].map((disk) => decode(disk.get([`${node}/${name}`]) ?? encode('')));
      return { role: name, input: { random, log: `(${stored})` } };
    }),
  });
}

/** Returns the values and contexts on each node, or '' for a node that is down. */
export function viewsOf({ actors }: ClusterState): string[] {
  const all = ROLES.flatMap((role) => actors<{ log: string }>(role));
  return NODES.map((name) =>
    all
      .filter(({ node }) => node === name)
      .map(({ value, context }) => `${value} ${context.log}`)
      .join(),
  );
}

/** Derives the bounds of an exploration from the trace of a run. */
class BoundCounter {
  readonly bounds = { timers: 0, crashes: 0, cuts: 0, reorders: 0, batches: 0, overlaps: 0, retries: -2 };
  /** The frames in flight on each link. All requests count as one link. */
  readonly #links = new Map<string, { id: string; length: number; isOvertaken?: true }[]>();
  readonly #nodes = new Map<string, { inputs: number; mailbox: (() => void)[]; wasFlushing: boolean }>();
  #turn: { causes: Reaction['cause'][]; isDuringFlush: boolean } = { causes: [], isDuringFlush: false };

  readonly #hasLazySends: boolean;

  constructor(reactions: readonly Reaction[]) {
    this.#hasLazySends = reactions.some(({ cause }) => cause === 'lazy');
  }

  noteReaction({ cause }: Reaction): void {
    this.#turn.causes.push(cause);
  }

  noteRecord(record: TraceRecord, isFlushing: (node: string) => boolean): void {
    const { bounds } = this;
    if (record.event === 'start')
      this.#nodes.set(record.node, { inputs: 0, mailbox: [], wasFlushing: false });
    if (record.event === 'turn') this.#turn.isDuringFlush = isFlushing(record.node);
    if (record.event === 'crash') {
      const { mailbox, wasFlushing } = this.#nodes.get(record.node)!;
      for (const leave of mailbox) leave();
      bounds.crashes += 1;
      if (wasFlushing) bounds.overlaps += 1;
      if (this.#hasLazySends) bounds.batches += 1;
    }
    if (!('messages' in record) || record.to === CLIENTS) return;
    const {
      event,
      id,
      from,
      to,
      messages: { length },
    } = record;
    const key = from === CLIENTS ? from : from + to;
    const link = this.#links.get(key) ?? [];
    this.#links.set(key, link);
    if (event === 'send') link.push({ id, length });
    if (event === 'send' && from === CLIENTS) bounds.retries += length;
    if (event === 'duplicate') bounds.reorders += length;
    if (event !== 'deliver' && event !== 'drop') return;
    if (event === 'deliver') this.#nodes.get(to)!.inputs += length;
    else if (record.reason === 'lost' && from !== CLIENTS) bounds.cuts += length;
    // A request can still be overtaken in the mailbox, by a request to another node.
    if (event === 'deliver') this.#nodes.get(to)!.mailbox.push(() => this.#leave(key, id));
    else this.#leave(key, id);
  }

  #leave(key: string, id: string): void {
    const link = this.#links.get(key)!;
    const index = link.findIndex((frame) => frame.id === id);
    if (index === -1) return;
    const { isOvertaken, length } = link.splice(index, 1)[0]!;
    if (isOvertaken) this.bounds.reorders += length;
    for (const frame of link.slice(0, index)) frame.isOvertaken = true;
  }

  noteTurnEnd(name: string, isFlushing: boolean): void {
    const { inputs, mailbox, wasFlushing } = this.#nodes.get(name)!;
    for (const leave of mailbox) leave();
    const { causes, isDuringFlush } = this.#turn;
    const timers = causes.filter((cause) => cause === 'timer').length;
    const followUps = causes.filter((cause) => cause === 'behind' || cause === 'lazy').length;
    this.bounds.timers += timers;
    this.bounds.batches += Math.max(0, inputs + timers + followUps - 1) + Number(causes.includes('lazy'));
    if (wasFlushing && (isDuringFlush || causes.includes('behind'))) this.bounds.overlaps += 1;
    this.#nodes.set(name, { inputs: 0, mailbox: [], wasFlushing: isFlushing });
    this.#turn = { causes: [], isDuringFlush: false };
  }
}

export interface SimulatedRun {
  readonly protocol: DefinedProtocol;
  readonly reactions: readonly Reaction[];
  readonly bounds: BoundCounter['bounds'];
  /** The joined {@link viewsOf} at the end of each turn. */
  readonly states: ReadonlySet<string>;
}

/** Generates a protocol, and simulates one run in which the clients issue exactly its operations. */
export async function simulateGenerated(random: Random, profile: Profile): Promise<SimulatedRun> {
  const when = (feature: Profile['features'][number], value: number) =>
    profile.features.includes(feature) ? value : 0;
  const reactions = reactionsFor(random, profile);
  const operations: ClientOperation[] = reactions
    .slice(0, 2)
    .map(({ to }, token) => ({ to, message: { type: 'go', token } }));
  const [counter, states] = [new BoundCounter(reactions), new Set<string>()];
  const invariants = { record: (state: ClusterState) => void states.add(viewsOf(state).join('|')) };
  const { definition } = protocolOf(
    programOf(reactions, (reaction) => counter.noteReaction(reaction)),
    { invariants },
  );
  const isFlushing = (node: string): boolean => system.host.isFlushing(node);
  const world = {
    seed: random.integer(1, 1e9),
    skipIdle: false,
    network: {
      latencyMsMax: 0.1 + when('reordering', 2),
      lossProbability: when('loss', 0.2),
      clientLossProbability: when('clientLoss', 0.2),
      reorderProbability: when('reordering', 0.3),
      duplicateProbability: when('duplication', 0.15),
      reorderMsMax: 8,
    },
    disk: { flushMsMin: 0.01, flushMsMax: 0.01 + when('slowDisks', 6), keptUnflushedProbability: 0.3 },
    trace: (record: TraceRecord) => counter.noteRecord(record, isFlushing),
    onTurn: (node: string) => counter.noteTurnEnd(node, isFlushing(node)),
  };
  await using system: ProgramSystem = new ProgramSystem(definition, {
    seed: world.seed,
    nodes: NODES,
    instruments: [],
    world,
  });
  const { host, cluster } = system;
  const pass = (msMax: number) => host.run(host.clock.now() + 0.01 + random.next() * msMax);
  await host.runWhile(system.start(), 1000);
  for (const node of NODES) host.changePace(node, { turnMsMax: when('slowTurns', 5) });
  const [victim, crash] = [pick(random, NODES), when('crash', random.integer(1, 4))];
  if (crash === 2) host.killAfter(victim, random.integer(0, 1), ['go']);
  if (crash > 2) host.interruptAt(victim, pick(random, TURN_STEPS), 1);
  const responses: Promise<unknown>[] = [];
  for (const { to, message } of operations) {
    responses.push(cluster.request(to as Address, message));
    await pass(3);
  }
  if (crash === 1) await host.runWhile(system.crash(victim), 1000);
  await pass(6);
  if (host.running.includes(victim)) host.disarm(victim);
  else await host.runWhile(system.restart(victim), 1000);
  await host.runWhile(Promise.all(responses), 60_000);
  await host.run(host.clock.now() + 100);
  return {
    protocol: protocolOf(
      programOf(reactions, () => {}),
      { operations },
    ),
    reactions,
    bounds: { ...counter.bounds },
    states,
  };
}
