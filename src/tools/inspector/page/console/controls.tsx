/* The controls that change an actor. */
import { useState } from 'preact/hooks';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import type { ActorName, JsonDescription, SendResult } from '../../api/operator.ts';
import { internalEventText } from '../../api/step-text.ts';
import { changeRoute } from '../route.ts';
import { post, readOnce } from './api.ts';
import { Dialog, useChange } from './dialog.tsx';
import { payloadOf } from './payload.ts';
import { activeIds, eventTypesOf } from './states.ts';
import { ValueTree } from './value-tree.tsx';

const REPAIRS = {
  Retry: 'The actor resumes from its last good state, and processes the failed event again.',
  Skip: 'The actor resumes from its last good state, and the failed event is dropped.',
  Pause: 'The actor stores its events, but processes none and fires no timer until it is resumed.',
  Resume: 'The actor processes its stored events and its overdue timers.',
  'Cancel actor': 'The actor receives the event synod.cancel.',
  Delete: 'The actor, its state and its history are deleted. This cannot be undone.',
  Erase: 'The actor, its state, history, dead letters and stored replies are erased. This cannot be undone.',
} as const;
type Repair = keyof typeof REPAIRS;

const CANCEL_FUNCTION = 'The function aborts its steps, cancels its callees, and cleans up.';
const WAITING = 'Waiting for the actor…';
const FAILURE_CHANGED = 'The failure has changed since this dialog opened. Cancel, and review the actor.';

interface RepairsProps {
  /** An actor that does not exist has only its name. */
  readonly actor: ActorName & Partial<JsonDescription>;
  /** The size limit with which `actor` was read. */
  readonly valueBytesMax: number | undefined;
}

/** Shows a button for each of `repairs` that applies to the actor. */
export function Repairs({
  repairs,
  actor,
  valueBytesMax,
}: RepairsProps & { readonly repairs: readonly Repair[] }) {
  const [asked, setAsked] = useState<Repair | undefined>(undefined);
  const isOffered = {
    Retry: actor.status === 'error',
    Skip: actor.failedEvent !== undefined,
    Pause: actor.status === 'active' && !actor.isPaused,
    Resume: actor.isPaused,
    'Cancel actor': actor.status === 'active',
    Delete: actor.status !== undefined,
    Erase: true,
  };
  return (
    <div class="repairs">
      {repairs
        .filter((repair) => isOffered[repair])
        .map((repair) => (
          <button
            key={repair}
            type="button"
            class={`command ${repair.toLowerCase()}`}
            onClick={() => setAsked(repair)}
          >
            {repair}
          </button>
        ))}
      {asked && (
        <Confirmation
          repair={asked}
          actor={actor}
          valueBytesMax={valueBytesMax}
          onClose={() => setAsked(undefined)}
        />
      )}
    </div>
  );
}

function Confirmation({
  repair,
  actor,
  valueBytesMax,
  onClose,
}: RepairsProps & {
  readonly repair: Repair;
  readonly onClose: () => void;
}) {
  const { run, outcome } = useChange(WAITING);
  const { machine, id } = actor;
  // Another caller can resume the actor while the dialog is open, and it can then fail on another event.
  const [skipped] = useState(repair === 'Skip' ? actor.failedEvent : undefined);
  const timer = skipped && internalEventText(skipped.type, actor.steps !== undefined, true);
  const hasChanged = ({ failedEvent }: Partial<JsonDescription>) =>
    JSON.stringify(failedEvent) !== JSON.stringify(skipped);
  const change = async (dialog: HTMLDialogElement) => {
    if (skipped && hasChanged((await readOnce<JsonDescription>('show', { machine, id, valueBytesMax }))[0]!))
      throw new Error(FAILURE_CHANGED);
    if (repair === 'Delete') await post('stop', { machine, id });
    else if (repair === 'Cancel actor') await post('cancel', { machine, id });
    else if (repair === 'Retry' || repair === 'Skip')
      await post('retry', { machine, id, skip: repair === 'Skip' });
    else await post(repair.toLowerCase(), { machine, id });
    // The user may have closed the dialog and moved on to another actor.
    if ((repair === 'Delete' || repair === 'Erase') && dialog.isConnected && dialog.open)
      changeRoute({ id: undefined });
    dialog.close();
    return '';
  };
  return (
    <Dialog
      question={`${skipped ? `Skip the failed event ${timer ?? skipped.type} of` : repair} ${machine} ${id}?`}
      confirm={repair}
      onConfirm={(dialog) => void run(() => change(dialog))}
      onClose={onClose}
    >
      <p>{repair === 'Cancel actor' && actor.steps ? CANCEL_FUNCTION : REPAIRS[repair]}</p>
      {skipped && timer === undefined && <ValueTree json={skipped} />}
      {outcome}
    </Dialog>
  );
}

export function SendForm({
  actor,
  chart,
}: {
  readonly actor: JsonDescription;
  readonly chart: Chart | undefined;
}) {
  const { machine, id, value } = actor;
  const [type, setType] = useState('');
  const [payload, setPayload] = useState('');
  const { run, outcome } = useChange(WAITING);
  const types = [
    ...(actor.awaitedTypes ?? []).map((awaited) => [awaited, true] as const),
    ...(chart === undefined ? [] : eventTypesOf(chart, activeIds(chart, value))),
  ];
  const send = (event: Event) => {
    event.preventDefault();
    void run(async () => {
      const { isPaused } = await post<SendResult>('send', {
        machine,
        id,
        event: { ...payloadOf(payload), type },
      });
      return isPaused ? `Stored ${type}. It waits until the actor is resumed.` : `Sent ${type}.`;
    });
  };
  return (
    <form class="send" aria-label="Send an event" onSubmit={send}>
      <h2>Send an event</h2>
      <div class="chips">
        {types.map(([one, isHandled]) => (
          <button
            key={one}
            type="button"
            class={isHandled ? '' : 'unhandled'}
            title={isHandled ? undefined : 'The current state does not handle this event'}
            aria-pressed={one === type}
            onClick={() => setType(one)}
          >
            {one}
          </button>
        ))}
      </div>
      <input
        aria-label="Event type"
        placeholder="Type"
        required
        spellcheck={false}
        value={type}
        onInput={(event) => setType(event.currentTarget.value)}
      />
      <input
        aria-label="Payload"
        placeholder="Payload, as JSON"
        spellcheck={false}
        value={payload}
        onInput={(event) => setPayload(event.currentTarget.value)}
      />
      <button type="submit" class="command primary">
        Send
      </button>
      {outcome}
    </form>
  );
}
