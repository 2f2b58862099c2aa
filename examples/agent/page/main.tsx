import { useSelector } from '@xstate/react';
import { type SubmitEvent, useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { connectActor } from 'synod/browser';
import type { handler } from '../server.ts';

const id = new URLSearchParams(location.search).get('id') ?? 'acme.c-1';
const actor = connectActor<typeof handler, 'conversation'>({ url: '/actors', machine: 'conversation', id });

const CONNECTIONS = {
  connecting: 'Connecting…',
  open: 'Live',
  reconnecting: 'Reconnecting…',
  closed: 'Closed',
};
const NO_DRAFT = { run: '', turn: -1, text: '', hasFailed: false };

/** Follows the latest answer as it is written. A new `run` means that the answer has started again. */
function useDraft(): typeof NO_DRAFT {
  const [draft, setDraft] = useState(NO_DRAFT);
  useEffect(() => {
    const stop = new AbortController();
    const read = async (): Promise<void> => {
      for await (const { event, run } of actor.events({ signal: stop.signal }))
        setDraft((last) =>
          event.type === 'token'
            ? { ...NO_DRAFT, run, turn: event.turn, text: (run === last.run ? last.text : '') + event.text }
            : { ...last, hasFailed: event.type === 'unavailable' },
        );
    };
    const follow = (): unknown => read().catch(({ code }) => code === 'SYNOD_EVENTS_GONE' && follow());
    follow();
    return () => stop.abort();
  }, []);
  return draft;
}

function Chat() {
  const { context, connection, matches } = useSelector(actor, (snapshot) => snapshot);
  const { lines = [], unread = [], turn, call } = context;
  const draft = useDraft();
  const [unsent, setUnsent] = useState<string[]>([]);
  const [problem, setProblem] = useState('');
  const send = (event: Parameters<typeof actor.send>[0]) =>
    actor.send(event).then(
      () => setProblem(''),
      (error: Error) => setProblem(`Not confirmed: ${error.message}`),
    );

  function submit(event: SubmitEvent<HTMLFormElement>): void {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget).get('text'));
    event.currentTarget.reset();
    setUnsent((texts) => [...texts, text]);
    void send({ type: 'message', text }).then(() => setUnsent((texts) => texts.slice(1)));
  }

  const bubbles = [
    ...lines,
    ...(matches('answering')
      ? [{ role: 'assistant draft', text: draft.turn === turn ? draft.text : '' }]
      : []),
    ...(matches('calling') ? [{ role: 'note', text: 'Asking the shop…' }] : []),
    ...(matches('idle') && draft.hasFailed ? [{ role: 'note', text: 'The agent is unavailable.' }] : []),
    ...unread.map((text) => ({ role: 'user', text })),
    ...unsent.map((text) => ({ role: 'user unsent', text })),
  ];
  return (
    <>
      <header>
        <h1>Support</h1>
        <small>{id}</small>
        <output className={connection}>{CONNECTIONS[connection]}</output>
      </header>
      <section>
        <ol aria-live="polite">
          {bubbles.length === 0 && <li className="note">Try “Where is o-1?” or “Please refund o-1”.</li>}
          {bubbles.map(({ role, text }, index) => (
            <li key={index} className={role}>
              {text}
            </li>
          ))}
          {matches('approval') && call && (
            <li className="approval">
              <span>
                Approve this refund? <code>{call.arguments}</code>
              </span>
              <button type="button" onClick={() => send({ type: 'approve', call: call.id })}>
                Approve
              </button>
              <button type="button" className="plain" onClick={() => send({ type: 'reject', call: call.id })}>
                Reject
              </button>
            </li>
          )}
        </ol>
      </section>
      {problem && <p role="alert">{problem}</p>}
      <form onSubmit={submit}>
        <input
          name="text"
          aria-label="Message"
          placeholder="Write a message"
          autoComplete="off"
          maxLength={4000}
          required
        />
        <button type="submit">Send</button>
      </form>
    </>
  );
}

const main = document.querySelector('main')!;
// `useSelector` throws if the server refuses the page, or the conversation has failed.
const onUncaughtError = (error: unknown) => main.replaceChildren(String(error));
createRoot(main, { onUncaughtError }).render(<Chat />);
