import type { Handler } from './handler.ts';

export const steer: Handler<'steer'> = {
  needs: { actor: false, inbox: 'never' },
  isPostponable: false,
  accept: (operation, _actor, _call, { limiter }) => (limiter.queues.steer(operation) ? null : 'noActor'),
};
