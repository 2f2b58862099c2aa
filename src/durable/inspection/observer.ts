import { isDeepStrictEqual } from 'node:util';
import type { Chart } from '../../../actors/core/inspection/chart.ts';
import type {
  InspectedActor,
  InspectedSnapshot,
  InspectionEvent,
} from '../../../actors/core/inspection/inspection.ts';
import { isolatedCallback } from '../../../actors/support/isolated-callback.ts';
import { having, type Rule } from '../../../actors/support/options.ts';
import { linkedParentOf, linkTo, type ParentLink } from '../../../actors/xstate/inspection.ts';
import { bytesOf, jsonDataOf, withJson } from './json-data.ts';
import { configOf, type FittedChart, fitChart } from './machine-config.ts';

/**
 * An observer of XState inspection events, such as the `inspect` property of an `@statelyai/inspect`
 * inspector.
 */
export interface InspectionObserver {
  /** Called with each inspection event. */
  // biome-ignore lint/suspicious/noExplicitAny: XState's events contain actors, and these contain only the parts that inspectors read.
  next?: ((event: any) => void) | undefined;
}

/**
 * The observers that XState's `createActor` accepts as `inspect`.
 *
 * Events arrive in order for each actor. Their `actorRef` has only `id`, `sessionId`, `src`, `logic.config` and
 * `getSnapshot()`, and a stored actor keeps its `sessionId` across restarts. An event from another actor of the system has
 * no `sourceRef`. A failed actor becomes `active` again if it is restarted or retried.
 *
 * Values are truncated at about 256 KiB. A cycle becomes `'[Circular]'`, a `RegExp` becomes a string, and binary data
 * becomes its size. Actors never wait for the observer: beyond 32 MiB of waiting events, Synod drops events and warns with
 * `SYNOD_INSPECTION_DROPPED`. An error in the observer becomes a process warning.
 */
export type Inspect = InspectionObserver | NonNullable<InspectionObserver['next']>;

const WITH_NEXT = having('an observer', 'next');
export const INSPECT_RULE: Rule = {
  expected: 'a function, or an object with `next` such as the `inspect` property of an inspector',
  accepts: (value) => typeof value === 'function' || WITH_NEXT.accepts(value),
};

/** The subset of an actor that XState inspectors read. */
interface ActorLike extends ParentLink<{ readonly sessionId: string } | undefined> {
  readonly id: string;
  readonly sessionId: string;
  readonly src: string;
  readonly node: string;
  readonly logic: Logic;
  getSnapshot(): unknown;
}

interface Logic {
  readonly id: string;
  readonly config: object;
}

/** An actor that the observer knows. */
interface Registration {
  readonly ref: ActorLike;
  readonly rootId: string;
  readonly isHosted: boolean;
  readonly fitValue: FittedChart['fitValue'];
  readonly parent: Registration | undefined;
  children?: Set<Registration>;
  /** The last snapshot as it was received, and as the observer sees it. */
  received?: InspectedSnapshot;
  shown: object;
  bytes: number;
}

/** Beyond this estimated size, the least recently active actors are forgotten, and register again. */
const BYTES_MAX = 64 * 1024 * 1024;
const REGISTRATION_BYTES = 1024;
const STOP = { type: 'xstate.stop' };

/** Turns inspection events, which are plain data, into the events that an XState observer expects. */
export class ObserverAdapter {
  readonly #emit: (event: object) => void;
  readonly #chartOf: (src: string) => Chart | undefined;
  readonly #logics = new WeakMap<Chart, { readonly logic: Logic } & Pick<FittedChart, 'fitValue'>>();
  /** By session id, least recently active first. */
  readonly #actors = new Map<string, Registration>();
  #bytes = 0;

