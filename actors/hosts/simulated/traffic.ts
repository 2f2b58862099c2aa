import { CLIENTS } from '../../core/host.ts';
import { messageTypesOf } from '../../encoding/codec.ts';

/** The number of messages of each type that have been sent to nodes, in the order in which the types first appeared. */
export class Traffic {
  readonly fromNodes = new Map<string, number>();
  readonly fromClients = new Map<string, number>();

  note(from: string, frame: Uint8Array): void {
    const counts = from === CLIENTS ? this.fromClients : this.fromNodes;
    for (const type of messageTypesOf(frame)) counts.set(type, (counts.get(type) ?? 0) + 1);
  }
}
