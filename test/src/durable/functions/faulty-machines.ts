import { AsyncLocalStorage } from 'node:async_hooks';
import { fromSteps, type Provide, type Steps } from '../../../../src/durable/logic/index.ts';
import { hang } from '../../../hang.ts';

/** The edit that a deploy has made to `order`. */
export type Edit = 'none' | 'hangsInTrial' | 'rejectsInTrial' | 'leadsAway' | 'hangs' | 'removes';

export const order = fromSteps(
  async ({ services: { edit }, step, receive }: Steps<void, { type: 'go' }, { edit: Edit }>) => {
    if (edit === 'hangs') hang();
    if (edit === 'hangsInTrial' && (await step('day', () => 'Monday')) !== 'Monday') hang();
    if (edit === 'leadsAway' && !(await step('screen', () => false))) return 'refused';
    if (edit === 'rejectsInTrial') {
      void step('rate', () => 1.1).then((rate) => rate === 1.1 || Promise.reject(new Error('no rate')));
      await step('hold', () => {});
    }
    if (edit !== 'removes') await step('charge', () => 'paid');
    await receive('wait', { type: 'go' });
    return 'shipped';
  },
);

export const trip = fromSteps(async ({ step, receive }) => {
  const book = async () => step('hotel', () => Promise.reject(new Error('no room')), { attemptsMax: 1 });
  const hotel = book();
  await receive('wait', { type: 'go' });
  await hotel;
});

const tenant = new AsyncLocalStorage<string>();

export const report = fromSteps(({ input, step }: Steps<string | undefined>) => {
  if (input !== undefined) tenant.enterWith(input);
  return step('read', () => tenant.getStore());
});

export const provide: Provide<{ order: typeof order }, { edit: Edit }> = (services) => ({
  order: { services },
});
