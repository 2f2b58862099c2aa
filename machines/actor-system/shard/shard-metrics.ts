/** Counts what the actors of a shard have done since the shard started. */
export class ShardMetrics {
  /** The number of processed events, by machine. */
  readonly events: Map<string, number> = new Map();

  noteEvent(machine: string): void {
    this.events.set(machine, (this.events.get(machine) ?? 0) + 1);
  }
}
