import type { TraceRecord } from '../../../../actors/hosts/simulated/index.ts';

/**
 * Counts the bytes of all frames between servers while `isOn` is true, grouped by the message types in each
 * frame.
 */
export class Meter {
  isOn = false;
  bytes = 0;
  readonly byType = new Map<string, number>();

  readonly trace = (record: TraceRecord) => {
    if (!this.isOn || !('bytes' in record) || record.from === 'clients' || record.to === 'clients') return;
    if (record.event !== 'deliver' && record.event !== 'drop') return;
    this.bytes += record.bytes;
    const types = [...new Set(record.messages)].sort().join('+');
    this.byType.set(types, (this.byType.get(types) ?? 0) + record.bytes);
  };
}
