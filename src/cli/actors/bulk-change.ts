import { realClock } from '../../../actors/platform/real-time.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
import { describeActor } from '../../durable/client/outcomes.ts';
import { uniqueName } from '../../durable/messages/addresses.ts';
import { forEachActor, levelsOf } from '../../durable/operating/for-each-actor.ts';
import type { ActorFilter } from '../../durable/operating/types.ts';
import { EXIT_FAILED, EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { type ApiError, apiErrorOf } from '../../tools/inspector/api/errors.ts';
import type { ActorName, Operator, RetryCandidate, SendResult } from '../../tools/inspector/api/operator.ts';
import { LoggedProgress } from '../output/progress-bar.ts';
import { withCommands } from './remedies.ts';
import type { Run } from './subcommand.ts';
import { aligned } from './table.ts';
import { confirm, note, print, printJson } from './terminal.ts';
import { noteNoMatch, unknownMachine } from './unknown-names.ts';
import { actorsText, nameText, stateText, statusText } from './wording.ts';

const GROUPS_SHOWN = 10;
const FAILURES_SHOWN = 20;
const HANDLED_SHOWN = 3;
/** The selection waits for the jobs that were just enqueued. */
const SELECTION_NOTE_MS = 5000;

/** Errors that say nothing about one actor, so that the remaining actors would meet them too. */
const FATAL_CODES: readonly string[] = [
  'SYNOD_BAD_OPTION',
  'SYNOD_BAD_REQUEST',
  'SYNOD_CLOSED',
  'SYNOD_NO_QUORUM',
  'SYNOD_NOT_REACHED',
  'SYNOD_READ_ONLY',
  'SYNOD_UNAUTHORIZED',
  'SYNOD_UNSUPPORTED',
];

export interface Change {
  readonly outcome:
    | 'sent'
    | 'retried'
    | 'skipped'
    | 'paused'
    | 'resumed'
    | 'cancelled'
    | 'stopped'
    | 'erased';
  /** Narrows a filter to the actors for which the change is possible. */
  readonly only?: ActorFilter;
  /** Lists the matching actors, if the change must leave out some, or keep an order. */
  readonly list?: 'listForRetry';
  readonly question: (actors: string) => string;
  readonly apply: (operator: Operator, actor: ActorName) => Promise<SendResult> | Promise<void>;
}

/** `skipped` alone would suggest that the actor was left as it is. */
export function outcomeText(outcome: Change['outcome']): string {
  return outcome === 'skipped' ? 'resumed (failed event skipped)' : outcome;
}

type Failure = ActorName & { readonly error: ApiError };

/** Shows the actors that match a filter, asks for confirmation, and changes them. Returns the exit status. */
export async function changeMatching(
  run: Run,
  filter: ActorFilter,
  change: Change,
  isConfirmed: boolean,
): Promise<number> {
  const { terminal, signal } = run;
  const cancelNote = realClock.after(SELECTION_NOTE_MS, () =>
    note(terminal, 'Still finding the matching actors. Nothing has been changed yet.'),
  );
  const selected = await select(run, filter).finally(cancelNote);
  if (selected.size === 0) {
    const unknown = await unknownMachine(run, filter.machine);
    if (unknown !== undefined) throw new UsageError(`nothing was changed, because ${unknown}`);
    await noteNoMatch(run, filter);
  } else if (!isConfirmed) {
    const actors = actorsText(selected.size);
    if (terminal.stdin.isTTY !== true)
      throw new UsageError(`nothing was changed. Without a terminal, add --yes to change ${actors}`);
    if (!(await confirm(terminal, change.question(actors), signal))) {
      note(terminal, 'Nothing was changed.');
      return EXIT_FAILED;
    }
  }
  return applyToSelected(run, filter, change, selected);
}

/** Returns the unique names of the matching actors, and shows how many there are in each state. */
async function select(run: Run, filter: ActorFilter): Promise<Set<string>> {
  const { terminal } = run;
  const selected = new Set<string>();
  const groups = new Map<string, number>();
  for await (const actor of run.operator.listForChange(filter, run.signal)) {
    const { machine, id, value } = actor;
    selected.add(uniqueName([machine, id]));
    const group = JSON.stringify([nameText(machine), statusText(actor), stateText(value)]);
    groups.set(group, (groups.get(group) ?? 0) + 1);
  }
  if (selected.size === 0) return selected;
  const rows = [...groups]
    .sort(([, a], [, b]) => b - a)
    .slice(0, GROUPS_SHOWN)
    .map(([group, count]) => [String(count).padStart(String(selected.size).length), ...JSON.parse(group)]);
  note(terminal, `${actorsText(selected.size)} ${selected.size === 1 ? 'matches' : 'match'}:`);
  for (const line of aligned(rows)) note(terminal, `  ${line}`);
  if (groups.size > rows.length) note(terminal, `  and ${groups.size - rows.length} smaller groups`);
  return selected;
}

async function applyToSelected(
  run: Run,
  filter: ActorFilter,
  { outcome, apply, list }: Change,
  selected: Set<string>,
): Promise<number> {
  const { operator, terminal, signal, isJson } = run;
  const total = selected.size;
  const failures: Failure[] = [];
  let [changed, failed, waiting] = [0, 0, 0];
  const leftOut: Failure[] = [];
  let handled = 0;
  let isComplete = false;
  try {
    using progress = new LoggedProgress();
    const report = async (line: object): Promise<void> => {
      const count = changed + failed + handled;
      progress.update(count / total, `${count} of ${total} actors, ${failed} failed`);
      if (isJson) await printJson(terminal, line);
    };
    // Changes in flight are not aborted by a signal, so that the outcome of each is known.
    const change = async ({ machine, id }: ActorName): Promise<void> => {
      if (signal.aborted) return;
      let error: ApiError | undefined;
      let isPaused: true | undefined;
      try {
        isPaused = (await apply(operator, { machine, id }))?.isPaused;
        if (isPaused) waiting += 1;
        changed += 1;
      } catch (thrown) {
        if (!isSynodError(thrown) || FATAL_CODES.includes(thrown.code)) throw thrown;
        error = withCommands(apiErrorOf(thrown));
        if (++failed <= FAILURES_SHOWN) failures.push({ machine, id, error });
      }
      await report({ machine, id, outcome: error ? 'failed' : outcome, isPaused, error });
    };
    const leaveOut = ({ machine, id }: ActorName, error: ApiError): Promise<void> => {
      if (++handled <= HANDLED_SHOWN) leftOut.push({ machine, id, error });
      return report({ machine, id, outcome: 'handled', error });
    };
    const callers: RetryCandidate[] = [];
    await forEachActor(stillMatching(run, filter, selected, list), async (actor) => {
      if (actor.handled !== undefined) await leaveOut(actor, actor.handled);
      else if (actor.callees?.length) callers.push(actor);
      else await change(actor);
    });
    for (const level of levelsOf(callers, nameOf, ({ callees }) => callees!.map(nameOf)))
      await forEachActor(level, change);
    isComplete = !signal.aborted;
  } finally {
    const rest = total - changed - failed - handled;
    const counts = [`${changed} ${outcomeText(outcome)}`, `${failed} failed`];
    if (handled > 0) counts.push(`${handled} handled by a caller`);
    if (rest > 0) counts.push(`${rest} ${isComplete ? 'no longer matched' : 'not completed'}`);
    const summary = counts.join(', ');
    const lines = [...failureLines(leftOut, handled), ...failureLines(failures, failed), summary];
    const isPrinted = !isJson && (await print(terminal, lines));
    if (!isPrinted) note(terminal, summary);
    if (waiting > 0) note(terminal, `Paused: ${actorsText(waiting)}. The event waits until each is resumed.`);
  }
  return failed === 0 ? EXIT_OK : EXIT_FAILED;
}

/**
 * Yields each selected actor once, if it still matches. The user may have taken minutes to confirm, in which
 * other actors have come to match and selected ones have moved on.
 */
async function* stillMatching(
  run: Run,
  { limit: _, ...filter }: ActorFilter,
  selected: Set<string>,
  list: Change['list'],
): AsyncGenerator<RetryCandidate> {
  const { operator, signal } = run;
  if (selected.size === 0) return;
  for await (const actor of operator[list ?? 'list'](filter, signal)) {
    if (selected.delete(nameOf(actor))) yield actor;
    if (selected.size === 0 || signal.aborted) return;
  }
}

function nameOf({ machine, id }: ActorName): string {
  return uniqueName([machine, id]);
}

function failureLines(failures: readonly Failure[], count: number): string[] {
  const lines = failures.map(({ machine, id, error: { code, message } }) => {
    const name = describeActor([machine, id]);
    return `${message.startsWith(name) ? '' : `${name}: `}${message} (${code})`;
  });
  return count > lines.length ? [...lines, `and ${count - lines.length} more; --json prints all`] : lines;
}
