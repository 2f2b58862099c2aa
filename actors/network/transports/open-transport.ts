import type { Clock, Random } from '../../core/world.ts';
import type { NatsSettings } from './nats-connector.ts';
import { NatsTransport } from './nats-transport.ts';
import { type TcpSettings, TcpTransport } from './tcp-transport.ts';
import type { Transport } from './transport.ts';

/**
 * Selects and configures the transport. The settings are plain data, because they are sent to the node's
 * thread.
 */
export type TransportSettings =
  ({ readonly kind: 'tcp' } & TcpSettings) | ({ readonly kind: 'nats' } & NatsSettings);

export function openTransport(
  settings: TransportSettings,
  world: { readonly clock: Clock; readonly random: Random },
  warn: (error: Error) => void,
): Transport {
  if (settings.kind === 'tcp') return new TcpTransport(settings, world.clock, warn);
  const { kind: _, ...nats } = settings;
  return new NatsTransport(nats, world, warn);
}
