import type { Handler } from './handler.ts';

export const unknown: Handler<'unknown'> = {
  needs: { actor: false, inbox: 'never' },
  isPostponable: false,
  accept: () => 'unknownKind',
  /** A stored mailbox may hold one. */
  process() {},
};
