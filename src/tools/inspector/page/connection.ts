import type {
  DataRequest,
  LookAnswer,
  LookRequest,
  OrderReply,
  PageOrder,
  ServerEvent,
} from '../messages.ts';
import type { ClusterSample, DataComparison } from '../samples/samples.ts';

/**
 * Subscribes to the server's events and reports changes of the connection status. The browser reconnects
 * automatically. Returns a function that unsubscribes.
 */
export function listen(
  onEvent: (event: ServerEvent) => void,
  onConnectionChange: (isConnected: boolean) => void,
): () => void {
  const source = new EventSource('events');
  source.onmessage = ({ data }) => onEvent(JSON.parse(data as string) as ServerEvent);
  source.onopen = () => onConnectionChange(true);
  source.onerror = () => onConnectionChange(false);
  return () => source.close();
}

/** @throws Error with the server's message if the order is rejected. */
export async function sendOrder(order: PageOrder): Promise<OrderReply> {
  return (await post('order', order)) as OrderReply;
}

export async function compare(request: DataRequest, signal?: AbortSignal): Promise<DataComparison | null> {
  return (await post('data', request, signal)) as DataComparison | null;
}

export async function look(request: LookRequest, signal?: AbortSignal): Promise<LookAnswer> {
  return (await post('look', request, signal)) as LookAnswer;
}

export async function sample(request: Pick<LookRequest, 'at'>, signal?: AbortSignal): Promise<ClusterSample> {
  return (await post('sample', request, signal)) as ClusterSample;
}

async function post(path: string, body: unknown, signal?: AbortSignal): Promise<unknown> {
  const response = await fetch(path, {
    method: 'POST',
    body: JSON.stringify(body),
    signal: signal ?? null,
  }).catch((cause: unknown) => {
    throw new Error('The inspector has stopped, so nothing can be done here any more', { cause });
  });
  if (!response.ok) throw new Error((await response.text()).trim());
  return response.json();
}
