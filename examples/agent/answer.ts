import { convertToModelMessages, stepCountIs, tool, type UIMessage } from 'ai';
import { type AsyncServices, fromSteps, type Steps } from 'synod/actor';
import { z } from 'zod';
import { type Decision, durable, type Model, type Progress } from './ai-sdk.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

export interface Shop {
  track(order: string): string;
  /** Carries out only the first call with each key. */
  refund(order: string, idempotencyKey: string): string;
}

export type Question = { id: string; tenant: string; messages: UIMessage[] };
export type Services = { model: Model; shop: AsyncServices<Shop> };

/** The limits of each tenant. */
export const queues = { model: { concurrencyMax: 10 }, shop: { rate: { count: 5, perMs: 1000 } } };

/** Writes one answer. The SDK runs the loop of model calls and tools, and each of those is a step. */
export const answer = fromSteps(async (steps: Steps<Question, Decision, Services, Progress>) => {
  const { id, tenant, messages } = steps.input;
  const { streamText, model, execute, publish } = durable(steps, id);
  const { services } = steps;
  const inputSchema = z.object({ order: z.string() });
  const limits = { queue: 'shop', key: tenant, timeoutMs: 10_000 };
  const result = streamText({
    model: model(services.model, { queue: 'model', key: tenant, timeoutMs: 120_000 }),
    system: 'You are the support agent of a shop. Answer briefly, and use the tools for orders.',
    messages: await convertToModelMessages(messages, { ignoreIncompleteToolCalls: true }),
    tools: {
      track: tool({
        description: 'Returns where an order is.',
        inputSchema,
        execute: execute('track', ({ order }) => services.shop.track(order), limits),
      }),
      refund: tool({
        description: 'Refunds an order.',
        inputSchema,
        execute: execute(
          'refund',
          ({ order }, { idempotencyKey }) => services.shop.refund(order, idempotencyKey),
          {
            ...limits,
            approvalMs: 3 * DAY_MS,
          },
        ),
      }),
    },
    stopWhen: stepCountIs(10),
  });
  return publish(result);
});
