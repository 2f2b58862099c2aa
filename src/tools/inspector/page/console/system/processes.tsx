import type { ProcessDescription, Processes } from '../../../../../durable/system/processes.ts';
import { usePolled } from '../api.ts';
import { ActorLink, Failure, Paged, Table } from '../parts.tsx';
import { nameOf } from './process-names.ts';

const STATES: Readonly<Record<ProcessDescription['state'], readonly [text: string, tone: string]>> = {
  running: ['running', 'active'],
  connected: ['client', 'done'],
  outdated: ['older code', 'paused'],
  leaving: ['closing', 'paused'],
  catchingUp: ['not ready', 'paused'],
  failing: ['failing', 'error'],
  down: ['down', 'error'],
};

/** Shows the processes of a system, and what those that are closing still wait for. */
export function ProcessList() {
  const { data, failure } = usePolled<Processes>('processes', {});
  const unowned = data?.processes.reduce((left, { shards }) => left - shards.length, data.shards);
  return (
    <main class="system">
      <Failure failure={failure} />
      {unowned ? (
        <p class="notice">
          No process runs {unowned} of {data!.shards} shards, so their actors are waiting.
        </p>
      ) : null}
      {data?.isPartial && data.processes.some(({ state }) => state === 'leaving') ? (
        <p class="notice">
          Some shards have not reported, so a closing process may run more attempts than are listed.
        </p>
      ) : null}
      <section aria-label="Processes">
        <Table
          class="processes"
          columns={['Process', 'Health', 'Synod', 'Code', 'Shards', 'Actors in memory']}
          empty="No process is running."
        >
          {data?.processes.map((process) => {
            const { id, isSelf, state, problem, version, release, shards, inMemory } = process;
            const [text, tone] =
              inMemory === undefined && state === 'running' ? ['not responding', 'error'] : STATES[state];
            return (
              <tr key={id}>
                <td title={id}>
                  <b>{nameOf(process)}</b> {isSelf ? <span class="hint">serves this page</span> : null}
                </td>
                <td>
                  <span class={`status status-${tone}`}>{text}</span> <span class="failing">{problem}</span>
                </td>
                <td>{version ?? '–'}</td>
                <td title={release}>{release?.slice(0, 8) ?? '–'}</td>
                <td title={shards.join(', ')}>
                  {shards.length} of {data.shards}
                </td>
                <td>{inMemory?.toLocaleString() ?? '–'}</td>
              </tr>
            );
          })}
        </Table>
      </section>
      {data?.processes
        .filter(({ attemptCount }) => attemptCount > 0)
        .map((process) => (
          <section key={process.id} class="attempts" aria-label="Attempts">
            <h2>
              {nameOf(process)} {process.state === 'leaving' ? 'still runs' : 'runs for other processes:'}{' '}
              {process.attemptCount.toLocaleString()} {process.attemptCount === 1 ? 'attempt' : 'attempts'}
            </h2>
            <Paged items={process.attempts}>
              {({ step, ...actor }, index) => (
                <p key={index}>
                  <ActorLink {...actor} /> in {step}
                </p>
              )}
            </Paged>
          </section>
        ))}
    </main>
  );
}
