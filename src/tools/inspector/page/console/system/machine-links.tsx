import type { ActorGroup } from '../../../api/operator.ts';
import { currentPage, route } from '../../route.ts';

interface MachineLinksProps {
  readonly class: string;
  readonly names: readonly string[];
  readonly groups: readonly ActorGroup[] | undefined;
}

/** Returns the number of actors of each machine that has any in the groups. */
export function countByMachine(groups: readonly ActorGroup[] = []): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { machine, count } of groups) counts.set(machine, (counts.get(machine) ?? 0) + count);
  return counts;
}

/** Links to all machines. Those with failures come first, so that their badges are in view. */
export function MachineLinks({ class: className, names, groups }: MachineLinksProps) {
  const totals = countByMachine(groups);
  const failed = countByMachine(groups?.filter(({ status }) => status === 'error'));
  const paused = countByMachine(groups?.filter(({ isPaused }) => isPaused));
  return (
    <nav class={className} aria-label="Machine">
      {[...names]
        .sort((a, b) => Number(failed.has(b)) - Number(failed.has(a)))
        .map((name) => (
          <a
            key={name}
            href={`#${new URLSearchParams({ machine: name })}`}
            aria-current={name === route.value.machine && currentPage() === 'machines'}
          >
            <b class="clipped" title={name}>
              {name}
            </b>{' '}
            <span>{groups && (totals.get(name) ?? 0).toLocaleString()}</span>{' '}
            {paused.has(name) && (
              <span class="status status-paused">{paused.get(name)!.toLocaleString()} paused</span>
            )}{' '}
            {failed.has(name) && (
              <span class="status status-error">{failed.get(name)!.toLocaleString()} in error</span>
            )}
          </a>
        ))}
    </nav>
  );
}
