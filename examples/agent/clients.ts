import OpenAI from 'openai';
import type { Model, Shop, ToolCall } from './services.ts';

const INSTRUCTIONS = 'You are the support agent of a shop. Answer briefly, and use the tools for orders.';
const parameters = { type: 'object', properties: { order: { type: 'string' } }, required: ['order'] };
const TOOLS: OpenAI.ChatCompletionTool[] = [
  { type: 'function', function: { name: 'track', description: 'Returns where an order is.', parameters } },
  { type: 'function', function: { name: 'refund', description: 'Refunds an order.', parameters } },
];

/** Returns a client for any endpoint that is compatible with OpenAI's chat completions. */
export function connectModel(baseURL: string, apiKey: string, model: string): Model {
  // The client's own retries would bypass the limits of `withRetry`.
  const { completions } = new OpenAI({ baseURL, apiKey, maxRetries: 0 }).chat;
  return async (history, { signal, onText }) => {
    const messages = [{ role: 'system' as const, content: INSTRUCTIONS }, ...history];
    const stream = completions.stream({ model, messages, tools: TOOLS }, { signal });
    const { content, tool_calls } = await stream.on('content', (text) => onText(text)).finalMessage();
    return {
      role: 'assistant',
      content,
      ...(tool_calls?.length && { tool_calls: tool_calls as ToolCall[] }),
    };
  };
}

export function connectShop(url: string): Shop {
  return async (call, { key, signal }) => {
    const headers = { 'Idempotency-Key': key };
    const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(call), signal });
    const text = await response.text();
    if (!response.ok) throw new Error(`the shop responded with status ${response.status}`);
    return text;
  };
}
