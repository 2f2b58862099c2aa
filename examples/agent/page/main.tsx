import { useChat } from '@ai-sdk/react';
import { useSelector } from '@xstate/react';
import { generateId, isToolUIPart, type UIMessage } from 'ai';
import { type SubmitEvent, useEffect, useReducer, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { connectActor } from 'synod/browser';
import { waitFor } from 'xstate';
import { AnswerTransport, type Progress } from '../ai-sdk.ts';
import type { handler } from '../server.ts';

const id = new URLSearchParams(location.search).get('id') ?? 'acme.c-1';
const actor = connectActor<typeof handler, 'conversation'>({ url: '/actors', machine: 'conversation', id });

const CONNECTIONS = {
  connecting: 'Connecting…',
  open: 'Live',
  reconnecting: 'Reconnecting…',
  closed: 'Closed',
};
const PROBLEMS = {
  stopped: 'Stopped.',
  cut: 'This answer is incomplete.',
  failed: 'The agent is unavailable.',
};
const NOT_CONFIRMED = 'The server has not confirmed this. Please try again.';

const transport = new AnswerTransport(async ({ id, parts }) => {
  const text = parts.map((part) => (part.type === 'text' ? part.text : '')).join('');
  await actor.send({ type: 'message', id, text }, { idempotencyKey: id });
  await waitFor(actor, ({ context: { messages = [], unread = [] } }) =>
    [...messages, ...unread].some((message) => message.id === id),
  );
});
actor.subscribe({
  next: ({ context }) => transport.noteProgress(context.progress as Progress | undefined),
  error: console.error,
});

async function followTokens(): Promise<void> {
  for await (const { event, run } of actor.events()) transport.noteToken(event, run);
}
const follow = (): unknown =>
  followTokens().catch((error) => (error.code === 'SYNOD_EVENTS_GONE' ? follow() : console.error(error)));
follow();

function Message({
  message: { role, parts, metadata },
  report,
}: {
  message: UIMessage;
  report: (call: Promise<unknown>) => void;
}) {
  const { problem } = (metadata ?? {}) as { problem?: keyof typeof PROBLEMS };
  const decide = (approvalId: string, approved: boolean) =>
    report(actor.send({ type: 'decision', approvalId, approved }));
  return (
    <>
      {parts.map((part, index) =>
        part.type === 'text' && part.text !== '' ? (
          <li key={index} className={part.state === 'streaming' && !problem ? `${role} draft` : role}>
            {part.text}
          </li>
        ) : (
          isToolUIPart(part) &&
          part.state === 'approval-requested' && (
            <li key={index} className="approval">
              <span>
                Approve this refund? <code>{JSON.stringify(part.input)}</code>
              </span>
              <button type="button" onClick={() => decide(part.approval.id, true)}>
                Approve
              </button>
              <button type="button" className="plain" onClick={() => decide(part.approval.id, false)}>
                Reject
              </button>
            </li>
          )
        ),
      )}
      {problem && <li className="note">{PROBLEMS[problem]}</li>}
    </>
  );
}

function Chat() {
  const { context, connection } = useSelector(actor, (snapshot) => snapshot);
  const [streams, countStream] = useReducer((count) => count + 1, 0);
  const { messages, status, error, sendMessage, setMessages, resumeStream } = useChat({
    id,
    transport,
    onFinish: countStream,
    onError: console.error,
  });
  const [problem, setProblem] = useState('');
  const report = (call: Promise<unknown>) =>
    void call.then(
      () => setProblem(''),
      (error) => {
        console.error(error);
        setProblem(NOT_CONFIRMED);
      },
    );

  // Between two streams, the page takes the history from the actor, and so also shows what other tabs have sent.
  const isFree = status === 'ready' || status === 'error';
  useEffect(() => {
    if (!isFree) return;
    const [history = [], answer] = [context.messages as UIMessage[] | undefined, context.progress?.id];
    setMessages((shown) => [...history, ...shown.filter((message) => message.id === answer)]);
    if (answer !== undefined) void resumeStream();
  }, [isFree, streams, context, setMessages, resumeStream]);

  function submit(event: SubmitEvent<HTMLFormElement>): void {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget).get('text'));
    event.currentTarget.reset();
    // `useChat` has one request at a time, so a message during an answer goes straight to the actor.
    if (isFree) void sendMessage({ text });
    else report(actor.send({ type: 'message', id: generateId(), text }));
  }

  const unread = ((context.unread ?? []) as UIMessage[]).filter(
    ({ id }) => !messages.some((shown) => shown.id === id),
  );
  return (
    <>
      <header>
        <h1>Support</h1>
        <small>{id}</small>
        <output className={connection}>{CONNECTIONS[connection]}</output>
      </header>
      <section>
        <ol aria-live="polite">
          {messages.length === 0 && <li className="note">Try “Where is o-1?” or “Please refund o-1”.</li>}
          {[...messages, ...unread].map((message) => (
            <Message key={message.id} message={message} report={report} />
          ))}
        </ol>
      </section>
      {(problem || error) && <p role="alert">{problem || NOT_CONFIRMED}</p>}
      <form onSubmit={submit}>
        <input
          name="text"
          aria-label="Message"
          placeholder="Write a message"
          autoComplete="off"
          maxLength={4000}
          pattern=".*\S.*"
          required
        />
        {context.progress && (
          <button type="button" className="plain" onClick={() => report(actor.cancel())}>
            Stop
          </button>
        )}
        <button type="submit">Send</button>
      </form>
    </>
  );
}

const main = document.querySelector('main')!;
// `useSelector` throws if the server refuses the page, or the conversation has failed.
function onUncaughtError(error: unknown): void {
  console.error(error);
  main.replaceChildren('This conversation is unavailable.');
}
createRoot(main, { onUncaughtError }).render(<Chat />);
