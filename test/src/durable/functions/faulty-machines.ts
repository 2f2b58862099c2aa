import { AsyncLocalStorage } from 'node:async_hooks';
import { appendFileSync } from 'node:fs';
import { fromSteps, type Provide, type Steps } from '../../../../src/durable/logic/index.ts';
import { hang } from '../../../hang.ts';

/** The edit that a deploy has made to `order`. */
export type Edit = 'none' | 'leadsAway' | 'leadsOn' | 'hangs' | 'exits' | 'screens';

interface Config {
  readonly edit: Edit;
  /** The file for the keys of the step `ship`. */
  readonly keys: string;
}

export const order = fromSteps(
  async ({ services: { edit, keys }, step, receive }: Steps<void, { type: 'go' }, Config>) => {
    if (edit === 'hangs') hang();
    if (edit === 'leadsAway' && !(await step('screen', () => false, { added: true })))
      return step('refund', () => 'refused');
    if (edit === 'leadsOn') await step('screen', () => false, { added: true });
    await step('charge', () => 'paid');
    await receive('wait', { type: 'go' });
    if (edit === 'screens') await step('screen', () => {});
    await step('ship', ({ idempotencyKey }) => {
      appendFileSync(keys, `${idempotencyKey}\n`);
      if (edit === 'exits') process.exit(1);
    });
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

export const provide: Provide<{ order: typeof order }, Config> = (services) => ({
  order: { services },
});
