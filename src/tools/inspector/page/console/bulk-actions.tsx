import { useEffect, useState } from 'preact/hooks';
import type { ActorFilter, ActorSummary } from '../../../../durable/operating/types.ts';
import type { BulkProgress, BulkRequest } from '../../api/bulk-changes.ts';
import type { FailureGroup } from '../../api/latest.ts';
import { features } from '../features.ts';
import { post, readOnce } from './api.ts';
import { Dialog, useChange } from './dialog.tsx';
import { Paged } from './parts.tsx';
import type { ListSelection } from './selection.ts';

/** The page keeps the ids that the user confirms, so that no later actor is changed in their place. */
const CONFIRMED_MAX = 100_000;

const ACTIONS = {
  retry: {
    verb: 'Retry',
    status: 'error',
    adjective: 'failed',
    effect:
      'Each continues from where it has failed, and can fail again. Retry failed callees before their callers. A callee is left out if its caller has handled the failure, has finished or is still running.',
  },
  cancel: {
    verb: 'Cancel',
    status: 'active',
    adjective: 'active',
    effect:
      'Each aborts its work, cancels its callees, and cleans up. This cannot be undone. Waiting jobs can start meanwhile, unless you pause their queue first.',
  },
} as const;

interface Asked {
  readonly kind: keyof typeof ACTIONS;
  readonly filter: ActorFilter;
  readonly group: FailureGroup | undefined;
  readonly isPartial: boolean;
}

/** Offers to retry or cancel all actors of a list. */
export function BulkActions({
  selection: { filter, group, hasUngrouped, countOf },
  noun,
}: {
  readonly selection: ListSelection;
  readonly noun: 'run' | 'actor';
}) {
  // The dialog keeps its selection while the list changes behind it.
  const [asked, setAsked] = useState<Asked | undefined>(undefined);
  if (features.value.isReadOnly || filter === undefined) return null;
  return (
    <div class="repairs">
      {(['retry', 'cancel'] as const).map((kind) => {
        const { verb, status } = ACTIONS[kind];
        return (group ? 'error' : (filter.status ?? status)) === status && countOf(status) > 0 ? (
          <button
            key={kind}
            type="button"
            class="command"
            onClick={() =>
              setAsked({
                kind,
                filter: { ...filter, status },
                group,
                isPartial: group !== undefined && hasUngrouped,
              })
            }
          >
            {verb} all
          </button>
        ) : null;
      })}
      {asked && <BulkDialog {...asked} countOf={countOf} noun={noun} onClose={() => setAsked(undefined)} />}
    </div>
  );
}

function BulkDialog({
  kind,
  filter,
  group,
  isPartial,
  countOf,
  noun,
  onClose,
}: Asked & Pick<ListSelection, 'countOf'> & { readonly noun: string; readonly onClose: () => void }) {
  const { verb, adjective, effect } = ACTIONS[kind];
  const [actors, setActors] = useState(group?.actors);
  const count = actors?.length;
  const [progress, setProgress] = useState<BulkProgress | undefined>(undefined);
  const [stopper] = useState(() => new AbortController());
  const { run, isBusy, outcome } = useChange('');
  useEffect(() => {
    if (group === undefined)
      void run(async () => {
        setActors(
          await readOnce<ActorSummary>(
            'list',
            { ...filter, limit: CONFIRMED_MAX, forChange: true },
            stopper.signal,
          ),
        );
        return '';
      });
    return () => stopper.abort();
  }, []);
  const change = async () => {
    setProgress({});
    // An actor that has failed again since may belong to another group.
    const narrowed = { ...filter, ...(group && { enteredBefore: group.actors[0]!.enteredAt + 1 }) };
    const request: BulkRequest = { filter: narrowed, ids: actors!.map(({ id }) => id), progress: true };
    await post(`${kind}-all`, request, { signal: stopper.signal, onLine: setProgress });
    return '';
  };
  return (
    <Dialog
      question={
        count === undefined
          ? 'Counting…'
          : `${verb} ${count.toLocaleString()} ${adjective} ${noun}${count === 1 ? '' : 's'} of ${filter.machine}?`
      }
      confirm={count && !progress ? `${verb} all` : undefined}
      dismiss={progress && isBusy ? 'Stop' : 'Close'}
      onConfirm={() => void run(change)}
      onClose={onClose}
    >
      {group && <p class="notice">{group.message}</p>}
      <p>
        {kind === 'cancel' && noun === 'actor'
          ? 'Each receives the event synod.cancel, if its state handles that.'
          : effect}
      </p>
      {isPartial || count === CONFIRMED_MAX ? <p>More may match. Repeat the action for those.</p> : null}
      {progress && <Progress {...progress} kind={kind} count={count!} />}
      {/* A retry of a function succeeds before its step has run again. */}
      {progress?.isDone && kind === 'retry' && <p>In error now: {countOf('error').toLocaleString()}</p>}
      {outcome}
    </Dialog>
  );
}

function Progress({
  kind,
  count,
  retried = 0,
  cancelled = 0,
  failed = 0,
  unhandled = 0,
  handled = 0,
  failures = [],
  isDone,
}: BulkProgress & Pick<Asked, 'kind'> & { readonly count: number }) {
  const processed = retried + cancelled + failed + unhandled + handled;
  const others = {
    'failed again': failed,
    'left out as handled by a caller': handled,
    'stranded or without a handler': unhandled,
    'changed already': isDone ? count - processed : 0,
  };
  return (
    <>
      <progress aria-label="Progress" max={count} value={isDone ? count : processed} />
      <p role="status">
        {isDone && 'Done. '}
        {(retried + cancelled).toLocaleString()} of {count.toLocaleString()}{' '}
        {kind === 'retry' ? 'retried' : 'cancelled'}
        {Object.entries(others)
          .map(([text, number]) => (number > 0 ? `, ${number.toLocaleString()} ${text}` : ''))
          .join('')}
        .
      </p>
      <Paged items={failures} step={3}>
        {({ id, error }) => (
          <p key={id} class="failing">
            <b>{id}</b> {error.message}
          </p>
        )}
      </Paged>
    </>
  );
}
