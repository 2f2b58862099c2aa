import { inert } from '../../../actors/support/inert.ts';
import type { Cause } from '../../durable/stored/actor-checker.ts';
import type { ActorGroup } from '../../durable/stored/actor-groups.ts';
import type { ActorsReport } from '../../durable/stored/check-actors.ts';
import { actorsText } from '../actors/wording.ts';

const ID_LENGTH_MAX = 60;

/** Formats the result of `synod actors check`. Stored text cannot control the terminal or forge a line. */
export function actorsReport(report: ActorsReport): string {
  const { actors, unchanged, changed, undecided, stranded, failed, causes, changes, previous } = report;
  const counts = [`${stranded} stranded`, `${changed} changed`, `${unchanged} unchanged`];
  if (undecided > 0) counts.push(`${undecided} undecided`);
  if (failed > 0) counts.push(`${failed} failed earlier`);
  const lines = [
    ...section(
      'Previous versions of functions:',
      previous.flatMap((group) => {
        const version = `version ${group.version ?? 'none'}`;
        return group.count === 0
          ? [`  ${group.machine}: no actor needs ${version}`]
          : linesOf(group, '', `still needs ${version}`);
      }),
    ),
    ...section(
      'Would be changed:',
      changes.flatMap((group) => linesOf(group, '', group.change)),
    ),
    ...section(
      'Would be stranded:',
      causes.flatMap((group) => linesOf(group, situationOf(group), group.cause)),
    ),
    `${actorsText(actors)} checked: ${counts.join(', ')}`,
  ];
  return lines.map((line) => `${inert(line)}\n`).join('');
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [title, ...lines, ''];
}

function linesOf(
  { machine, count, examples }: ActorGroup<{ readonly machine: string }>,
  situation: string,
  what: string,
): string[] {
  const ids = examples.map((id) =>
    JSON.stringify(id.length > ID_LENGTH_MAX ? `${id.slice(0, ID_LENGTH_MAX)}…` : id),
  );
  const more = count > ids.length ? ` and ${count - ids.length} more` : '';
  return [
    `  ${machine}: ${actorsText(count)}${situation}`,
    `    ${what}`,
    `    ids: ${ids.join(', ')}${more}`,
  ];
}

function situationOf({ state, version, newVersion }: Cause): string {
  if (state === null) return '';
  return ` in state ${JSON.stringify(state)}, from version ${version ?? 'none'} to ${newVersion ?? 'none'}`;
}