  constructor(observer: Inspect, chartOf: (src: string) => Chart | undefined) {
    this.#chartOf = chartOf;
    this.#emit = isolatedCallback('inspect', (event: object) =>
      typeof observer === 'function' ? observer(event) : observer.next?.(event),
    );
  }

  readonly listener = (inspected: InspectionEvent): void => {
    const { type, rootId } = inspected;
    if (type === '@synod.end') {
      for (const actor of [...this.#actors.values()])
        if (actor.ref.node === inspected.actorRef.node) this.#stop(actor);
    } else if (type === '@xstate.actor') {
      // A role has no state until its first snapshot, which can arrive in a later message.
      if (inspected.actorRef.isHosted) this.#register(inspected);
    } else if (type === '@xstate.event') {
      const { sourceRef: source, event } = inspected;
      const actorRef = this.#register(inspected).ref;
      const sourceRef = source && (this.#actors.get(source.sessionId)?.ref ?? source);
      this.#emit({ type, rootId, actorRef, sourceRef, event: withJson(event, jsonDataOf) });
    } else if (type === '@xstate.snapshot') {
      const { event, snapshot } = inspected;
      const actor = this.#register(inspected, snapshot);
      // Loading an evicted actor changes nothing that the observer can see.
      if (event.type !== 'xstate.init' || !isDeepStrictEqual(snapshot, actor.received))
        this.#change(actor, event, snapshot);
    }
  };

  /** Announces the known actors again, with their current states. Returns their number. */
  repeatAnnouncements(): number {
    const announced = new Set<Registration>();
    const announce = (actor: Registration | undefined): void => {
      if (actor === undefined || announced.has(actor)) return;
      announced.add(actor);
      announce(actor.parent);
      this.#emit({ type: '@xstate.actor', rootId: actor.rootId, actorRef: actor.ref });
    };
    for (const actor of this.#actors.values()) announce(actor);
    return announced.size;
  }

  #register({ rootId, actorRef }: InspectionEvent, snapshot?: InspectedSnapshot): Registration {
    const { sessionId } = actorRef;
    const known = this.#actors.get(sessionId);
    const actor = known ?? this.#create(actorRef, rootId);
    this.#actors.delete(sessionId);
    this.#actors.set(sessionId, actor);
    if (known !== undefined) return known;
    if (snapshot !== undefined) actor.shown = shownOf(actor, snapshot);
    this.#resize(actor, REGISTRATION_BYTES);
    this.#emit({ type: '@xstate.actor', rootId, actorRef: actor.ref });
    return actor;
  }

  #create(inspected: InspectedActor, rootId: string): Registration {
    const { sessionId, id, src, node, isHosted = false } = inspected;
    const spawner = linkedParentOf(inspected);
    const parent = spawner && this.#actors.get(spawner.sessionId);
    const chart = isHosted && spawner !== undefined ? inspected.chart : this.#chartOf(src);
    const { logic, fitValue } = this.#logicOf(chart, src);
    const name = isHosted ? id : id === src ? `${src} ${node}` : `${src} ${id} of ${node}`;
    const getSnapshot = () => actor.shown;
    const ref = { id: name, sessionId, src, node, ...linkTo(parent?.ref ?? spawner), logic, getSnapshot };
    const shown = { status: 'active' };
    const actor: Registration = { ref, rootId, isHosted, fitValue, parent, shown, bytes: 0 };
    if (isHosted && parent !== undefined) parent.children = (parent.children ?? new Set()).add(actor);
    return actor;
  }

  #logicOf(chart: Chart | undefined, id: string): { readonly logic: Logic } & Pick<FittedChart, 'fitValue'> {
    if (chart === undefined) return { logic: { id, config: { id } }, fitValue: (value) => value };
    const known = this.#logics.get(chart);
    if (known !== undefined) return known;
    const { config, fitValue } = fitChart(chart);
    const made = { logic: { id: chart.id, config: withJson(configOf(chart), () => config) }, fitValue };
    this.#logics.set(chart, made);
    return made;
  }

  #change(actor: Registration, event: object, received: InspectedSnapshot, isFinal = true): void {
    const { status } = received;
    // A failed actor can be restarted or retried, and then resumes with its children.
    const isOver = isFinal && status !== 'active' && !(status === 'error' && actor.children !== undefined);
    // XState reports the children of an actor that is done. Nothing reports those of an evicted actor.
    if (status === 'stopped' || status === 'error')
      for (const child of [...(actor.children ?? [])]) this.#stop(child, isOver);
    const snapshot = shownOf(actor, received);
    actor.received = received;
    actor.shown = snapshot;
    const { ref: actorRef, rootId } = actor;
    const shownEvent = withJson(event, jsonDataOf);
    this.#emit({ type: '@xstate.snapshot', rootId, actorRef, event: shownEvent, snapshot });
    // A user's actor that is done or failed stays in its system, and can be loaded again.
    const staysStored = actor.isHosted && linkedParentOf(actorRef) === undefined && status !== 'stopped';
    if (isOver && !staysStored) this.#forget(actor);
    else this.#resize(actor, REGISTRATION_BYTES + bytesOf(received));
  }

  #stop(actor: Registration, isFinal = true): void {
    const { received = { status: 'active', value: undefined, context: undefined } } = actor;
    if (received.status === 'active') this.#change(actor, STOP, { ...received, status: 'stopped' }, isFinal);
    else if (isFinal) this.#forget(actor);
  }

  #resize(actor: Registration, bytes: number): void {
    if (this.#actors.get(actor.ref.sessionId) !== actor) return;
    this.#bytes += bytes - actor.bytes;
    actor.bytes = bytes;
    if (this.#bytes <= BYTES_MAX) return;
    for (const oldest of this.#actors.values()) {
      if (this.#bytes <= BYTES_MAX * 0.9) return;
      this.#forget(oldest);
    }
  }

  #forget(actor: Registration): void {
    if (this.#actors.get(actor.ref.sessionId) !== actor) return;
    this.#actors.delete(actor.ref.sessionId);
    this.#bytes -= actor.bytes;
    actor.parent?.children?.delete(actor);
  }
}

/** Returns a snapshot as the observer sees it. */
function shownOf({ fitValue }: Registration, received: InspectedSnapshot): object {
  const error = revived(received.error);
  return withJson({ ...received, ...(error !== undefined && { error }) }, (shown) =>
    jsonDataOf({ ...shown, value: fitValue(shown.value) }),
  );
}

/** Errors travel as plain objects, because a structured clone drops their names and codes. */
function revived(error: unknown): unknown {
  const isCopy = typeof error === 'object' && error !== null && 'stack' in error && 'message' in error;
  return isCopy ? Object.assign(new Error(), error) : error;
}
