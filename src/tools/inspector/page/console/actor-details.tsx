import type { ComponentChildren } from 'preact';
import type { Json, JsonObject } from '../../api/json-values.ts';
import type { JsonDescription } from '../../api/operator.ts';
import { delayNameOf, timerText } from '../../drawing/timer-text.ts';
import { foldFrames } from './folding.ts';
import { ActorLink, Awaited, Fact, Paged, Time } from './parts.tsx';
import { stateText } from './states.ts';
import { EventTree, ValueTree } from './value-tree.tsx';

/** Shows the current description of an actor. */
export function ActorDetails({ actor }: { readonly actor: JsonDescription }) {
  const { value, enteredAt, mailboxDepth, restartAt, isStranded, error, failedEvent, context, output } =
    actor;
  const suspended =
    actor.status === 'error' || actor.isPaused ? (
      <p class="hint">Suspended until the actor is {actor.isPaused ? 'resumed' : 'retried'}.</p>
    ) : null;
  return (
    <>
      <section>
        <dl class="facts">
          <Fact name={actor.steps && actor.status !== 'done' ? 'Step' : 'State'}>{stateText(value)}</Fact>
          <Fact name="Version">{actor.version}</Fact>
          <Fact name="Since">
            <Time at={enteredAt} />
          </Fact>
          <Fact name="Mailbox">{mailboxDepth.toLocaleString()} pending</Fact>
          <Fact name="Restarts">{restartAt !== undefined && <Time at={restartAt} />}</Fact>
          <Fact name="Caller">{actor.caller && <ActorLink {...actor.caller} />}</Fact>
        </dl>
        {isStranded ? (
          <p class="notice">
            The stored snapshot does not fit the current code. The command “synod actors check” says why.
          </p>
        ) : null}
      </section>
      <Part title="Error">{error !== undefined && <Thrown json={error} />}</Part>
      <Part title="Failed event">{failedEvent && <EventTree event={failedEvent} />}</Part>
      <Part title="Context">{context !== undefined && <ValueTree json={context} />}</Part>
      <Part title="Output">{output !== undefined && <ValueTree json={output} />}</Part>
      <Part title="Callees">
        {actor.callees && (
          <Paged items={actor.callees} step={20}>
            {(callee, index) => (
              <div key={index} class="item">
                <ActorLink {...callee} />
              </div>
            )}
          </Paged>
        )}
      </Part>
      <Part title="Timers">
        {actor.timers.length > 0 && (
          <>
            {suspended}
            <Paged items={actor.timers} step={10}>
              {(timer, index) => <Timer key={index} {...timer} />}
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

function Timer(timer: JsonDescription['timers'][number]) {
  const { event, dueAt, child, delayMs, schedule } = timer;
  // The chart and the history show the name.
  const name = (delayMs ?? schedule) === undefined ? undefined : delayNameOf(event.type);
  return (
    <div class="item">
      <b title={event.type}>{timerText(event.type, timer) ?? event.type}</b>
      <p>
        {name && `${name}, `}due <Time at={dueAt} />
        {child && `, child ${child.join(' › ')}`}
      </p>
    </div>
  );
}

function Invocation({
  path,
  src,
  attempt,
  isBackingOff,
  isWaitingForPermit,
  waitsFor,
  lastError,
  value,
  context,
}: JsonDescription['invocations'][number]) {
  const progress = waitsFor ? (
    <Awaited actor={waitsFor} />
  ) : (
    `${isBackingOff ? 'waiting for ' : ''}attempt ${attempt}`
  );
  return (
    <div class="item">
      <b>{path.join(' › ')}</b>
      <p>
        {src === undefined || src === path.at(-1) || src.startsWith('xstate.') ? '' : `${src}, `}
        {value === undefined ? progress : `in ${stateText(value)}`}
        {isWaitingForPermit && ', waiting for a permit'}
      </p>
      {lastError && <p class="failing">Last error: {lastError.message}</p>}
      {lastError?.stack && (
        <div class="stack">
          <pre>{lastError.stack.replace(/^.*\n/, '').replace(/^ +/gm, '')}</pre>
        </div>
      )}
      {context === undefined ? null : <ValueTree json={context} />}
    </div>
  );
}

/** Shows an error with its stack and its other properties, or any other thrown value as a tree. */
export function Thrown({ json }: { readonly json: Json }) {
  const { name, message, stack, ...others } = ((json as JsonObject | null)?.$error ?? {}) as JsonObject;
  if (typeof message !== 'string' || typeof (stack ?? '') !== 'string') return <ValueTree json={json} />;
  const title = `${name}: ${message}`;
  const groups = foldFrames(`${stack ?? ''}\n`.replace(`${title}\n`, ''));
  return (
    <>
      <div class="notice">
        <b>{title}</b>
        <div class="stack">
          {groups.map(({ isLibrary, lines }, index) =>
            isLibrary ? (
              <details key={index}>
                <summary>
                  {lines.length} library {lines.length === 1 ? 'frame' : 'frames'}
                </summary>
                <pre>{lines.join('\n')}</pre>
              </details>
            ) : (
              <pre key={index}>{lines.join('\n')}</pre>
            ),
          )}
        </div>
      </div>
      {Object.keys(others).length > 0 ? <ValueTree json={others} /> : null}
    </>
  );
}
