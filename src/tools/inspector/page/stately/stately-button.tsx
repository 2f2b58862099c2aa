import { useEffect, useRef } from 'preact/hooks';
import { features } from '../features.ts';
import { StatelyLink } from './stately-link.ts';

/** Sends the current states and then their changes, until the returned function is called. */
export type Follow = (link: StatelyLink) => () => void;

export function StatelyButton({ follow }: { readonly follow: Follow }) {
  const { statelyUrl } = features.value;
  const receiver = useRef<Window | null>(null);
  useEffect(() => {
    if (statelyUrl === undefined) return;
    const { origin } = new URL(statelyUrl);
    let stop: (() => void) | undefined;
    // The receiver connects again after each reload, and then knows nothing.
    const connect = (message: MessageEvent): void => {
      const isFromReceiver =
        receiver.current !== null && message.source === receiver.current && message.origin === origin;
      if (!isFromReceiver || message.data?.type !== '@statelyai.connected') return;
      stop?.();
      const link = new StatelyLink(receiver.current!, origin);
      const stopFollowing = follow(link);
      stop = () => {
        stop = undefined;
        stopFollowing();
        link.stopAll();
      };
    };
    const end = (): void => stop?.();
    addEventListener('message', connect);
    addEventListener('pagehide', end);
    return () => {
      end();
      removeEventListener('message', connect);
      removeEventListener('pagehide', end);
    };
  }, [statelyUrl]);
  if (statelyUrl === undefined) return null;
  return (
    <button
      type="button"
      class="plain-button"
      title={`Sends charts, states and event types to a page of ${new URL(statelyUrl).host}`}
      onClick={() => {
        receiver.current = open(statelyUrl);
      }}
    >
      Open in Stately
    </button>
  );
}
