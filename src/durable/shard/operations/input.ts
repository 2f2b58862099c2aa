import type { Handler } from './handler.ts';

/** No sender may forge an input. Executors report them, and `Intake.acceptInput` queues them. */
export const input: Handler<'outcome' | 'input' | 'timer'> = {
  needs: { actor: false, inbox: 'never' },
  isPostponable: false,
  accept: () => null,
};
