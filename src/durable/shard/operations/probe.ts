import { DataCodec } from '../../data/codec/data-codec.ts';
import type { ProbedEvent } from '../../messages/schedules.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import type { Handler } from './handler.ts';

export const probe: Handler<'probe'> = {
  needs: { actor: true, inbox: 'never' },
  isPostponable: false,
  accept({ id: run, occurrence }, actor, _call, { watchers }) {
    const [id, dueAt] = occurrence;
    const status = actor?.summary?.status;
    const isActive = actor?.exists === true && status !== 'done' && status !== 'error';
    const data = new DataCodec().pack({ type: 'probed', run, dueAt, isActive } satisfies ProbedEvent);
    watchers.send({ kind: 'post', machine: SCHEDULE_MACHINE, id, data, path: [] });
    return null;
  },
};
