import type { Envelope, Message } from '../../../../actors/core/address.ts';
import { type CopyOptions, inspectable } from '../../../../actors/core/inspection/inspection.ts';
import { unpackFrame } from '../../../../actors/encoding/codec.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { ExperimentRecord } from '../../../traces/experiment-record.ts';
import type { NodeCopy } from '../../../traces/show-contents.ts';
import { type ExperimentOptions, experiment } from '../experiment.ts';
import type { System } from '../system.ts';

/** What a trace omits, by the positions of its records. */
export interface Contents {
  /** The messages of a delivery. A frame that cannot be decoded has no entry. */
  readonly frames: ReadonlyMap<number, readonly Envelope[]>;
  /** The contexts of a node after a turn. A turn in which the node stopped has no entry. */
  readonly states: ReadonlyMap<number, NodeCopy>;
}

/** A change can be anywhere in a long log. The depth also ends circular references. */
const DETAIL: CopyOptions = { depth: 6, itemsMax: 10_000 };

/**
 * Repeats a traced experiment, and copies the contents for the records at the `wanted` positions. Stops at the end
 * of the records, or when the run deviates from them, because the contents would then belong to other events.
 */
export async function observe(
  options: ExperimentOptions,
  records: readonly ExperimentRecord[],
  wanted: ReadonlySet<number>,
): Promise<Contents> {
  const frames = new Map<number, Envelope[]>();
  const states = new Map<number, NodeCopy>();
  const lastTurns = new Map<string, number>();
  let index = -1;
  let hasDeviated = false;
  let isWatching = false;
  const trace = (record: ExperimentRecord): void => {
    index += 1;
    hasDeviated ||= !isSameEvent(record, records[index]);
    if (hasDeviated) throw new Error('the run has left the records');
    if (record.event === 'turn' || record.event === 'start') lastTurns.set(record.node, index);
  };
  // The host passes a frame to its watchers immediately after it has traced the delivery.
  const onFrame = (frame: Uint8Array): void => {
    const envelopes = wanted.has(index) && !hasDeviated ? envelopesIn(frame) : undefined;
    if (envelopes !== undefined) frames.set(index, envelopes);
  };
  const onTurn = (node: string, { host }: System): void => {
    // A frame can only arrive at a node that has run its first turn.
    if (!isWatching) host.watchFrames(onFrame);
    isWatching = true;
    const turn = lastTurns.get(node) ?? -1;
    const copy = wanted.has(turn) && !hasDeviated ? copyOf(host, node) : undefined;
    if (copy !== undefined) states.set(turn, copy);
  };
  // The run ends with the known failure, or with the error of `trace`.
  await experiment({ ...options, trace, onTurn }).catch(() => {});
  return { frames, states };
}

function isSameEvent(record: ExperimentRecord, other: ExperimentRecord | undefined): boolean {
  if (record.event !== other?.event || record.atMs !== other.atMs) return false;
  return record.event !== 'deliver' || record.checksum === (other as typeof record).checksum;
}

function envelopesIn(frame: Uint8Array): Envelope[] | undefined {
  try {
    return unpackFrame(frame).map((envelope) => ({
      ...envelope,
      message: inspectable(envelope.message, DETAIL) as Message,
    }));
  } catch {
    // The receiver reports a malformed frame.
    return undefined;
  }
}

function copyOf(host: SimulatedHost, node: string): NodeCopy | undefined {
  const actors = host.stateOf(node)?.actors.map(({ address, snapshot }) => ({
    address,
    snapshot: { context: Object(inspectable(snapshot.context, DETAIL)) as object },
  }));
  return actors && { actors };
}
