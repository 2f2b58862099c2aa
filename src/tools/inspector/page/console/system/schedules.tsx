import { useState } from 'preact/hooks';
import type { ActorName, JsonSchedule } from '../../../api/operator.ts';
import { scheduleProblemOf } from '../../../api/schedule-text.ts';
import { features } from '../../features.ts';
import { type Polled, post, usePolledLines } from '../api.ts';
import { Dialog, useChange } from '../dialog.tsx';
import { Failure, More, Status, Table, Time } from '../parts.tsx';

/** Each poll reads the records of all schedules and of their last runs. */
const INTERVAL_MS = 5000;
const PAGE_SCHEDULES = 100;

/** Polls the schedules. Those with a problem come first. */
export function useSchedules(): Polled<JsonSchedule[]> {
  const { data, failure } = usePolledLines<JsonSchedule>('schedules', { valueBytesMax: 100 }, INTERVAL_MS);
  const rankOf = (schedule: JsonSchedule): number => Number(scheduleProblemOf(schedule) === undefined);
  return { data: data && [...data].sort((a, b) => rankOf(a) - rankOf(b)), failure };
}

export function linkToRun({ machine }: JsonSchedule, run: NonNullable<JsonSchedule['lastRun']>): string {
  return `#${new URLSearchParams({ machine: run.machine ?? machine, id: run.id })}`;
}

/** Shows the next and the last run of each schedule, and pauses or runs one. */
export function ScheduleList() {
  const { data, failure } = useSchedules();
  const [search, setSearch] = useState('');
  const [count, setCount] = useState(PAGE_SCHEDULES);
  const [asked, setAsked] = useState<JsonSchedule | undefined>(undefined);
  const { run, outcome } = useChange('');
  const found = data?.filter(({ id }) => id.includes(search));
  const toggle = ({ id, isPaused }: JsonSchedule) =>
    void run(() => post(`${isPaused ? 'resume' : 'pause'}-schedule`, { schedule: id }).then(() => ''));
  return (
    <main class="system">
      <Failure failure={failure} />
      {outcome}
      <section aria-label="Schedules">
        <div class="toolbar">
          <input
            type="search"
            aria-label="Search the schedules"
            placeholder="Search by id"
            spellcheck={false}
            value={search}
            onInput={(event) => setSearch(event.currentTarget.value)}
          />
        </div>
        <Table
          class="schedules"
          columns={['Schedule', 'Machine', 'Cron', 'Next run', 'Last run', '']}
          empty={
            search
              ? 'No schedule matches.'
              : 'There are no schedules. Create one with system.schedule(id).set().'
          }
        >
          {found?.slice(0, count).map((schedule) => {
            const { id, machine, cron, timeZone, isPaused, nextAt, lastRun } = schedule;
            return (
              <tr key={id}>
                <td>
                  <b>{id}</b>
                  <div class="failing">{scheduleProblemOf(schedule)}</div>
                </td>
                <td class="clipped" title={machine}>
                  <a href={`#${new URLSearchParams({ machine, prefix: `${id}@` })}`}>{machine}</a>
                </td>
                <td>
                  <code>{cron}</code> <span class="hint">{timeZone}</span>
                </td>
                <td>{isPaused ? <Status status="active" isPaused /> : <Time at={nextAt} />}</td>
                <td>
                  {lastRun?.status ? (
                    <a href={linkToRun(schedule, lastRun)}>
                      <Time at={lastRun.at} /> <Status status={lastRun.status} isPaused={false} />
                    </a>
                  ) : (
                    <Time at={lastRun?.at} />
                  )}
                </td>
                <td>
                  {features.value.isReadOnly ? null : (
                    <div class="repairs">
                      <button type="button" class="command" onClick={() => setAsked(schedule)}>
                        Run now
                      </button>
                      <button type="button" class="command" onClick={() => toggle(schedule)}>
                        {isPaused ? 'Resume' : 'Pause'}
                      </button>
                    </div>
                  )}
                </td>
              </tr>
            );
          })}
        </Table>
        {found && found.length > count && <More onClick={() => setCount(count + PAGE_SCHEDULES)} />}
      </section>
      {asked && <RunDialog schedule={asked} onClose={() => setAsked(undefined)} />}
    </main>
  );
}

function RunDialog({
  schedule: { id, machine },
  onClose,
}: {
  readonly schedule: JsonSchedule;
  readonly onClose: () => void;
}) {
  const { run, outcome } = useChange('Starting…');
  const start = async (dialog: HTMLDialogElement): Promise<string> => {
    await post<ActorName>('run-schedule', { schedule: id });
    dialog.close();
    return '';
  };
  return (
    <Dialog
      question={`Run ${id} now?`}
      confirm="Run now"
      onConfirm={(dialog) => void run(() => start(dialog))}
      onClose={onClose}
    >
      <p>A run of {machine} starts, even if the schedule is paused or its last run is still active.</p>
      {outcome}
    </Dialog>
  );
}
