import { inspectable } from '../../../../actors/core/inspection/inspection.ts';
import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import type { ClusterSample, ElectionTimer, NodeSample } from './samples.ts';

/** Reads the data of a protocol from a node. A node on another thread loads `module`, and calls its export `probe` with `options`. */
export interface Sampler {
  readonly module: string;
  readonly options?: unknown;
  probe(contents: NodeContents): NodeSample;
}

/** What the delays of the built-in elections lead to. */
const ELECTION_DELAYS = new Map([
  ['firstLeaderMs', 'election'],
  ['electionTimeoutMs', 'timeout'],
  ['electionSpreadMs', 'election'],
  ['candidacyMs', 'gives up'],
  ['scoutingMs', 'gives up'],
]);

/** Samples a node without its timer. @param read Returns the data of the protocol. */
export function sampleNode(contents: NodeContents, read: () => Partial<NodeSample> = () => ({})): NodeSample {
  const isUp = contents.running !== undefined;
  try {
    return { isUp, ...read() };
  } catch (error) {
    if (isSynodError(error)) return { isUp, isDamaged: true };
    throw error;
  }
}

const TEXT_LENGTH_MAX = 60;

/** Returns a value as the text of a cell. */
export function valueText(value: unknown): string {
  const plain = inspectable(value);
  const text =
    typeof plain === 'object'
      ? JSON.stringify(plain, (_, part) => (typeof part === 'bigint' ? String(part) : part))
      : String(plain);
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX - 1)}…` : text;
}

export function sampleWorld(world: SimulatedHost, sampler: Sampler | undefined): ClusterSample {
  const nodes = world.nodes.map((node) => {
    const contents = world.contentsOf(node);
    return [node, { ...(sampler?.probe ?? sampleNode)(contents), timer: electionTimerOf(contents) }];
  });
  return { atMs: world.clock.now(), nodes: Object.fromEntries(nodes) };
}

/** In a user's protocol, that is a delay with "election" in its name. */
function electionTimerOf({ running }: NodeContents): ElectionTimer | undefined {
  for (const { event, dueMs, delayMs } of running?.timers ?? []) {
    const [, delay = ''] = /^xstate\.after\.([^.]+)/.exec(event.type) ?? [];
    const label = ELECTION_DELAYS.get(delay) ?? (/election/i.test(delay) ? 'timeout' : undefined);
    if (label !== undefined && Number.isFinite(dueMs))
      return { label, leftMs: dueMs - running!.nowMs, totalMs: delayMs };
  }
  return undefined;
}
