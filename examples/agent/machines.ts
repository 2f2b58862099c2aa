// The machines module. Synod's threads import it, and each export's name identifies its machine on disk.
import type { Provide } from 'synod/actor';
import type { SnapshotFrom } from 'xstate';
import { connectModel, connectShop } from './clients.ts';
import type { conversation } from './conversation.ts';
import type { digest } from './digest.ts';
import { actorsFor } from './services.ts';

export { conversation } from './conversation.ts';
export { digest } from './digest.ts';

export type Config = Record<'modelUrl' | 'modelKey' | 'model' | 'shopUrl', string>;

export const provide: Provide<{ conversation: typeof conversation; digest: typeof digest }, Config> = (
  config,
) => {
  const model = connectModel(config.modelUrl, config.modelKey, config.model);
  const { answer, callShop } = actorsFor(model, connectShop(config.shopUrl));
  return { conversation: { actors: { answer, callShop } }, digest: { actors: { callShop } } };
};

export const attributes = {
  conversation: ({ context }: SnapshotFrom<typeof conversation>) => ({ tenant: context.tenant }),
};
