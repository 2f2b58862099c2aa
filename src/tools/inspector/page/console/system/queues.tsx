import { useState } from 'preact/hooks';
import type { JobPhase } from '../../../../../durable/messages/queues.ts';
import type { QueuedJob } from '../../../../../durable/queues/types.ts';
import { blockedText, INCOMPLETE_TEXT, limitsOfQueue, waitingText } from '../../../api/limits-text.ts';
import type { JsonQueue, QueueAction } from '../../../api/operator.ts';
import { features } from '../../features.ts';
import { linkTo, route } from '../../route.ts';
import { post, usePolledLines } from '../api.ts';
import { useChange } from '../dialog.tsx';
import { ActorLink, Age, Failure, Status, Table } from '../parts.tsx';
import { LimitsDialog } from './limits-dialog.tsx';
import { useProcessNames } from './process-names.ts';

const JOBS_MAX = 50;
/** Each shard sorts its jobs for a listing. */
const JOBS_INTERVAL_MS = 3000;

/** Shows and steers all queues, and lists the first jobs of one. */
export function QueueList() {
  const { data: queues, failure } = usePolledLines<JsonQueue>('queues', {});
  const [edited, setEdited] = useState<JsonQueue | undefined>(undefined);
  const { run, outcome } = useChange('');
  const steer = (action: QueueAction, queue: string) => () =>
    void run(() => post(`${action}-queue`, { queue }).then(() => ''));
  const chosen = queues?.find(({ name }) => name === route.value.queue) ?? queues?.[0];
  const nameOf = useProcessNames(chosen?.workers !== undefined);
  return (
    <main class="system">
      <Failure failure={failure} />
      {outcome}
      <section aria-label="Queues">
        <Table
          class="queues"
          columns={['Queue', 'Waiting', 'Running', 'Oldest wait', 'Limits', '']}
          empty="There are no queues. Declare them in the export “queues” of the machines module."
        >
          {queues?.map((queue) => {
            const { name, running, oldestWaitingSince, isPaused, isInline } = queue;
            return (
              <tr key={name} aria-current={queue === chosen}>
                <td>
                  <a href={linkTo({ queue: name })}>{name}</a>{' '}
                  {isPaused ? <Status status="active" isPaused /> : null}
                  {queue.blocked ? <span class="status status-error">blocked</span> : null}
                </td>
                <td>{waitingText(queue)}</td>
                <td>{running.toLocaleString()}</td>
                <td>
                  <Age at={oldestWaitingSince} />
                </td>
                <td>
                  <Limits queue={queue} />
                </td>
                <td>
                  {isInline ? (
                    <span class="hint">Inline limits cannot be steered.</span>
                  ) : features.value.isReadOnly ? null : (
                    <div class="repairs">
                      {queue.overrides ? (
                        <button type="button" class="command" onClick={steer('reset', name)}>
                          Reset limits
                        </button>
                      ) : null}
                      <button type="button" class="command" onClick={() => setEdited(queue)}>
                        Change limits
                      </button>
                      <button
                        type="button"
                        class="command"
                        onClick={steer(isPaused ? 'resume' : 'pause', name)}
                      >
                        {isPaused ? 'Resume' : 'Pause'}
                      </button>
                    </div>
                  )}
                </td>
              </tr>
            );
          })}
        </Table>
        {queues?.map(
          ({ name, blocked }) =>
            blocked && (
              <p key={name} class="notice" role="status">
                {blockedText(name, blocked)}
              </p>
            ),
        )}
        {queues?.some(({ isIncomplete }) => isIncomplete) ? (
          <p class="notice" role="status">
            {INCOMPLETE_TEXT}
          </p>
        ) : null}
      </section>
      {chosen?.workers && <Workers queue={chosen} nameOf={nameOf} />}
      {chosen && (
        <div class="pair">
          <Jobs queue={chosen} phase="running" nameOf={nameOf} />
          <Jobs queue={chosen} phase="waiting" nameOf={nameOf} />
        </div>
      )}
      {edited && <LimitsDialog queue={edited} onClose={() => setEdited(undefined)} />}
    </main>
  );
}

function Limits({ queue }: { readonly queue: JsonQueue }) {
  const limits = limitsOfQueue(queue);
  if (limits.length === 0) return <span class="hint">None</span>;
  return (
    <>
      {limits.map(({ text, inCode }) => (
        <div key={text}>
          {text} {inCode && <span class="status status-paused">code: {inCode}</span>}
        </div>
      ))}
    </>
  );
}

interface QueueProps {
  readonly queue: JsonQueue;
  readonly nameOf: (process: string) => string;
}

function Workers({ queue, nameOf }: QueueProps) {
  return (
    <section aria-label="Workers">
      <h2>Workers of {queue.name}</h2>
      <Table class="workers" columns={['Worker', 'Running', 'Limit']} empty="No worker is running.">
        {queue.workers!.map(({ process, running, concurrencyMax }) => (
          <tr key={process}>
            <td title={process}>{nameOf(process)}</td>
            <td>{running.toLocaleString()}</td>
            <td>{concurrencyMax?.toLocaleString() ?? <span class="hint">None</span>}</td>
          </tr>
        ))}
      </Table>
    </section>
  );
}

function Jobs({ queue, phase, nameOf }: QueueProps & { readonly phase: JobPhase }) {
  const query = queue[phase] === 0 ? undefined : { queue: queue.name, phase, limit: JOBS_MAX };
  const { data, failure } = usePolledLines<QueuedJob>('jobs', query, JOBS_INTERVAL_MS);
  const title = phase === 'running' ? 'Running' : 'Waiting';
  return (
    <section aria-label={`${title} jobs`}>
      <h2>
        {title} in {queue.name}{' '}
        {queue[phase] > JOBS_MAX ? <span class="hint">(the first {JOBS_MAX})</span> : null}
      </h2>
      <Failure failure={failure} />
      <Table
        class="jobs"
        columns={['Job', 'Step', 'Key', 'Priority', 'For']}
        empty={queue.isIncomplete ? 'No job is known yet.' : `No job is ${phase}.`}
      >
        {(query ? data : [])?.map(({ machine, id, step, key, priority, since, process }, index) => (
          <tr key={index}>
            <td class="clipped" title={id}>
              <ActorLink machine={machine} id={id} />
              {process && (
                <div class="hint clipped" title={nameOf(process)}>
                  on {nameOf(process)}
                </div>
              )}
            </td>
            <td class="clipped" title={step}>
              {step}
            </td>
            <td class="clipped" title={key}>
              {key}
            </td>
            <td>{priority}</td>
            <td>
              <Age at={since} />
            </td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
