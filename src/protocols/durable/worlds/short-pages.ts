import type { Envelope } from '../../../../actors/core/address.ts';
import { packFrame, unpackFrame } from '../../../../actors/encoding/codec.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { ToProgram } from '../../../../machines/replication/primary/messages.ts';
import type { ToShardFrame } from '../../../durable/backends/fleet/link-messages.ts';
import type { Inquire } from '../../../durable/messages/inquiries.ts';
import { INQUIRY } from '../../../durable/messages/inquiries.ts';

const PAGE_ACTORS_MAX = 2;

/** Makes every listing request small pages. A simulation has too few actors to fill a page of the usual size. */
export function shortenPages(host: SimulatedHost): void {
  const send = host.send.bind(host);
  host.send = (node, envelopes) => send(node, envelopes.map(shortened));
}

function shortened(envelope: Envelope): Envelope {
  const given = envelope.message as Inquire | ToProgram | ToShardFrame;
  if (given.type === 'toShard' || (given.type === 'toProgram' && given.isRead)) {
    const message = { ...given, frame: packFrame(unpackFrame(given.frame).map(shortened)) };
    return { ...envelope, message };
  }
  if (given.type !== 'inquire') return envelope;
  const inquiry = INQUIRY.decode(given.inquiry);
  if (inquiry.kind !== 'list') return envelope;
  const message: Inquire = { ...given, inquiry: INQUIRY.encode({ ...inquiry, countMax: PAGE_ACTORS_MAX }) };
  return { ...envelope, message };
}
