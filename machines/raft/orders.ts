import type { Order } from './messages.ts';
import type { ServerContext } from './server-context.ts';

/** Returns the number of the last accepted order that `order` can be compared with. */
export function lastNumberFor(order: Order, context: ServerContext): number {
  return order.isCoordinated ? context.order : context.uncoordinatedOrder;
}

/** Notes that the leader has accepted an order, so that it ignores earlier ones. */
export function noteAccepted(order: Order, context: ServerContext): void {
  context.order = Math.max(context.order, order.number);
  if (!order.isCoordinated) context.uncoordinatedOrder = order.number;
}
