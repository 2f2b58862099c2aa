import type { Address } from '../../actors/core/address.ts';
import type { Order } from './messages.ts';
import type { ServerContext } from './server-context.ts';

/** Returns the number of the last accepted order that `order` can be compared with. */
export function lastNumberFor(order: Order, from: Address, context: ServerContext): number {
  return order.isCoordinated ? context.order : (context.uncoordinatedOrders.get(from) ?? 0);
}

/** Notes that the leader has accepted an order, so that it ignores earlier ones. */
export function noteAccepted(order: Order, from: Address, context: ServerContext): void {
  context.order = Math.max(context.order, order.number);
  if (!order.isCoordinated) context.uncoordinatedOrders.set(from, order.number);
}
