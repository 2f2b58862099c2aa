// Stands in for the model and the shop, so that the example runs without a key.
import { simulateReadableStream } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import type { Model } from './ai-sdk.ts';
import type { Shop } from './answer.ts';

const usage = {
  inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 0, text: 0, reasoning: 0 },
};
const finish = (unified: 'stop' | 'tool-calls') =>
  ({ type: 'finish', finishReason: { unified, raw: unified }, usage }) as const;

/** Calls a tool if the last message names an order, and otherwise answers with a text. */
function partsFor({ prompt }: Parameters<Model['doStream']>[0]) {
  const [last] = prompt.at(-1)!.content as { text?: string; output?: { value: string } }[];
  const [order] = /\bo-\d+/.exec(last!.text ?? '') ?? [];
  if (order !== undefined) {
    const toolName = /refund/i.test(last!.text!) ? 'refund' : 'track';
    const input = JSON.stringify({ order });
    return [{ type: 'tool-call', toolCallId: 'call', toolName, input } as const, finish('tool-calls')];
  }
  const text = last!.output
    ? `${last!.output.value} Is there anything else I can do for you?`
    : 'Which order is this about? It looks like o-1.';
  const words = text.split(/(?= )/).map((delta) => ({ type: 'text-delta', id: 'text', delta }) as const);
  return [
    { type: 'text-start', id: 'text' } as const,
    ...words,
    { type: 'text-end', id: 'text' } as const,
    finish('stop'),
  ];
}

/** @param wordMs The pause between words, or null for none. */
export function scriptedModel(wordMs: number | null): Model {
  return new MockLanguageModelV4({
    doStream: async (options) => ({
      stream: simulateReadableStream<ReturnType<typeof partsFor>[number]>({
        chunks: partsFor(options),
        initialDelayInMs: null,
        chunkDelayInMs: wordMs,
      }),
    }),
  });
}

/** A real shop would store the keys together with the refunds. */
export function createShop(onRefund: (order: string) => void): Shop {
  const keys = new Set<string>();
  return {
    track: () => 'The order arrives tomorrow.',
    refund(order, idempotencyKey) {
      if (!keys.has(idempotencyKey)) onRefund(order);
      keys.add(idempotencyKey);
      return 'The order has been refunded.';
    },
  };
}
