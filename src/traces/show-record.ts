import type { StateChange } from '../../actors/core/inspection/trace.ts';
import type { ExperimentRecord } from './experiment-record.ts';

/** Formats an event as one line, for example `  1204.311 ms  1 → 2: p2a`. */
export function showRecord(record: ExperimentRecord): string {
  return showAt(record.atMs, describeEvent(record));
}

/** Puts a time before a string, as {@link showRecord} does. */
export function showAt(atMs: number, text: string): string {
  return `${atMs.toFixed(3).padStart(11)} ms  ${text}`;
}

const TYPES_SHOWN_MAX = 32;

function listed(types: readonly string[]): string {
  const omitted = types.length - TYPES_SHOWN_MAX;
  return types.slice(0, TYPES_SHOWN_MAX).join(', ') + (omitted > 0 ? ` and ${omitted} more` : '');
}

/** Formats an event without its timestamp. */
export function describeEvent(record: ExperimentRecord): string {
  switch (record.event) {
    case 'send':
      return `${record.from} sends to ${record.to}: ${listed(record.messages)}`;
    case 'deliver':
      return `${record.from} → ${record.to}: ${listed(record.messages)}`;
    case 'drop':
      return `${record.from} ⇢ ${record.to}: ${listed(record.messages)} (${record.reason})`;
    case 'duplicate':
      return `${record.from} → ${record.to}: ${listed(record.messages)} (will arrive twice)`;
    case 'reorder':
      return `${record.from} → ${record.to}: ${listed(record.messages)} (delayed)`;
    case 'turn':
      return `${record.node} runs a turn`;
    case 'timer':
      return `${record.node}: a timer is due`;
    case 'flush':
      return `${record.node} has flushed ${record.transactions} transaction(s)`;
    case 'state':
      return showState(record);
    case 'start':
      return `${record.node} starts, incarnation ${record.life}`;
    case 'crash':
      return `${record.node} stops (${record.reason})${unflushed(record)}`;
    case 'pace':
      return `${record.node}: turns take up to ${record.turnMsMax} ms, flushes ${record.flushMsMax} ms`;
    case 'pause':
      return `${record.node} pauses for ${record.ms} ms`;
    case 'damage':
      return `${record.node}: its ${record.disk} is damaged (${record.how})`;
    case 'network':
      return `the network changes: ${JSON.stringify(record.changes)}`;
    case 'member':
      return `${record.node} is ${record.present ? 'added' : 'removed'}`;
    case 'link':
      return `the link ${record.from} → ${record.to} is ${record.connected ? 'restored' : 'cut'}`;
    case 'degrade':
      return `the link ${record.from} → ${record.to} has a loss rate of ${record.lossProbability} and a delay of ${record.delayMs} ms`;
    case 'throttle': {
      const limit = record.bytesPerMs === 0 ? 'has its full bandwidth' : `carries ${record.bytesPerMs} kB/s`;
      return `the link ${record.from} → ${record.to} ${limit}`;
    }
    case 'late': {
      const subject = record.type === '' ? 'next message' : record.type;
      const arrival = record.isCopy ? 'will arrive again' : 'will arrive';
      return `the ${subject} ${record.from} → ${record.to} ${arrival} ${record.delayMs.toFixed(1)} ms late`;
    }
    case 'filter': {
      if (record.types.length === 0) return 'no type of message is dropped any more';
      return `every ${record.types.join(' and ')}${record.receiver === undefined ? '' : ` to ${record.receiver}`} is dropped`;
    }
    case 'repeat':
      return `the ${record.types.join(', ')} ${record.from} → ${record.to} of ${record.sentMs.toFixed(1)} ms is repeated`;
    case 'begin':
      return `${record.nodes} nodes; faults: ${Object.keys(record.faults).join(', ') || 'none'}`;
    case 'strike':
      return `fault injected: ${record.fault}`;
    case 'struck':
      return 'fault injection complete';
    case 'calm':
      return record.powerFails ? 'power failure: all nodes crash' : 'fault injection stops';
    case 'step':
      return record.isPending ? `later: ${record.text}` : record.text;
  }
}

function showState({ actor, on, before, after }: StateChange): string {
  if (before === null) return `${actor} starts: ${showValue(after)}`;
  if (after === null) return `${actor} is removed`;
  return `${actor}: ${describeStateChange({ before, after })} (${on})`;
}

/** Formats the change of a state value, for example `candidate → leader`. */
export function describeStateChange({ before, after }: Pick<StateChange, 'before' | 'after'>): string {
  return changedRegions(before, after).map(showValue).join(' → ');
}

/** Returns the regions of a parallel state that changed, with their values before and after. */
function changedRegions(before: unknown, after: unknown): readonly [unknown, unknown] {
  if (!isRegions(before) || !isRegions(after)) return [before, after];
  const changed = Object.keys(after).filter(
    (region) => JSON.stringify(before[region]) !== JSON.stringify(after[region]),
  );
  const part = (of: typeof after) => Object.fromEntries(changed.map((region) => [region, of[region]]));
  return Object.keys(before).length === Object.keys(after).length && changed.every((name) => name in before)
    ? [part(before), part(after)]
    : [before, after];
}

/** Formats a state value as dotted XState paths, with the regions of a parallel state separated by spaces. */
export function showValue(value: unknown): string {
  return pathsOf(value).join(' ') || '(no child states)';
}

function pathsOf(value: unknown): string[] {
  if (!isRegions(value)) return [typeof value === 'string' ? value : JSON.stringify(value)];
  return Object.entries(value).flatMap(([region, inner]) => {
    const paths = pathsOf(inner);
    return paths.length === 0 ? [region] : paths.map((path) => `${region}.${path}`);
  });
}

function isRegions(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

function unflushed({ lost, kept }: { readonly lost?: number; readonly kept?: number }): string {
  return lost === undefined ? '' : `; unflushed: ${lost} lost, ${kept} kept`;
}
