import type { ComponentChildren } from 'preact';
import type { Json, JsonObject } from '../../api/json-values.ts';
import type { JsonDescription } from '../../api/operator.ts';
import { Paged, Time } from './parts.tsx';
import { stateText } from './states.ts';
import { ValueTree } from './value-tree.tsx';

/** Shows the current description of an actor. */
export function ActorDetails({ actor }: { readonly actor: JsonDescription }) {
  const { value, enteredAt, mailboxDepth, restartAt, isStranded, error, failedEvent, context, output } =
    actor;
  const suspended =
    actor.status === 'error' ? <p class="hint">Suspended until the actor is retried.</p> : null;
  return (
    <>
      <section>
        <dl class="facts">
          <dt>State</dt>
          <dd>{stateText(value)}</dd>
          <dt>Since</dt>
          <dd>
            <Time at={enteredAt} />
          </dd>
          <dt>Mailbox</dt>
          <dd>{mailboxDepth.toLocaleString()} pending</dd>
          {restartAt === undefined ? null : (
            <>
              <dt>Restarts</dt>
              <dd>
                <Time at={restartAt} />
              </dd>
            </>
          )}
        </dl>
        {isStranded ? <p class="notice">The stored snapshot does not fit the current code.</p> : null}
      </section>
      <Part title="Error">{error !== undefined && <Thrown json={error} />}</Part>
      <Part title="Failed event">{failedEvent && <ValueTree json={failedEvent} />}</Part>
      <Part title="Context">{context !== undefined && <ValueTree json={context} />}</Part>
      <Part title="Output">{output !== undefined && <ValueTree json={output} />}</Part>
      <Part title="Timers">
        {actor.timers.length > 0 && (
          <>
            {suspended}
            <Paged items={actor.timers} step={10}>
              {({ event, dueAt, child }, index) => (
                <div key={index} class="item">
                  <b>{event.type}</b>
                  <p>
                    due <Time at={dueAt} />
                    {child && `, in ${child.join(' › ')}`}
                  </p>
                </div>
              )}
            </Paged>
          </>
        )}
      </Part>
      <Part title="Invocations">
        {actor.invocations.length > 0 && (
          <>
            {suspended}
            <Paged items={actor.invocations} step={10}>
              {(invocation) => <Invocation key={JSON.stringify(invocation.path)} {...invocation} />}
            </Paged>
          </>
        )}
      </Part>
    </>
  );
}

/** A titled section, which is omitted if it has no content. */
function Part({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return children ? (
    <section aria-label={title}>
      <h2>{title}</h2>
      {children}
    </section>
  ) : null;
}

function Invocation({
  path,
  src,
  attempt,
  isBackingOff,
  isWaitingForPermit,
  lastError,
  value,
  context,
}: JsonDescription['invocations'][number]) {
  const progress = isBackingOff ? `waiting for attempt ${attempt}` : `attempt ${attempt}`;
  return (
    <div class="item">
      <b>{path.join(' › ')}</b>
      <p>
        {src === undefined || src === path.at(-1) || src.startsWith('xstate.') ? '' : `${src}, `}
        {value === undefined ? progress : `in ${stateText(value)}`}
        {isWaitingForPermit && ', waiting for a permit'}
      </p>
      {lastError && <p class="failing">Last error: {lastError.message}</p>}
      {context === undefined ? null : <ValueTree json={context} />}
    </div>
  );
}

/** Shows an error with its stack and its other properties, or any other thrown value as a tree. */
function Thrown({ json }: { readonly json: Json }) {
  const { name, message, stack, ...others } = ((json as JsonObject | null)?.$error ?? {}) as JsonObject;
  if (typeof message !== 'string' || typeof (stack ?? '') !== 'string') return <ValueTree json={json} />;
  const title = `${name}: ${message}`;
  const frames = `${stack ?? ''}`.replace(`${title}\n`, '').replace(/^ +/gm, '');
  return (
    <>
      <div class="notice">
        <b>{title}</b>
        {frames === '' ? null : <pre>{frames}</pre>}
      </div>
      {Object.keys(others).length > 0 ? <ValueTree json={others} /> : null}
    </>
  );
}
