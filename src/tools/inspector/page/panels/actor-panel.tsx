import { useEffect, useRef } from 'preact/hooks';
import { activeStates } from '../chart/taken-transitions.ts';
import { features } from '../features.ts';
import {
  actors,
  chart,
  chooseActor,
  focusedNode,
  introduction,
  keyText,
  promptLine,
  role,
  timeline,
} from '../state.ts';
import { colourOf, focusedActor, isUserMachine } from '../timeline/lanes.ts';
import type { ActorTrack } from '../timeline/timeline.ts';
import { useLooking, whyUnknown } from '../use-look.ts';
import { ContextTree } from './context-tree.tsx';

/** The maximum number of actors suggested in the search field. */
const OFFERED_MAX = 200;

/**
 * Shows the context of the focused actor with its latest changes highlighted, and the events that it accepts.
 */
export function ActorPanel() {
  const { track, change, isFinished } = focusedActor.value ?? {};
  const { result: answer = {}, isLoading } = useLooking(
    track && { address: track.address as `${string}/${string}` },
  );
  const view = track && answer[track.node]?.[0];
  const before = usePreviousContext(view?.context, `${timeline.cuts} ${track?.address}`);
  useEffect(() => {
    // Pin the focus. Otherwise it would jump to whichever actor changed last.
    if (track !== undefined && isUserMachine()) chooseActor(track);
  }, [track]);
  if (track === undefined || change === undefined)
    return (
      <p class="hint">
        {isUserMachine()
          ? `No ${role.value} has been traced yet.`
          : `Node ${focusedNode.value} has no ${role.value} at this time.`}
      </p>
    );
  return (
    <>
      <h2 style={{ color: colourOf(track) }}>
        {isUserMachine()
          ? `${track.role} ${track.key}`
          : [track.node, track.role, keyText(track)].filter(Boolean).join('/')}
      </h2>
      <OtherActors track={track} />
      {isUserMachine() && introduction.value!.prompt.length > 0 && !features.value.isReadOnly ? (
        <Events track={track} value={change.after} />
      ) : null}
      {view === undefined ? (
        <p class="hint">{isLoading ? '…' : whyNoContext(isFinished === true)}</p>
      ) : (
        <ContextTree key={track.address} address={track.address} context={view.context} before={before} />
      )}
    </>
  );
}

function whyNoContext(isFinished: boolean): string {
  if (!isFinished) return whyUnknown('The context');
  return introduction.value!.world === 'threads'
    ? 'This actor has finished, and a live system does not keep its context. A simulation does.'
    : 'This actor has finished. To see its context, go back in time.';
}

/** Returns the most recent context of the actor that differs from the current one. */
function usePreviousContext(context: unknown, address: string | undefined): unknown {
  const last = useRef({ address, context, before: undefined as unknown });
  useEffect(() => {
    const { current } = last;
    if (context === undefined || JSON.stringify(current.context) === JSON.stringify(context)) return;
    last.current = { address, context, before: current.address === address ? current.context : undefined };
  }, [context, address]);
  const { current } = last;
  if (current.address !== address) return undefined;
  return JSON.stringify(current.context) === JSON.stringify(context) ? current.before : current.context;
}

function OtherActors({ track }: { readonly track: ActorTrack }) {
  const others = actors.value.filter((actor) => isUserMachine() || actor.track.node === track.node);
  if (others.length < 2) return null;
  return (
    <input
      list="actors"
      type="search"
      placeholder="Search traced actors"
      aria-label="Search actors"
      onChange={(event) => {
        const found = others.find((actor) => keyText(actor.track) === event.currentTarget.value);
        if (found !== undefined) chooseActor(found.track);
        event.currentTarget.value = '';
      }}
    />
  );
}

/** The suggestions for the actor search field. */
export function ActorList() {
  return (
    <datalist id="actors">
      {actors.value.slice(-OFFERED_MAX).map(({ track }) => (
        <option key={track.address} value={keyText(track)} />
      ))}
    </datalist>
  );
}

/**
 * Lists the events that an actor accepts in its current state. A click fills the prompt with the command that
 * sends the event.
 */
function Events({ track, value }: { readonly track: ActorTrack; readonly value: unknown }) {
  const types = new Set(
    activeStates(chart.value!, value)
      .flatMap(({ transitions }) => transitions)
      .filter(({ trigger, on }) => trigger === 'event' && !on.includes('*'))
      .map(({ on }) => on),
  );
  return (
    <div class="actions">
      {[...types].map((type) => (
        <button
          key={type}
          type="button"
          onClick={() => {
            promptLine.value = `send ${track.role} ${track.key} ${type} `;
            document.querySelector<HTMLInputElement>('.prompt input')?.focus();
          }}
        >
          {type}
        </button>
      ))}
    </div>
  );
}
