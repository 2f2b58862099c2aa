import type { JsonDeadLetter } from '../../api/operator.ts';
import { linkTo } from '../route.ts';
import { usePolledLines } from './api.ts';
import { Failure, Paged, Time } from './parts.tsx';
import { EventTree } from './value-tree.tsx';

const INTERVAL_MS = 3000;
const EVENT_BYTES_MAX = 1000;

const REASONS: Readonly<Record<JsonDeadLetter['reason'], string>> = {
  noActor: 'no such actor',
  ended: 'actor had ended',
  failed: 'actor had failed',
  stopped: 'actor was stopped',
  threw: 'machine threw',
  full: 'mailbox was full',
  rejected: 'could not be sent',
  conflict: 'has the idempotency key of a different event',
};

/** Lists the events that were not processed, latest first. It covers all machines, because the target may not exist. */
export function DeadLetters() {
  const { data, failure } = usePolledLines<JsonDeadLetter>(
    'dead-letters',
    { valueBytesMax: EVENT_BYTES_MAX },
    INTERVAL_MS,
  );
  return (
    <section class="rows" aria-label="Dead letters">
      <Failure failure={failure} />
      {data?.length === 0 ? <p class="hint">There are no dead letters.</p> : null}
      <Paged items={data?.toReversed() ?? []}>
        {({ at, machine, id, event, reason }, index) => (
          <div key={data!.length - index} class="row">
            <a href={linkTo({ machine, id, state: undefined })}>
              {machine} <b>{id}</b>
            </a>
            <span class="status status-error">{REASONS[reason]}</span>
            <EventTree event={event} />
            <Time at={at} />
          </div>
        )}
      </Paged>
    </section>
  );
}
