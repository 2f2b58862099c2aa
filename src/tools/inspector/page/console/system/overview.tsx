import type { ComponentChildren } from 'preact';
import type { LatestActors } from '../../../api/latest.ts';
import { waitingText } from '../../../api/limits-text.ts';
import type { ActorGroup, GroupedCounts, JsonQueue, JsonSchedule } from '../../../api/operator.ts';
import { scheduleProblemOf } from '../../../api/schedule-text.ts';
import { linkTo } from '../../route.ts';
import { usePolled, usePolledLines } from '../api.ts';
import { Failure, Paged, Status, Time } from '../parts.tsx';
import { countByMachine, MachineLinks } from './machine-links.tsx';
import { linkToRun, useSchedules } from './schedules.tsx';

/** These reads cost more than the stored counts. */
const INTERVAL_MS = 5000;
const STRANDED_MAX = 1000;

interface Problem {
  readonly kind: 'machine' | 'queue' | 'schedule';
  readonly name: string;
  readonly badge: string;
  readonly isMinor?: boolean;
  readonly text: ComponentChildren;
  readonly href: string;
}

/** Shows what needs an operator, and then all machines, queues and schedules. */
export function Overview({
  names,
  groups,
}: {
  readonly names: readonly string[];
  readonly groups: readonly ActorGroup[];
}) {
  const queues = usePolledLines<JsonQueue>('queues', {}, INTERVAL_MS);
  const schedules = useSchedules();
  const stranded = usePolled<GroupedCounts>(
    'count',
    { isStranded: true, status: 'active', limit: STRANDED_MAX },
    INTERVAL_MS,
  );
  const polls = [queues, schedules, stranded];
  const problems = [
    ...failuresIn(groups),
    ...strandedIn(stranded.data),
    ...(queues.data ?? []).flatMap(problemsOfQueue),
    ...(schedules.data ?? []).flatMap(problemsOfSchedule),
  ].sort((a, b) => Number(a.isMinor === true) - Number(b.isMinor === true));
  return (
    <main class="system overview">
      <Failure failure={polls.find(({ failure }) => failure)?.failure} />
      <section class="problems" aria-label="Needs attention">
        <h2>Needs attention</h2>
        {problems.length === 0 && (
          <p class="hint">
            {polls.every(({ data }) => data) ? 'Nothing has failed, and nothing is blocked.' : 'Loading…'}
          </p>
        )}
        <Paged items={problems} step={10}>
          {({ kind, name, badge, isMinor, text, href }) => (
            <a key={`${kind} ${name} ${href}`} href={href}>
              <span class="clipped" title={name}>
                <span class="hint">{kind}</span> <b>{name}</b>
              </span>{' '}
              <span class={`status status-${isMinor ? 'paused' : 'error'}`}>{badge}</span> <span>{text}</span>
            </a>
          )}
        </Paged>
      </section>
      <section aria-label="Machines">
        <h2>Machines</h2>
        <MachineLinks class="tiles" names={names} groups={groups} />
      </section>
      <Tiles title="Queues" items={queues.data}>
        {({ name, waiting, running, isPaused, isIncomplete }) => (
          <a key={name} href={linkTo({ view: 'queues', queue: name })}>
            <b class="clipped" title={name}>
              {name}
            </b>{' '}
            <span>
              {waitingText({ waiting, isIncomplete })} waiting, {running.toLocaleString()} running
            </span>{' '}
            {isPaused && <Status status="active" isPaused />}
          </a>
        )}
      </Tiles>
      <Tiles title="Schedules" items={schedules.data}>
        {({ id, nextAt, isPaused }) => (
          <a key={id} href={linkTo({ view: 'schedules' })}>
            <b class="clipped" title={id}>
              {id}
            </b>{' '}
            {isPaused ? (
              <Status status="active" isPaused />
            ) : (
              <span>
                next <Time at={nextAt} />
              </span>
            )}
          </a>
        )}
      </Tiles>
    </main>
  );
}

interface TilesProps<Item> {
  readonly title: string;
  readonly items: readonly Item[] | undefined;
  readonly children: (item: Item) => ComponentChildren;
}

function Tiles<Item>({ title, items, children }: TilesProps<Item>) {
  if (!items?.length) return null;
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <div class="tiles wide">
        <Paged items={items} step={24}>
          {children}
        </Paged>
      </div>
    </section>
  );
}

function LatestError({ machine }: { readonly machine: string }) {
  const { data } = usePolled<LatestActors>('latest', { machine, status: 'error', limit: 1 }, INTERVAL_MS);
  return <>{data?.actors[0]?.message}</>;
}

function failuresIn(groups: readonly ActorGroup[]): Problem[] {
  return Array.from(countByMachine(groups.filter(({ status }) => status === 'error')), ([name, count]) => ({
    kind: 'machine',
    name,
    badge: `${count.toLocaleString()} failed`,
    text: <LatestError machine={name} />,
    href: linkTo({ view: undefined, machine: name, status: 'error' }),
  }));
}

function strandedIn(counts: GroupedCounts | undefined): Problem[] {
  return Array.from(countByMachine(counts?.groups), ([name, count]) => ({
    kind: 'machine',
    name,
    badge: `${count.toLocaleString()}${counts!.total === STRANDED_MAX ? '+' : ''} stranded`,
    text: 'These actors wait for code that fits them.',
    href: linkTo({ view: undefined, machine: name, stranded: 'true' }),
  }));
}

function problemsOfQueue({ name, blocked }: JsonQueue): Problem[] {
  if (blocked === undefined) return [];
  const badge = `${blocked.count.toLocaleString()} blocked`;
  return [
    { kind: 'queue', name, badge, text: blocked.message, href: linkTo({ view: 'queues', queue: name }) },
  ];
}

function problemsOfSchedule(schedule: JsonSchedule): Problem[] {
  const { id, blocked, lastRun, skipped } = schedule;
  const common = { kind: 'schedule', name: id, text: scheduleProblemOf(schedule) } as const;
  if (blocked) return [{ ...common, badge: 'blocked', href: linkTo({ view: 'schedules' }) }];
  if (lastRun?.status === 'error')
    return [{ ...common, badge: 'failed', href: linkToRun(schedule, lastRun) }];
  return skipped
    ? [{ ...common, badge: 'skipped', isMinor: true, href: linkToRun(schedule, skipped.activeRun) }]
    : [];
}
