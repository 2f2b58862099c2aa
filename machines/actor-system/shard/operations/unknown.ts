import type { Handler } from './handler.ts';

export const unknown: Handler<'unknown'> = {
  needs: { actor: false, inbox: 'never' },
  isPostponable: false,
  accept: () => 'notUpgraded',
  /** A later release may have left one in a mailbox. */
  process() {},
};
