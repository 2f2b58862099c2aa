import type { Handler } from './handler.ts';
import { stop } from './stop.ts';

export const erase: Handler<'erase'> = {
  needs: { actor: true, inbox: 'always' },
  isPostponable: false,
  accept: ({ machine, id }, actor, call, parts) =>
    stop.accept({ kind: 'stop', machine, id, erases: true }, actor, call, parts),
};
