// The machines module. Synod's threads import it, and each export's name identifies its machine on disk.
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import type { AsyncServices, ProvideContext } from 'synod/actor';
import type { SnapshotFrom } from 'xstate';
import type { Shop } from './answer.ts';
import type { conversation } from './conversation.ts';
import { scriptedModel } from './stand-in.ts';

export { answer, queues } from './answer.ts';
export { conversation } from './conversation.ts';

type Config = { baseURL: string | undefined; apiKey: string; model: string };

/** A stream cannot pass between threads, so the model's client is created here. The shop belongs to the application. */
export function provide(
  { baseURL, apiKey, model }: Config,
  { services: { shop } }: ProvideContext<AsyncServices<{ shop: Shop }>>,
) {
  const client = baseURL
    ? createOpenAICompatible({ name: 'model', baseURL, apiKey })(model)
    : scriptedModel(150);
  return { answer: { services: { model: client, shop } } };
}

export const attributes = {
  conversation: ({ context }: SnapshotFrom<typeof conversation>) => ({
    tenant: context.tenant,
    needsApproval: Boolean(context.progress?.approvals.length),
  }),
};
